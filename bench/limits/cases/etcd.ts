/** The cases for etcd's v3 API, which run over gRPC and the JSON gateway, and for its v2 API. */
import { MAX_DEPTH } from "#src/etcd/v2/paths.js";
import { MessageType } from "#src/etcd/v3/codec.js";
import type { MessageName, Reply } from "#src/etcd/v3/messages.js";
import { LONG_NAME, type StateName } from "../states.js";
import { FIRST_LEASE, REMARK, TEXT, times, type World } from "../world.js";
import { fewUsers } from "./access.js";
import { type Case, inState, type Options } from "./case.js";
import { deletable, findOldest, LONG_KEY } from "./keys.js";
import { locksOfSessions } from "./lock-ranges.js";
import { findHolder, requestKey } from "./locks.js";

export interface EtcdRequest {
  protobuf(): Uint8Array;
  json(): object;
}

function v3<Name extends MessageName>(
  name: Name,
  state: StateName,
  about: string,
  message: (world: World, n: number) => Reply<Name>,
  options?: Options,
): Case<EtcdRequest> {
  const type = new MessageType(name);
  const request = (world: World, n: number): EtcdRequest => ({
    protobuf: () => type.encode(message(world, n)),
    json: () => type.toJson(message(world, n)),
  });
  return inState(state, about, request, options);
}

const bytes = (text: string): Buffer => Buffer.from(text);
const ALL = { key: bytes("k/"), range_end: bytes("k0") };
const BY_VALUE = { ...ALL, sort_order: 1, sort_target: 4 };
const MAY_FAIL = { mayFail: true } as const;
/** A range is encoded in pages, or is rejected if its result does not fit in the heap. */
const PAGED = { mayFail: true } as const;
const NAME = { name: bytes(LONG_NAME) };
const leader = (world: World) => ({
  ...NAME,
  key: bytes(requestKey(LONG_NAME, world.number(0))),
  rev: world.number(0),
});
const empty = (state: StateName, options?: Options) => [
  v3("Empty", state, "no parameters", () => ({}), options),
];
const unknownMember = [v3("MemberRequest", "small", "unknown member", () => ({ ID: 1 }), MAY_FAIL)];
const unknownUser = [v3("NameRequest", "users", "unknown user", () => ({ name: TEXT }), MAY_FAIL)];
const invalidUrls = { peerURLs: times(16, () => TEXT) };

/** The cases by the name of the method. The run fails if a method of the gateway has no case. */
export const V3_CASES: Readonly<Record<string, readonly Case<EtcdRequest>[]>> = {
  Range: [
    v3("RangeRequest", "keys", "all keys", () => ALL, PAGED),
    v3("RangeRequest", "keys", "all keys, sorted by value", () => BY_VALUE, PAGED),
    v3("RangeRequest", "values", "all values", () => ALL, PAGED),
  ],
  RangeStream: [v3("RangeRequest", "keys", "all keys", () => ALL, PAGED)],
  Put: [
    v3("PutRequest", "small", "largest value", ({ value }) => ({
      key: bytes(LONG_KEY),
      value: bytes(value.slice(4_096)),
      prev_kv: true,
    })),
  ],
  DeleteRange: [
    v3("DeleteRangeRequest", "small", "longest key", () => ({ key: bytes(LONG_KEY) })),
    v3(
      "DeleteRangeRequest",
      "small",
      "most keys",
      () => ({ key: bytes("d/"), range_end: bytes("d0") }),
      deletable,
    ),
    v3(
      "DeleteRangeRequest",
      "empty",
      "most locks",
      () => ({ key: bytes("d/"), range_end: bytes("d0") }),
      locksOfSessions,
    ),
  ],
  Txn: [
    v3("TxnRequest", "small", "most puts", world => ({
      success: times(world.scaled(128), n => ({
        request_put: { key: bytes(`${n}${LONG_NAME}`), value: bytes(REMARK) },
      })),
    })),
    v3(
      "TxnRequest",
      "keys",
      "range of all keys",
      () => ({ success: [{ request_range: ALL }] }),
      PAGED,
    ),
  ],
  Compact: [
    v3("CompactionRequest", "small", "future revision", () => ({ revision: 2 ** 30 }), MAY_FAIL),
  ],
  Watch: [
    v3(
      "WatchRequest",
      "keys",
      "whole history",
      world => ({
        create_request: { ...ALL, start_revision: world.number(0), prev_kv: true },
      }),
      findOldest,
    ),
  ],
  LeaseGrant: [v3("LeaseGrantRequest", "leases", "shortest TTL", () => ({ TTL: 1 }))],
  LeaseRevoke: [v3("LeaseRequest", "leases", "unknown lease", () => ({ ID: 2 ** 30 }), MAY_FAIL)],
  LeaseKeepAlive: [v3("LeaseRequest", "timed locks", "most locks", () => ({ ID: FIRST_LEASE }))],
  LeaseTimeToLive: [
    v3("LeaseTimeToLiveRequest", "long keys", "most keys", () => ({ ID: FIRST_LEASE, keys: true })),
  ],
  LeaseLeases: empty("leases"),
  Lock: [
    v3("LockRequest", "lines", "longest line", () => ({ name: bytes("line") }), { waits: true }),
  ],
  Unlock: [v3("UnlockRequest", "small", "longest key", () => ({ key: bytes(LONG_KEY) }))],
  Campaign: [
    v3("CampaignRequest", "small", "largest value", world => ({
      name: bytes(`${world.unique()}`),
      lease: FIRST_LEASE,
      value: bytes(world.value.slice(4_096)),
    })),
  ],
  Proclaim: [
    v3(
      "ProclaimRequest",
      "small",
      "largest value",
      world => ({
        leader: leader(world),
        value: bytes(world.value.slice(8_192)),
      }),
      findHolder(LONG_NAME),
    ),
  ],
  Leader: [v3("LeaderRequest", "small", "largest value", () => NAME)],
  Observe: [v3("LeaderRequest", "small", "largest value", () => NAME)],
  Resign: [
    v3("ResignRequest", "lines", "former leader", () => ({
      leader: { name: bytes("line"), key: bytes("line/0"), rev: 1 },
    })),
  ],
  MemberAdd: [v3("MemberAddRequest", "small", "most URLs", () => invalidUrls, MAY_FAIL)],
  MemberRemove: unknownMember,
  MemberUpdate: [v3("MemberUpdateRequest", "small", "most URLs", () => invalidUrls, MAY_FAIL)],
  MemberList: [v3("MemberListRequest", "small", "one member", () => ({ linearizable: true }))],
  MemberPromote: unknownMember,
  Status: empty("leases"),
  Alarm: [v3("AlarmRequest", "small", "no alarm", () => ({}))],
  Defragment: empty("small"),
  Hash: empty("keys"),
  HashKV: [
    v3("HashKVRequest", "keys", "oldest revision", w => ({ revision: w.number(0) }), findOldest),
  ],
  Snapshot: empty("small", MAY_FAIL),
  MoveLeader: [
    v3("MoveLeaderRequest", "small", "unknown member", () => ({ targetID: 1 }), MAY_FAIL),
  ],
  Downgrade: [
    v3("DowngradeRequest", "small", "unknown version", () => ({ version: TEXT }), MAY_FAIL),
  ],
  AuthEnable: empty("users"),
  AuthDisable: empty("small"),
  AuthStatus: empty("users"),
  Authenticate: [
    v3("AuthenticateRequest", "users", "wrong password", () => ({ name: TEXT, password: REMARK }), {
      ...MAY_FAIL,
      hashes: true,
      oneTransport: true,
    }),
  ],
  UserAdd: [
    v3(
      "AuthUserAddRequest",
      "small",
      "no password",
      world => ({
        name: `${world.unique()}`,
        options: { no_password: true },
      }),
      fewUsers,
    ),
  ],
  UserGet: [v3("NameRequest", "users", "most roles", () => ({ name: "u0" }))],
  UserList: empty("users"),
  UserDelete: unknownUser,
  UserChangePassword: unknownUser,
  UserGrantRole: [
    v3("UserGrantRequest", "users", "one user each", (_, n) => ({ user: `u${n}`, role: "r1" })),
  ],
  UserRevokeRole: [
    v3("UserRevokeRequest", "users", "unknown role", () => ({ name: "u0", role: TEXT }), MAY_FAIL),
  ],
  RoleAdd: [v3("NameRequest", "users", "existing role", () => ({ name: "r0" }), MAY_FAIL)],
  RoleGet: [v3("RoleRequest", "users", "most permissions", () => ({ role: "r0" }))],
  RoleList: empty("users"),
  RoleDelete: [v3("RoleRequest", "users", "unknown role", () => ({ role: TEXT }), MAY_FAIL)],
  RoleGrantPermission: [
    v3("RoleGrantRequest", "users", "most permissions", (_, n) => ({
      name: "r1",
      perm: { permType: n % 2, key: bytes("z") },
    })),
  ],
  RoleRevokePermission: [
    v3(
      "RoleRevokeRequest",
      "users",
      "unknown range",
      () => ({ role: "r0", key: bytes("y") }),
      MAY_FAIL,
    ),
  ],
};

export interface V2Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path below `/v2/keys/`, with the query. */
  readonly path: string;
  readonly form?: string;
}

/** Writes as many keys into the v2 directory `dir` as one command may delete. */
const directory = {
  async prepare(world: World): Promise<void> {
    await fetch(`${world.node.url}/v2/keys/dir?dir=true`, { method: "PUT" });
    const { records } = await world.call("kv.range", { prefix: "", limit: 1_000, keysOnly: true });
    const prefix = records.find(({ key }) => key.endsWith("/dir/"))?.key ?? "";
    await world.putAll(world.scaled(99_000), n => ({ key: `${prefix}${n}`, value: "" }));
  },
};

export const V2_CASES: readonly Case<V2Request>[] = [
  inState("small", "PUT of the largest value", world => ({
    method: "PUT",
    path: "large",
    form: `value=${"v".repeat(world.value.length * 2)}`,
  })),
  inState("small", "PUT of the largest value that JSON escapes", world => ({
    method: "PUT",
    path: "escaped",
    form: `value=${"\u0001".repeat(world.value.length * 2)}`,
  })),
  inState("small", "PUT at a deep path", world => ({
    method: "PUT",
    path: `${world.unique()}/${"d/".repeat(world.scaled(MAX_DEPTH - 2))}x`,
  })),
  inState("small", "POST with a TTL", () => ({ method: "POST", path: "posted?ttl=1&value=v" })),
  inState(
    "small",
    "GET that waits",
    () => ({ method: "GET", path: "quiet?wait=true&recursive=true" }),
    { waits: true },
  ),
  inState(
    "small",
    "GET of the most keys",
    () => ({ method: "GET", path: "dir?recursive=true&sorted=true" }),
    directory,
  ),
  inState(
    "small",
    "DELETE of the most keys",
    () => ({ method: "DELETE", path: "dir?recursive=true" }),
    directory,
  ),
];
