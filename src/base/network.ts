/**
 * The Network port, which provides byte streams between hosts, as TCP does. Frames and peers are
 * handled by src/peer. src/server/network is the real implementation, and
 * src/testing/memory-network injects faults. All callbacks run in later event-loop iterations, and
 * no method throws because of a network failure.
 */
import type { Cancel } from "./ports.js";

export interface Address {
  /** An IP literal or a name. */
  readonly host: string;
  /** 0…65535; for listening, 0 means any free port. */
  readonly port: number;
}

export const NETWORK_ERROR_CODE = {
  /** Nothing is listening at that address. */
  refused: "REFUSED",
  /** No answer in time. */
  timeout: "TIMEOUT",
  /** The name or the host cannot be reached. */
  unreachable: "UNREACHABLE",
  /** Another socket listens on that address. */
  inUse: "IN_USE",
  /** The system does not allow it. */
  denied: "DENIED",
  failed: "FAILED",
} as const;
export type NetworkErrorCode = (typeof NETWORK_ERROR_CODE)[keyof typeof NETWORK_ERROR_CODE];

export interface NetworkError {
  readonly code: NetworkErrorCode;
  readonly address: Address;
  /** The system's message. */
  readonly message: string;
}

/**
 * Why a connection closed. `ended` means that the other side closed it or exited (FIN), `reset`
 * that it was aborted or the network failed, and `local` that this side closed it.
 */
export type CloseReason = "ended" | "reset" | "local";

/** The events of a connection. */
export interface ConnectionEvents {
  /** Delivers the next bytes. The receiver owns the array, and nothing else modifies it. */
  received(chunk: Uint8Array): void;
  /** Reports that the send buffer is empty again, after a `write` that returned false. */
  drained(): void;
  /** The last event, exactly once, also after `close` and `destroy`. */
  closed(reason: CloseReason): void;
}

export interface Connection {
  readonly remote: Address;
  /**
   * Starts delivering events. Call this once, in the event-loop iteration in which you receive the
   * connection.
   */
  start(events: ConnectionEvents): void;
  /**
   * Sends the parts in order, in one system call if possible. If it returns false, wait for
   * `drained` before writing again or modifying the parts. Does nothing if the connection is
   * closed.
   */
  write(parts: readonly Uint8Array[]): boolean;
  /** Written bytes that are still in this process. */
  readonly bufferedBytes: number;
  /** Suspends `received` events, and therefore also `ended`, until `resume` is called. */
  pause(): void;
  resume(): void;
  /** Sends pending data, then closes. Nothing is received any more. */
  close(): void;
  /** Closes at once; pending data is lost. Nothing is received any more. */
  destroy(): void;
}

export interface Listener {
  /** The listening address, with the actual port. */
  readonly address: Address;
  /** Accepts no further connections. Existing ones stay open. */
  close(done: () => void): void;
}

export interface Network {
  /**
   * Listens; `accepted` is called for each incoming connection. One of the two arguments of `done`
   * is null.
   */
  listen(
    address: Address,
    accepted: (connection: Connection) => void,
    done: (error: NetworkError | null, listener: Listener | null) => void,
  ): void;
  /**
   * Connects within `timeoutMs`. One of the two arguments of `done` is null. It is not called after
   * a cancel.
   */
  connect(
    to: Address,
    timeoutMs: number,
    done: (error: NetworkError | null, connection: Connection | null) => void,
  ): Cancel;
}
