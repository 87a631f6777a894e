/**
 * Encodes a response whose lists are longer than one page. The items of such lists are converted
 * and encoded in steps. The result is the same message as if it had been encoded at once.
 */
import { LIMITS } from "holdfast-protocol";
import protobuf from "protobufjs/light.js";
import { ENCODED_PARTS, type RpcCall, type WithParts } from "../grpc/method.js";
import { BYTES_PER_STEP, ITEMS_PER_STEP, joined, runSteps, type Steps } from "../steps.js";
import type { Backend } from "./backend.js";
import { MessageType } from "./codec.js";
import { type Field, MESSAGES, type MessageName, type Reply } from "./messages.js";

const LENGTH_DELIMITED = 2;
/** The size of the largest page that the node returns. */
const PAGE_BYTES = 4 * 1024 * 1024;

/** Stands in for a list in a response, and converts the items when they are needed. */
class LongList {
  readonly chunks: () => Iterable<readonly unknown[]>;

  constructor(chunks: LongList["chunks"]) {
    this.chunks = chunks;
  }
}

/** Creates the lists of one response. */
export class Lists {
  #items = 0;
  #bytes = 0;
  #hasLongList = false;

  /**
   * Like `items.map(convert)`, but once the lists together exceed one page, the result is only a
   * placeholder. The response must therefore pass through `finish`.
   */
  of<Item, Shown>(
    items: readonly Item[],
    convert: (item: Item) => Shown,
    bytesOf: (item: Item) => number,
  ): readonly Shown[] {
    this.#items += items.length;
    const isFew = this.#items <= LIMITS.rangeRecords;
    if (isFew) for (const item of items) this.#bytes += bytesOf(item);
    if (items.length === 0 || (isFew && this.#bytes <= PAGE_BYTES))
      return items.map(item => convert(item));
    this.#hasLongList = true;
    return new LongList(function* () {
      for (let at = 0; at < items.length; ) {
        const chunk: Shown[] = [];
        const end = Math.min(items.length, at + ITEMS_PER_STEP);
        for (let bytes = 0; at < end && bytes < BYTES_PER_STEP; at++) {
          bytes += bytesOf(items[at] as Item);
          chunk.push(convert(items[at] as Item));
        }
        yield chunk;
      }
    }) as unknown as readonly Shown[];
  }

  /** Returns the response in a form that the call's transport can send in one short step. */
  finish<Name extends MessageName>(
    { context }: Backend,
    call: RpcCall,
    name: Name,
    reply: Reply<Name>,
  ): Reply<Name> | Promise<Reply<Name>> {
    if (!this.#hasLongList) return reply;
    const steps = call.encodePart === undefined ? jsonBody(name, reply) : asProtobuf(name, reply);
    const withParts = (parts: Uint8Array[]): WithParts => ({ [ENCODED_PARTS]: parts });
    return runSteps(context, call, steps).then(withParts) as Promise<Reply<Name>>;
  }
}

const hasLongList = (value: unknown): boolean =>
  value instanceof LongList ||
  (typeof value === "object" &&
    value !== null &&
    !(value instanceof Uint8Array) &&
    Object.values(value).some(hasLongList));

/** Lists the fields that the message sets. `inner` is meaningful only for a nested message. */
function* fieldsOf(name: MessageName, message: object) {
  for (const [field, [id, type]] of Object.entries<Field>(MESSAGES[name] as never)) {
    const value = (message as Readonly<Record<string, unknown>>)[field];
    if (value !== undefined) yield { field, id, inner: type.slice(1) as MessageName, value };
  }
}

function* asProtobuf(name: MessageName, message: object): Steps<Uint8Array[]> {
  const type = new MessageType(name);
  if (!hasLongList(message)) return [type.encode(message)];
  const parts: Uint8Array[] = [];
  for (const { field, id, inner, value } of fieldsOf(name, message)) {
    if (value instanceof LongList) {
      for (const chunk of value.chunks()) {
        yield;
        parts.push(type.encode({ [field]: chunk }));
      }
    } else if (hasLongList(value)) {
      for (const one of [value].flat()) {
        const nested = yield* asProtobuf(inner, one as object);
        const length = nested.reduce((sum, part) => sum + part.length, 0);
        const tag = (id << 3) | LENGTH_DELIMITED;
        parts.push(protobuf.Writer.create().uint32(tag).uint32(length).finish());
        for (const part of nested) parts.push(part);
      }
    } else parts.push(type.encode({ [field]: value }));
  }
  return parts.filter(part => part.length > 0);
}

function* jsonBody(name: MessageName, message: object): Steps<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  yield* writeJson(name, message, text => parts.push(Buffer.from(text)));
  return [yield* joined(parts)];
}

function* writeJson(
  name: MessageName,
  message: object,
  write: (text: string) => void,
): Steps<void> {
  const type = new MessageType(name);
  if (!hasLongList(message)) return write(JSON.stringify(type.toJson(message)));
  /** Returns undefined for a default value, which is omitted. */
  const jsonOf = (field: string, value: unknown): string | undefined =>
    JSON.stringify((type.toJson({ [field]: value }) as Record<string, unknown>)[field]);
  let before = "{";
  for (const { field, inner, value } of fieldsOf(name, message)) {
    const text = hasLongList(value) ? "" : jsonOf(field, value);
    if (text === undefined) continue;
    write(`${before}"${field}":${text}`);
    before = ",";
    if (text !== "") continue;
    let beforeItem = "[";
    if (value instanceof LongList) {
      for (const chunk of value.chunks()) {
        yield;
        write(beforeItem + jsonOf(field, chunk)?.slice(1, -1));
        beforeItem = ",";
      }
      write("]");
    } else if (Array.isArray(value)) {
      for (const one of value) {
        write(beforeItem);
        yield* writeJson(inner, one, write);
        beforeItem = ",";
      }
      write("]");
    } else yield* writeJson(inner, value as object, write);
  }
  write("}");
}
