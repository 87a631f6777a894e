/** Delays opening a stream until it has been admitted. */
import type { RequestReader, RpcCall, StreamMethod } from "../grpc/method.js";
import { RpcError } from "../grpc/status.js";

/**
 * Decides whether to admit a call, and calls `next` or `refuse`, possibly asynchronously. If the
 * call finishes before the decision, neither callback has to be called.
 */
export type Admit = (call: RpcCall, next: () => void, refuse: (error: RpcError) => void) => void;

/** The stream is paused until it is admitted, and requests that arrive meanwhile are queued. */
export function deferringOpen(
  method: StreamMethod<unknown, unknown>,
  admit: Admit,
): StreamMethod<unknown, unknown> {
  return {
    ...method,
    open(stream) {
      let reader: RequestReader<unknown> | null = null;
      const early: ((opened: RequestReader<unknown>) => void)[] = [];
      const pass = (what: (opened: RequestReader<unknown>) => void): void => {
        if (reader === null) early.push(what);
        else what(reader);
      };
      const begin = (): void => {
        if (stream.isOver) return;
        const opened = method.open(stream);
        reader = opened;
        for (const what of early.splice(0)) what(opened);
      };
      let isLate = false;
      const refuse = (error: RpcError): void => {
        if (!isLate) throw error;
        stream.end(error);
      };
      const admitted = (): void => {
        if (isLate) {
          stream.pause(false);
          endingWith(stream, begin);
        } else begin();
      };
      admit(stream, admitted, refuse);
      isLate = true;
      if (reader === null) {
        stream.pause(true);
        // The decision may outlast the stream, whose requests are then no longer counted.
        stream.whenOver(() => void early.splice(0));
      }
      return (
        reader ?? {
          message: request => pass(opened => opened.message(request)),
          end: () => pass(opened => opened.end()),
        }
      );
    },
  };
}

/** Runs `run` and fails the stream if it throws. Used where no caller would catch the error. */
function endingWith(stream: { end(error?: RpcError): void }, run: () => void): void {
  try {
    run();
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    stream.end(error);
  }
}
