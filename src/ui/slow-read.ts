/**
 * Keeps the result of a read up to date without the long poll of `live.ts`. The long poll supports
 * only some reads, and would repeat a search of a million items several times a second.
 */
import type { WireParamsOf, WireResultOf } from "holdfast-protocol";
import { useEffect, useState } from "preact/hooks";
import { codeOf, connections, hf, messageOf } from "./connection.js";
import { notice } from "./parts.js";

const MIN_GAP_MS = 2_500;
const MAX_GAP_MS = 30_000;
/** The gap between two reads, as a multiple of a read's duration. */
const REST = 20;

type Operation = "queue.groups" | "queue.tenants";

export interface SlowReading<Result> {
  readonly result: Result | null;
  readonly error: { readonly code: string; readonly message: string } | null;
  readonly atMs: number;
}

type Read<Result> = (signal: AbortSignal) => Promise<Result>;

export const useSlowRead = <Name extends Operation>(
  operation: Name,
  params: WireParamsOf<Name>,
): SlowReading<WireResultOf<Name>> =>
  useRepeated([operation, params], signal =>
    hf().call(operation, { ...params, consistency: "serializable" }, { signal }),
  );

/** After a change of `params`, returns the previous result until the new result has arrived. */
export function useRepeated<Result>(params: unknown, read: Read<Result>): SlowReading<Result> {
  const [reading, setReading] = useState<SlowReading<Result>>({
    result: null,
    error: null,
    atMs: 0,
  });
  // Each finished action shows a notice, which therefore triggers a new read.
  const trigger = JSON.stringify([params, notice.value, connections.value]);
  useEffect(() => {
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const poll = async (): Promise<void> => {
      const beginMs = performance.now();
      const next = document.hidden ? null : await attempt(read, stop.signal);
      if (stop.signal.aborted) return;
      if (next !== null) setReading(next);
      // Each denied request is recorded in the audit log.
      if (next?.error?.code === "PERMISSION_DENIED") return;
      const restMs = Math.min(REST * (performance.now() - beginMs), MAX_GAP_MS);
      timer = setTimeout(poll, Math.max(restMs, MIN_GAP_MS));
    };
    void poll();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [trigger]);
  return reading;
}

async function attempt<Result>(
  read: Read<Result>,
  signal: AbortSignal,
): Promise<SlowReading<Result>> {
  try {
    return { result: await read(signal), error: null, atMs: performance.now() };
  } catch (error) {
    return { result: null, error: { code: codeOf(error), message: messageOf(error) }, atMs: 0 };
  }
}
