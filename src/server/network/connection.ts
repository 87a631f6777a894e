/** Adapts an outgoing or incoming TCP socket to the Connection interface. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { assert } from "../../base/assert.js";
import type { Address, CloseReason, Connection, ConnectionEvents } from "../../base/network.js";
import { release } from "../../transport/memory/release.js";
import { remoteAddressOf } from "../../transport/remote-address.js";

const END_WITHIN_MS = 1_000;

export class SocketConnection implements Connection {
  readonly remote: Address;
  readonly #socket: Socket;
  #events: ConnectionEvents | null = null;
  #reason: CloseReason | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.remote = { host: remoteAddressOf(socket) || "unknown", port: socket.remotePort ?? 0 };
    socket.setNoDelay(true);
    // Without a handler, a socket error would crash the process. The error is reported as the close
    // reason instead.
    socket.on("error", () => this.#ending("reset"));
  }

  start(events: ConnectionEvents): void {
    assert(this.#events === null, "a connection is started once");
    this.#events = events;
    const socket = this.#socket;
    socket.on("data", (chunk: Uint8Array) => this.#received(chunk));
    socket.on("drain", () => events.drained());
    socket.on("end", () => this.#ended());
    socket.on("close", () => events.closed(this.#reason ?? "reset"));
    if (socket.closed) setImmediate(() => events.closed(this.#reason ?? "reset"));
  }

  write(parts: readonly Uint8Array[]): boolean {
    const socket = this.#socket;
    if (this.#reason !== null || socket.destroyed) return true;
    if (parts.length === 1 && parts[0] !== undefined) return socket.write(parts[0]);
    socket.cork();
    let hasSpace = true;
    for (const part of parts) hasSpace = socket.write(part);
    socket.uncork();
    return hasSpace;
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  release(chunk: Uint8Array): void {
    release(chunk);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  close(): void {
    if (this.#reason !== null) return;
    this.#reason = "local";
    this.#socket.resume();
    if (this.#socket instanceof TLSSocket) this.#endTls();
    else this.#socket.destroySoon();
  }

  destroy(): void {
    this.#reason ??= "local";
    this.#socket.destroy();
  }

  /**
   * Ends a TLS connection and waits for the other side to close it. With TLS, the socket may still
   * have unread input. Closing a socket with unread input resets the connection, which can discard
   * data that was already written.
   */
  #endTls(): void {
    const timer = setTimeout(() => this.#socket.destroy(), END_WITHIN_MS);
    this.#socket.once("close", () => clearTimeout(timer));
    this.#socket.end();
  }

  #received(chunk: Uint8Array): void {
    if (this.#reason === null) this.#events?.received(chunk);
  }

  /**
   * Called when the other side has closed or is closing the connection, and will read no more data.
   */
  #ended(): void {
    this.#ending("ended");
    this.#socket.destroy();
  }

  #ending(reason: CloseReason): void {
    this.#reason ??= reason;
  }
}
