/**
 * Everything that the client needs from its platform: two clocks, a timer, a callback at the end of
 * an event-loop iteration, random numbers and connections. `node/` and `browser/` provide the real
 * implementations. The simulator and `holdfast/testing` provide virtual clocks, and connections
 * that a test can cut. No other code in `core/` reads a clock or sets a timer.
 */

import type { TakenError } from "./errors.js";

/**
 * Cancels the operation that returned this function. Does nothing if the operation has already been
 * cancelled or has finished.
 */
export type Cancel = () => void;

/** A connection to a node. */
export interface Wire {
  /** Sends one frame. Never throws; a frame for a closed connection is lost. */
  send(frame: Uint8Array): void;
  /** Closes the connection. `onClose` may or may not be called afterwards. */
  close(): void;
  /**
   * How many bytes of an incomplete frame have arrived. Absent if the platform does not report this
   * number. In that case, a connection may be considered dead while a large response arrives
   * slowly.
   */
  readonly partialBytes?: number | undefined;
}

/** The event callbacks of one connection. The platform must not call them before `dial` returns. */
export interface WireEvents {
  /**
   * Returns which of the host name's addresses to connect to, or null to leave the choice to the
   * platform. Platforms that cannot resolve names never call it.
   */
  choose?(addresses: readonly string[]): string | null;
  /** Whether the hello message will contain a token or password. */
  readonly sendsToken?: boolean;
  /** A lookup of the host name has begun. It ends with `choose` or `onClose`. */
  onLookup?(): void;
  /** The time after which the platform first calls `onLateLookup`. */
  readonly lookupLateAfterMs?: number;
  /**
   * The lookup is late, or has failed. Returns which of the name's earlier addresses may replace
   * its result. If the list is empty and the lookup is pending, the platform calls again soon. Null
   * stops the calls.
   */
  onLateLookup?(known: readonly string[]): readonly string[] | null;
  /** The TCP connection is established. Platforms that cannot observe this never call it. */
  onReached?(): void;
  /** The connection is open and uses the subprotocol `holdfast.v1.msgpack`. */
  onOpen(): void;
  /** Called when a frame arrives. The platform may reuse the buffer after the call returns. */
  onFrame(frame: Uint8Array): void;
  /**
   * The connection has closed or could not be opened. No further events follow. `reason` is a
   * human-readable explanation. `refusal` is set if the server at this address rejected the client
   * permanently.
   */
  onClose(reason: string, refusal?: TakenError): void;
}

/** What member discovery must know about the TLS settings of `Platform.dial`. */
export interface TlsFacts {
  /** Whether a connection may present a client certificate. */
  readonly hasCertificate: boolean;
  /**
   * Whether a successful handshake shows that the server belongs to the user. A public CA shows
   * only that the server owns its host name.
   */
  readonly identifiesCluster: boolean;
}

/** Runs `fn` in an ambient context that was captured earlier. */
export type Scope = <T>(fn: () => T) => T;

export interface Scopes {
  /** Captures the caller's ambient context. */
  current(): Scope;
  /** A context that belongs to no request. */
  readonly empty: Scope;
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
   * Returns how long the machine has been suspended in total, since an arbitrary origin. Only time
   * that is missing from `monotonicMs` is counted. If the platform lacks this method, setting the
   * wall clock forward counts as a suspension.
   */
  sleptMs?(): number;
  /**
   * Runs the callback once, after at least `delayMs` (0 to 2^31-1). Frames that have arrived by
   * then must be delivered first, so that a timeout never fires for a response that has already
   * arrived.
   */
  after(delayMs: number, callback: () => void): Cancel;
  /**
   * Runs the callback once, after all events that are ready in this event-loop iteration have been
   * handled.
   */
  schedule(callback: () => void): void;
  /** Returns a random integer from 0 to `bound - 1`. `bound` ranges from 1 to 2^32. */
  below(bound: number): number;
  /**
   * Returns 16 random hex digits that differ between the clones of a process. Without this method,
   * IDs come from `below`.
   */
  randomId?(): string;
  /** Connects to `url` (`ws://host:port/v1/ws`, or `ws://host:port/ns/NAME/v1/ws`). */
  dial(url: string, events: WireEvents): Wire;
  /** Resolves the name in a URL that a reconnect may dial. Never rejects. */
  readonly prepareDial?: ((url: string) => Promise<void>) | undefined;
  /** True if the user has configured TLS. Endpoints without a scheme then use TLS. */
  readonly hasTlsOptions?: boolean;
  /**
   * True in the web UI, whose names come from a node. Such a name is unambiguous even if it begins
   * with a byte order mark.
   */
  readonly sendsStoredNames?: boolean;
  /** If this method is absent, both facts are assumed to be false. */
  tlsFacts?(): TlsFacts;
  /** Absent if the platform has no ambient context. */
  readonly scopes?: Scopes | undefined;
  /**
   * Logs a warning. `detail` contains further lines, such as a stack trace. The `logger` option
   * replaces this method.
   */
  warn?(message: string, detail?: string): void;
  /** Prints a message to the terminal. Absent if the process has no terminal. */
  readonly notice?: (message: string) => void;
  /** Returns a human-readable name for this process, used as the default `owner`. */
  owner?(): string;
  /** Present if time passes only when a test advances it. */
  readonly virtualClock?: VirtualClock;
}

/** Keeps the client's own delays from hanging a test that does not know about them. */
export interface VirtualClock {
  /** Whether the test is advancing the clock. */
  readonly isRunning: boolean;
  /** Lets time pass after a real delay, until the returned function is called. */
  runSoon(): Cancel;
}

/** 64 random bits, as 16 hex digits. */
export function randomId(platform: Platform): string {
  if (platform.randomId !== undefined) return platform.randomId();
  const half = (): string =>
    platform
      .below(2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return half() + half();
}
