/**
 * Generates requests to etcd's v3 API from its table of messages, in the form of its JSON: few keys
 * and leases, so that requests affect each other, and numbers at the ends of their ranges.
 */
import fc from "fast-check";
import { ENUMS, type Field, MESSAGES, type MessageName } from "../../../src/etcd/v3/messages.js";
import { oddText } from "./wire-values.js";

const base64 = (text: string): string => Buffer.from(text, "latin1").toString("base64");

const KEYS = ["a", "a", "a/", "a/1", "b", "n", "n/1", "n/2", "\0", "a\0", "\xff", "\xff\xff"];
const key = fc
  .oneof(
    { weight: 40, arbitrary: fc.constantFrom(...KEYS) },
    { weight: 1, arbitrary: fc.constantFrom("", "a".repeat(4_096), "a".repeat(5_000)) },
  )
  .map(base64);
const ENDS = ["", "", "", "\0", "b", "a0", "n0", "a", "\0\0", "\xff"];
const rangeEnd = fc.constantFrom(...ENDS).map(base64);

const LEAST = "-9223372036854775808";
const MOST = "9223372036854775807";
const EDGES = ["-1", "4294967296", "9007199254740991", "9007199254740993", MOST, LEAST];
const int64 = fc.oneof(
  { weight: 4, arbitrary: fc.nat(9).map(String) },
  { weight: 2, arbitrary: fc.constantFrom(...EDGES) },
);
/** The leases 1 to 3 often exist. */
const lease = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom("0", "0", "1", "2", "3") },
  { weight: 1, arbitrary: int64 },
);
const ttl = fc.constantFrom("0", "1", "60", "60", "9000000000", "9000000001", ...EDGES);

const URLS = ["http://10.0.0.9:2380", "http://10.0.0.8:2380", "https://h:1"];
const BAD_URLS = ["http://h:99999", "http://[::::]:1", "http://1.2.3.999:1", "http://h:0", "h:1"];
const url = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom(...URLS) },
  { weight: 1, arbitrary: fc.constantFrom(...BAD_URLS, `http://${"a".repeat(2_000)}:1`) },
);
const text = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom("root", "u", "r") },
  { weight: 1, arbitrary: oddText },
);

/** How deep transactions are nested. */
const MAX_DEPTH = 4;

function fieldOf(name: string, type: string, depth: number): fc.Arbitrary<unknown> {
  if (type.startsWith(".")) return messageOf(type.slice(1) as MessageName, depth + 1);
  if (type in ENUMS) {
    const { length } = ENUMS[type as keyof typeof ENUMS];
    return fc.oneof(
      { weight: 9, arbitrary: fc.nat(length - 1) },
      { weight: 1, arbitrary: fc.constantFrom(-1, length, 2 ** 31 - 1) },
    );
  }
  if (type === "bytes") return name === "range_end" ? rangeEnd : key;
  if (type === "bool") return fc.boolean();
  if (type === "string") return name === "peerURLs" ? url : text;
  if (name === "lease" || name === "ID") return lease;
  return name === "TTL" ? ttl : int64;
}

/** Optional fields are mostly left out: otherwise nearly every request contradicts itself. */
const OFTEN = /^(key|name|user|role|password|lease|ID|TTL|target|result|leader|perm|.*_request)$/;

export function messageOf(message: MessageName, depth = 0): fc.Arbitrary<object> {
  const fields = Object.entries(MESSAGES[message]) as [string, Field][];
  if (message === "RequestOp") return operation(fields, depth);
  const made = fields.map(([name, [, type, many]]) => {
    const isDeep = type.startsWith(".") && depth >= MAX_DEPTH;
    if (isDeep) return fc.constant([]);
    const one = fieldOf(name, type, depth);
    const value = many === undefined ? one : fc.array(one, { maxLength: 3 });
    const isCommon = OFTEN.test(name) || message === "CompactionRequest" || many !== undefined;
    return fc
      .option(value, { freq: isCommon ? 30 : 1, nil: undefined })
      .map(given => (given === undefined ? [] : [[name, given] as const]));
  });
  return fc.tuple(...made).map(all => Object.fromEntries(all.flat()));
}

/** Of its fields only one is meant to be there. */
function operation(fields: readonly [string, Field][], depth: number): fc.Arbitrary<object> {
  const kinds = fields
    .filter(([name]) => depth < MAX_DEPTH || name !== "request_txn")
    .map(([name, [, type]]) => fieldOf(name, type, depth).map(value => ({ [name]: value })));
  return fc.oneof(
    { weight: 20, arbitrary: fc.oneof(...kinds) },
    { weight: 1, arbitrary: fc.tuple(...kinds).map(all => Object.assign({}, ...all)) },
    { weight: 1, arbitrary: fc.constant({}) },
  );
}
