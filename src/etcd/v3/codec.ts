/**
 * Encodes messages as protobuf and as etcd's JSON, both from the table of messages.
 */

import protobuf from "protobufjs/light.js";
import { MAX_VALUES, TOO_MANY_VALUES } from "../../api/calls/measure.js";
import { exactInteger } from "../gateway/exact-json.js";
import { jsonOf } from "../gateway/message-json.js";
import type { RequestType, ResponseType } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import {
  ENUMS,
  type Field,
  MESSAGES,
  type Message,
  type MessageName,
  type Reply,
} from "./messages.js";
import { encodeProtobuf } from "./protobuf-writer.js";

const { Root } = protobuf;

function fieldOf([id, type, many]: readonly [number, string, "many"?]): protobuf.IField {
  const plain = { id, type: type.replace(/^\./, "") };
  return many === undefined ? plain : { ...plain, rule: "repeated" };
}

const makeRoot = (): protobuf.Root =>
  Root.fromJSON({
    nested: {
      ...Object.fromEntries(
        Object.entries(ENUMS).map(([name, values]) => [
          name,
          { values: Object.fromEntries(values.map((value, at) => [value, at])) },
        ]),
      ),
      ...Object.fromEntries(
        Object.entries(MESSAGES).map(([name, fields]) => [
          name,
          {
            fields: Object.fromEntries(
              Object.entries(fields).map(([field, one]) => [field, fieldOf(one as Field)]),
            ),
          },
        ]),
      ),
    },
  });

/** The methods with which the generated decoders read each field and each packed list. */
interface FieldReader {
  tag(): number;
  int32s(list: number[]): number[];
}

/**
 * Returns a reader that throws once it has read too many fields. Counting in the reader is safer
 * than a separate scan, which could disagree with the decoder about malformed input.
 */
function limitedReader(bytes: Uint8Array): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes);
  const fields = reader as unknown as FieldReader;
  const { tag, int32s } = fields;
  let left = MAX_VALUES;
  const spend = (values: number): void => {
    left -= values;
    if (left < 0) throw new RpcError(STATUS.resourceExhausted, TOO_MANY_VALUES);
  };
  fields.tag = () => {
    spend(1);
    return tag.call(fields);
  };
  fields.int32s = list => {
    // Each number takes at least one byte of the list's length.
    const { pos } = reader;
    spend(reader.uint32());
    reader.pos = pos;
    return int32s.call(fields, list);
  };
  return reader;
}

/** Built on first use, to keep startup fast. */
let root: protobuf.Root | null = null;

/** Decodes and encodes one type of message. */
export class MessageType<Name extends MessageName>
  implements RequestType<Message<Name>>, ResponseType<Reply<Name>>
{
  readonly name: Name;
  readonly #isFromClient: boolean;
  #found: protobuf.Type | null = null;

  /** `isFromClient` limits the number of values that `decode` accepts. */
  constructor(name: Name, isFromClient = false) {
    this.name = name;
    this.#isFromClient = isFromClient;
  }

  get #type(): protobuf.Type {
    root ??= makeRoot();
    this.#found ??= root.lookupType(this.name);
    return this.#found;
  }

  decode(bytes: Uint8Array): Message<Name> {
    const isLimited = this.#isFromClient && bytes.length > MAX_VALUES;
    return this.#type.decode(isLimited ? limitedReader(bytes) : bytes) as unknown as Message<Name>;
  }

  encode(message: Reply<Name>, headroom = 0): Buffer {
    return encodeProtobuf(this.#type, message, headroom);
  }

  /**
   * Accepts the same input as etcd's gateway: field names in snake case or camel case, 64-bit
   * integers as numbers or strings, and bytes as base64. Unknown fields are ignored. Throws if a
   * value has the wrong type.
   */
  fromJson(json: unknown): Message<Name> {
    return this.#type.fromObject(spelt(this.#type, json) as object) as unknown as Message<Name>;
  }

  /** Omits fields that have their default value. */
  toJson(message: Reply<Name>): object {
    return jsonOf(this.#type, message);
  }
}

const RANGES: ReadonlyMap<string, { readonly min: bigint; readonly max: bigint }> = new Map([
  ["int32", { min: -(2n ** 31n), max: 2n ** 31n - 1n }],
  ["uint32", { min: 0n, max: 2n ** 32n - 1n }],
  ["int64", { min: -(2n ** 63n), max: 2n ** 63n - 1n }],
  ["uint64", { min: 0n, max: 2n ** 64n - 1n }],
]);

/** The names are cached, because each object in a request needs the names of all of its fields. */
const CAMEL_CASE = new Map<string, string>();

function camelCase(name: string): string {
  const known = CAMEL_CASE.get(name);
  if (known !== undefined) return known;
  const converted = name.replace(/_([a-z])/g, (_all, letter: string) => letter.toUpperCase());
  CAMEL_CASE.set(name, converted);
  return converted;
}

/** Checks a JSON object, and renames its fields to the spelling in the table of messages. */
function spelt(type: protobuf.Type, json: unknown): unknown {
  if (typeof json !== "object" || json === null || Array.isArray(json))
    throw new TypeError(`${type.name}: object expected`);
  const given = json as Readonly<Record<string, unknown>>;
  const found: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const value = given[field.name] ?? given[camelCase(field.name)];
    if (value === undefined || value === null) continue;
    const inner = field.resolve().resolvedType;
    const one = (item: unknown): unknown =>
      inner instanceof protobuf.Type ? spelt(inner, item) : checked(field, item);
    if (field.repeated && !Array.isArray(value))
      throw new TypeError(`${field.name}: array expected`);
    found[field.name] = field.repeated ? (value as unknown[]).map(one) : one(value);
  }
  return found;
}

/**
 * Checks a field's value. protobufjs itself would coerce values of any type, and would let large
 * integers wrap around.
 */
function checked({ name, type }: protobuf.Field, given: unknown): unknown {
  const exact = exactInteger(given);
  const value = exact ?? given;
  const range = RANGES.get(type);
  if (range !== undefined) {
    if (!/^-?\d{1,20}$/.test(String(value))) throw new TypeError(`${name}: integer expected`);
    const integer = BigInt(String(value));
    if (integer < range.min || integer > range.max)
      throw new TypeError(`${name}: ${value} is out of range`);
    return value;
  }
  if (exact !== null) throw new TypeError(`${name}: ${type} expected`);
  if (type === "bool" && typeof value !== "boolean")
    throw new TypeError(`${name}: boolean expected`);
  if ((type === "bytes" || type === "string") && typeof value !== "string")
    throw new TypeError(`${name}: string expected`);
  return value;
}
