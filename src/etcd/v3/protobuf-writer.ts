/**
 * Encodes protobuf messages in one buffer that all messages reuse, and writes byte strings directly
 * into that buffer. The result is then the only allocation, which matters because a few megabytes
 * of new buffers can make V8 collect the whole heap.
 */
import protobuf from "protobufjs/light.js";
import { latin1Write } from "../../transport/internals/latin1.js";
import { releasableCopy } from "../../transport/memory/release.js";

/** The largest page of a range fits. A buffer that has grown beyond this size is not kept. */
const KEPT_BYTES = 8 * 1024 * 1024;

class ByteStringWriter extends protobuf.BufferWriter {
  /** The library would take a string for base64. */
  override bytes(value: Uint8Array | string): protobuf.Writer {
    if (typeof value !== "string") return super.bytes(value);
    this.uint32(value.length);
    const end = this.pos + value.length;
    if (end > this.buf.length) {
      const larger = Buffer.allocUnsafe(2 ** Math.ceil(Math.log2(end)));
      larger.set(this.buf);
      this.buf = larger;
      this.view = null;
    }
    latin1Write.call(this.buf, value, this.pos);
    this.pos = end;
    return this;
  }
}

let writer = new ByteStringWriter();

/** The result begins with `headroom` bytes that the caller must overwrite. */
export function encodeProtobuf(type: protobuf.Type, message: object, headroom: number): Buffer {
  writer.pos = headroom;
  const { buf, pos } = type.encode(message, writer);
  if (buf.length > KEPT_BYTES) writer = new ByteStringWriter();
  return releasableCopy(buf, pos);
}
