/**
 * Keeps all displayed data up to date with a single long poll. The node responds to `live.next`
 * when the result of any read has changed. A hidden tab reads only the findings, once a minute, to
 * keep the count in its title up to date.
 */
import { type ReadonlySignal, type Signal, signal } from "@preact/signals";
import type { WireParamsOf, WireResultOf } from "holdfast-protocol";
import { useEffect } from "preact/hooks";
import { codeOf, connections, hf, logins, messageOf, needsLogin } from "./connection.js";

type Params = WireParamsOf<"live.next">;
type Operation = Params["reads"][number]["operation"];

export interface Reading<Name extends Operation> {
  /** Null while loading, or if the read failed. */
  readonly result: WireResultOf<Name> | null;
  readonly error: { readonly code: string; readonly message: string } | null;
  /**
   * When the result arrived, as a `performance.now()` value. Displayed durations are updated
   * relative to this time.
   */
  readonly atMs: number;
}

interface Entry {
  readonly operation: Operation;
  readonly params: object;
  readonly state: Signal<Reading<Operation>>;
  version: string | undefined;
  users: number;
  /** True if the node rejected the read as invalid. The poll omits it until a reconnect. */
  isRejected?: boolean;
}

const NOTHING = { result: null, error: null, atMs: 0 };
const GAP_MS = 700;
const HIDDEN_EVERY_MS = 60_000;
/** The node's limit on reads per call. */
const MAX_READS = 16;

const INVALID_READ = new Set(["INVALID_PARAMETER", "UNKNOWN_FIELD"]);

const MAX_KEPT = 40;

const entries = new Map<string, Entry>();
let current: AbortController | null = null;
let wake = (): void => {};

/** Restarts the poll after the set of reads has changed. */
function changed(): void {
  // Defer the restart to the next task. A view change removes and adds several reads together, and
  // one restart then covers them all.
  setTimeout(() => {
    current?.abort();
    wake();
  });
}

const keyOf = (operation: Operation, params: object): string =>
  operation +
  JSON.stringify(params, (_, value: unknown) =>
    value instanceof Uint8Array ? Array.from(value) : value,
  );

/** Returns the result of a read, and keeps the result up to date while the component is shown. */
export function useRead<Name extends Operation>(
  operation: Name,
  params: WireParamsOf<Name>,
): Reading<Name> {
  const key = keyOf(operation, params);
  let entry = entries.get(key);
  if (entry === undefined) {
    entry = { operation, params, state: signal(NOTHING), version: undefined, users: 0 };
    entries.set(key, entry);
  }
  const known = entry;
  useEffect(() => {
    entries.set(key, known);
    known.users++;
    if (known.users === 1) changed();
    return () => {
      known.users--;
      if (known.users > 0) return;
      // Keep the last result, so that it can be shown immediately if the user returns to this view.
      known.version = undefined;
      known.isRejected = false;
      for (const [old, { users }] of entries)
        if (entries.size > MAX_KEPT && users === 0) entries.delete(old);
      changed();
    };
  }, [key]);
  return (known.state as unknown as ReadonlySignal<Reading<Name>>).value;
}

async function next(): Promise<void> {
  const used = [...entries.values()]
    .filter(({ users, isRejected }) => users > 0 && isRejected !== true)
    .slice(0, MAX_READS);
  const isIdle = used.length === 0 || needsLogin.value;
  if (isIdle || document.hidden) {
    const isWoken = await sleep(isIdle ? null : HIDDEN_EVERY_MS);
    if (isWoken) return;
  }
  current = new AbortController();
  const findings = used.filter(({ operation }) => operation === "diagnosis.list");
  const wanted = document.hidden ? findings : used;
  if (wanted.length > 0) await poll(wanted, current.signal);
}

/** Resolves with true when the set of reads changes, or with false after `ms`. */
const sleep = (ms: number | null): Promise<boolean> =>
  new Promise(resolve => {
    wake = () => resolve(true);
    if (ms !== null) setTimeout(resolve, ms, false);
  });

/**
 * A single invalid read makes the node reject the whole call, for example if the name in the URL is
 * too long, or if the node runs the previous release. The reads are then sent separately.
 */
async function poll(used: readonly Entry[], signal: AbortSignal): Promise<void> {
  try {
    await send(used, signal);
  } catch (error) {
    const [only] = used;
    if (!INVALID_READ.has(codeOf(error)) || only === undefined) throw error;
    if (used.length > 1) {
      await Promise.all(used.map(entry => poll([entry], signal)));
      return;
    }
    only.isRejected = true;
    only.version = undefined;
    const message = `The node rejected this request: ${messageOf(error)}`;
    only.state.value = { ...NOTHING, error: { code: codeOf(error), message } };
  }
}

async function send(used: readonly Entry[], signal: AbortSignal): Promise<void> {
  const reads = used.map(({ operation, params, version }) =>
    version === undefined ? { operation, params } : { operation, params, version },
  ) as unknown as Params["reads"];
  const { results } = await hf().call("live.next", { reads }, { signal });
  signal.throwIfAborted();
  lastError.value = "";
  const atMs = performance.now();
  for (const one of results) {
    const entry = used[one.at];
    if (entry === undefined) continue;
    entry.version = one.version;
    if ("error" in one && one.error.code === "NOT_AUTHENTICATED") needsLogin.value = true;
    entry.state.value =
      "error" in one
        ? { result: null, error: one.error, atMs }
        : { result: one.result as WireResultOf<Operation>, error: null, atMs };
  }
}

export async function keepUpToDate(): Promise<never> {
  document.addEventListener("visibilitychange", changed);
  needsLogin.subscribe(changed);
  connections.subscribe(() => {
    for (const entry of entries.values()) {
      if (entry.isRejected) changed();
      entry.isRejected = false;
    }
  });
  logins.subscribe(() => {
    // The next user must not see the results of the former user, not even briefly.
    current?.abort();
    for (const entry of entries.values()) {
      entry.version = undefined;
      entry.state.value = NOTHING;
    }
    changed();
  });
  for (;;) {
    try {
      await next();
    } catch (error) {
      if (current?.signal.aborted === true) continue;
      if (codeOf(error) === "NOT_AUTHENTICATED") needsLogin.value = true;
      else lastError.value = messageOf(error);
      await new Promise(resolve => setTimeout(resolve, GAP_MS));
    }
  }
}

/**
 * The error from the last failed poll. The error is shown only in places whose data has not loaded
 * yet.
 */
export const lastError = signal("");

/** The current time, which is updated every second while the tab is visible. */
export const nowMs = signal(performance.now());
setInterval(() => {
  if (!document.hidden) nowMs.value = performance.now();
}, 1_000);
