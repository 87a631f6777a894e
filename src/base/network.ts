/**
 * The Network port, which provides byte streams between hosts, as TCP does. Frames and peers are
 * handled by src/peer. src/server/network is the real implementation, and
 * src/testing/memory-network injects faults. All callbacks run in later event-loop iterations, and
 * no method throws because of a network failure.
 */
import type { Cancel } from "./ports.js";

export interface Address {
  /** An IP address or a host name. */
  readonly host: string;
  /** 0 to 65535. When listening, 0 selects any free port. */
  readonly port: number;
}

export const NETWORK_ERROR_CODE = {
  /** Nothing is listening at that address. */
  refused: "REFUSED",
  /** The connection attempt timed out. */
  timeout: "TIMEOUT",
  /** The name cannot be resolved, or the host cannot be reached. */
  unreachable: "UNREACHABLE",
  /** Another socket listens on that address. */
  inUse: "IN_USE",
  /** The operating system denied permission. */
  denied: "DENIED",
  failed: "FAILED",
} as const;
export type NetworkErrorCode = (typeof NETWORK_ERROR_CODE)[keyof typeof NETWORK_ERROR_CODE];

export interface NetworkError {
  readonly code: NetworkErrorCode;
  readonly address: Address;
  /** The error message from the operating system. */
  readonly message: string;
}

/**
 * The reason why a connection closed:
 * - `ended`: the other side closed the connection or exited (FIN).
 * - `reset`: the connection was aborted, or the network failed.
 * - `local`: this side closed the connection.
 */
export type CloseReason = "ended" | "reset" | "local";

/** The events of a connection. */
export interface ConnectionEvents {
  /** Delivers the next bytes. The receiver owns the array, and nothing else modifies it. */
  received(chunk: Uint8Array): void;
  /** Reports that the send buffer is empty again, after a `write` that returned false. */
  drained(): void;
  /**
   * Reports that the connection has closed. This is always the last event. It is delivered exactly
   * once, even after `close` or `destroy`.
   */
  closed(reason: CloseReason): void;
}

export interface Connection {
  /** Frees a received chunk early. The chunk and its views must not be used afterwards. */
  release?(chunk: Uint8Array): void;
  readonly remote: Address;
  /**
   * Starts delivering events. Call this once, in the event-loop iteration in which you receive the
   * connection.
   */
  start(events: ConnectionEvents): void;
  /**
   * Sends the parts in order, in one system call if possible. If `write` returns false, wait for
   * `drained` before writing again or modifying the parts. Does nothing if the connection is
   * closed.
   */
  write(parts: readonly Uint8Array[]): boolean;
  /** The number of written bytes that are still buffered in this process. */
  readonly bufferedBytes: number;
  /**
   * Suspends `received` events until `resume` is called. If the other side closes the connection
   * during the pause, the `closed` event (`ended`) is delayed too.
   */
  pause(): void;
  resume(): void;
  /** Sends pending data, then closes the connection. No more data is received. */
  close(): void;
  /** Closes the connection immediately and discards pending data. No more data is received. */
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
   * Starts listening, and calls `accepted` for each incoming connection. `done` receives either an
   * error or the listener, and its other argument is null.
   */
  listen(
    address: Address,
    accepted: (connection: Connection) => void,
    done: (error: NetworkError | null, listener: Listener | null) => void,
  ): void;
  /**
   * Opens a connection, with a timeout of `timeoutMs`. `done` receives either an error or the
   * connection, and its other argument is null. `done` is not called if the attempt is cancelled.
   */
  connect(
    to: Address,
    timeoutMs: number,
    done: (error: NetworkError | null, connection: Connection | null) => void,
  ): Cancel;
}
