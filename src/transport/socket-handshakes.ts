/** Connects the queue of handshakes to Node's sockets. */
import type { Socket } from "node:net";
import type { Clock, EndOfTurn } from "../base/ports.js";
import { Handshakes } from "./fairness/handshakes.js";
import { hasSentEverything } from "./internals/socket.js";
import { remoteAddressOf } from "./remote-address.js";

/**
 * Node's servers read the bytes that a socket has already buffered in a later tick. A microtask
 * that a tick queues runs after all ticks, including the ticks that other ticks have queued.
 */
const afterTicks = (next: () => void): void => process.nextTick(queueMicrotask, next);

export const socketHandshakes = (clock: Clock, endOfTurn: EndOfTurn): Handshakes =>
  new Handshakes({ clock, endOfTurn, afterHandshake: afterTicks });

/**
 * Queues `run` as the socket's handshake. The socket must have buffered only the bytes that open a
 * handshake, and must have an error listener. If the client disconnects without sending anything
 * else, the socket is closed instead.
 */
export function queueHandshake(
  handshakes: Handshakes,
  socket: Socket,
  isContinued: boolean,
  run: () => void,
): void {
  const bytes = socket.readableLength;
  handshakes.add({
    address: remoteAddressOf(socket),
    isContinued,
    hasLeft: () =>
      socket.destroyed || (hasSentEverything(socket) && socket.readableLength === bytes),
    skip: () => socket.destroy(),
    run,
  });
}
