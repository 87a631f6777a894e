/**
 * Everything that the client needs from its platform: two clocks, a timer, a callback at the end of
 * an event-loop iteration, random numbers and connections. `node/` and `browser/` provide the real
 * implementations. The simulator and `holdfast/testing` provide virtual clocks and connections that
 * they can cut. Nothing else in `core/` reads a clock or sets a timer.
 */

import type { TakenError } from "./errors.js";

/** Cancels the operation that returned it. Does nothing if called again or too late. */
export type Cancel = () => void;

/** One connection. */
export interface Wire {
  /** Sends one frame. Never throws; a frame for a closed connection is lost. */
  send(frame: Uint8Array): void;
  /** Closes the connection. `onClose` may or may not be called afterwards. */
  close(): void;
  /**
   * How much of an incomplete frame has arrived. Absent if the platform does not report it; then a
   * connection may be considered dead while a large response arrives slowly.
   */
  readonly partialBytes?: number | undefined;
}

/** The events of one connection. None may be called from within `dial`. */
export interface WireEvents {
  /** The connection is open and uses the subprotocol `holdfast.v1.msgpack`. */
  onOpen(): void;
  /** One frame came in. The bytes may be reused by the platform after the call. */
  onFrame(frame: Uint8Array): void;
  /**
   * The connection has closed or could not be opened. No further events follow. `reason` is a
   * human-readable explanation. `refusal` is set if the server at this address rejected the client
   * permanently.
   */
  onClose(reason: string, refusal?: TakenError): void;
}

export interface Platform {
  /**
   * Returns the milliseconds since an arbitrary origin. This clock never goes backwards, but may
   * stop while the machine is suspended.
   */
  monotonicMs(): number;
  /** Milliseconds since 1970. Used only to detect that the machine may have been suspended. */
  wallMs(): number;
  /**
   * Returns the total suspended time that `monotonicMs` does not include, since an arbitrary
   * origin. If the platform lacks this method, setting the wall clock forward counts as a
   * suspension.
   */
  sleptMs?(): number;
  /**
   * Calls back once after at least `delayMs` (0 to 2^31-1). Frames that have arrived by then must
   * be delivered first, so that a timeout never fires for a response that has already arrived.
   */
  after(delayMs: number, callback: () => void): Cancel;
  /**
   * Calls back once, when everything that is ready in this event-loop iteration has been handled.
   */
  schedule(callback: () => void): void;
  /** Returns a random integer from 0 to `bound - 1`. `bound` ranges from 1 to 2^32. */
  below(bound: number): number;
  /** Connects to `url` (`ws://host:port/v1/ws`). */
  dial(url: string, events: WireEvents): Wire;
  /**
   * Warns the developer of a likely mistake. `detail` contains further lines, such as a stack
   * trace.
   */
  warn?(message: string, detail?: string): void;
  /** Prints a message to the terminal. Absent if the process has no terminal. */
  readonly notice?: (message: string) => void;
  /** Returns a human-readable name for this process, used as the default `owner`. */
  owner?(): string;
}

/** 64 random bits, as 16 hex digits. */
export function randomId(platform: Platform): string {
  const half = (): string =>
    platform
      .below(2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return half() + half();
}
