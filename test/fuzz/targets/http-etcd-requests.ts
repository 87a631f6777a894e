/** Requests to etcd's v2 API, its discovery service, and the JSON gateway of v3. */
import fc from "fast-check";
import { JSON_PATHS } from "../../../src/etcd/gateway/paths.js";
import type { MessageName } from "../../../src/etcd/v3/messages.js";
import { mutated } from "../mutator.js";
import { messageOf } from "./etcd-requests.js";
import type { Request } from "./http-requests.js";
import { oddText } from "./wire-values.js";

const TOKEN = "0123456789abcdef0123456789abcdef";
const v2Path = fc.constantFrom(
  ...["/v2/keys", "/v2/keys/", "/v2/keys/a", "/v2/keys/a", "/v2/keys/a/b", "/v2/keys/a/b/c"],
  ...["/v2/keys/%FF", "/v2/keys/%", "/v2/keys/a%00b", "/v2/keys/..", "/v2/keys/_h", "/v2/keys/é"],
  ...[`/v2/keys${"/a".repeat(70)}`, `/v2/keys/${"a".repeat(4_090)}`, `/${TOKEN}`, `/${TOKEN}/1`],
  ...["/new", "/new?size=0", "/new?size=-1", "/new?size=2&size=3", "/v2/members", "/v2/machines"],
  ...["/v2/members/1", "/v2/members/leader", "/v2/members/%FF"],
);
const flag = fc.constantFrom("true", "true", "false", "1", "", "yes");
const numeral = fc.constantFrom(
  ...["0", "1", "2", "5", "-1", "1.5", "", "x", "9007199254740993", "99999999999999999999"],
  ...["18446744073709551615", "9000000000", "9000000001"],
);
const value = fc.oneof(fc.constantFrom("", "x", "%FF", "%", "a+b", "<&>"), oddText);
const form = fc
  .record(
    {
      value,
      prevValue: value,
      ttl: numeral,
      prevIndex: numeral,
      waitIndex: numeral,
      dir: flag,
      recursive: flag,
      sorted: flag,
      quorum: flag,
      wait: flag,
      stream: flag,
      refresh: flag,
      prevExist: flag,
      noValueOnSuccess: flag,
    },
    { requiredKeys: [] },
  )
  .chain(all => fc.subarray(Object.entries(all), { maxLength: 4 }))
  .map(pairs => pairs.map(pair => pair.join("=")).join("&"));

const v2: fc.Arbitrary<Request> = fc
  .tuple(fc.constantFrom("GET", "PUT", "PUT", "POST", "DELETE", "HEAD"), v2Path, form, form)
  .map(([method, path, query, body]) => ({
    method,
    path: path.includes("?") ? path : `${path}?${query}`,
    headers: [["content-type", "application/x-www-form-urlencoded"]],
    body: Buffer.from(method === "GET" ? "" : body),
  }));

/** Those that wait as long as their callers do are in the target `etcd`. */
const WAITS = /lock\/lock|campaign|observe/;
const REQUESTS: Readonly<Record<string, MessageName>> = {
  "kv/range": "RangeRequest",
  "kv/put": "PutRequest",
  "kv/deleterange": "DeleteRangeRequest",
  "kv/txn": "TxnRequest",
  watch: "WatchRequest",
  "lease/grant": "LeaseGrantRequest",
  "cluster/member/add": "MemberAddRequest",
  "auth/role/grant": "RoleGrantRequest",
};
const PATHS = JSON_PATHS.map(([path]) => path).filter(path => !WAITS.test(path));
const BODIES = [
  Buffer.from('{"key":"YQ==","value":"Yg==","lease":"-1"}'),
  Buffer.from('{"key":"\\ud800","limit":1e300}'),
  Buffer.from("[".repeat(20_000)),
  Buffer.from(`${'{"success":[{"requestTxn":'.repeat(3_000)}{}${"}]}".repeat(3_000)}`),
];
const v3 = (size: number): fc.Arbitrary<Request> =>
  fc.constantFrom(...PATHS, ...Object.keys(REQUESTS)).chain(path => {
    const good = messageOf(REQUESTS[path] ?? "LeaseRequest").map(json =>
      Buffer.from(JSON.stringify(json)),
    );
    const body = fc.oneof(
      { weight: 5, arbitrary: good },
      { weight: 1, arbitrary: mutated(BODIES, size) },
    );
    return body.map(bytes => ({ method: "POST", path: `/v3/${path}`, headers: [], body: bytes }));
  });

export const etcdRequest = (size: number): fc.Arbitrary<Request> => fc.oneof(v2, v3(size));
