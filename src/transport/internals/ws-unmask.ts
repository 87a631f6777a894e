/** Replaces the slow loop with which `ws` unmasks long payloads. */
import type { EventEmitter } from "node:events";

/** The internals of `ws`, which has no option for this except a native package. */
interface Receiver {
  /** The masking key of the current frame. */
  _mask?: Buffer;
  consume(length: number): Buffer;
}

/** Every part of a frame's header is shorter, so `ws` consumes this many bytes only as a payload. */
const LONG_BYTES = 128;
/** A key of zeros changes nothing, and `ws` skips its loop for this key. */
const NO_MASK = Buffer.alloc(4);

/** Unmasks `bytes` in place. `key` is the masking key as a little-endian integer. */
type Unmask = (bytes: Uint8Array, start: number, end: number, key: number) => void;

/** `socket` must be the server's side of a WebSocket. */
export function unmaskWith(socket: EventEmitter, unmask: Unmask): void {
  const { _receiver: receiver } = socket as unknown as { readonly _receiver: Receiver };
  const { consume } = receiver;
  receiver.consume = length => {
    const bytes = consume.call(receiver, length);
    if (length < LONG_BYTES || !receiver._mask) return bytes;
    unmask(bytes, 0, length, receiver._mask.readInt32LE(0));
    receiver._mask = NO_MASK;
    return bytes;
  };
}
