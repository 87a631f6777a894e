/**
 * The messages of etcd's v3 API, with the numbers and types of their fields. The TypeScript types,
 * the protobuf encoding and the JSON encoding are all derived from this table. Names are spelled as
 * in etcd's JSON.
 */

/** Values are numbered from 0 in this order. The first value is the default. */
export const ENUMS = {
  SortOrder: ["NONE", "ASCEND", "DESCEND"],
  SortTarget: ["KEY", "VERSION", "CREATE", "MOD", "VALUE"],
  CompareResult: ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"],
  CompareTarget: ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"],
  FilterType: ["NOPUT", "NODELETE"],
  EventType: ["PUT", "DELETE"],
  AlarmType: ["NONE", "NOSPACE", "CORRUPT"],
  AlarmAction: ["GET", "ACTIVATE", "DEACTIVATE"],
  DowngradeAction: ["VALIDATE", "ENABLE", "CANCEL"],
  PermissionType: ["READ", "WRITE", "READWRITE"],
  ServingStatus: ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"],
} as const;

type Scalar = "bytes" | "string" | "bool" | "int64" | "uint64" | "uint32" | "int32";
type FieldType = Scalar | keyof typeof ENUMS | `.${string}`;
/** "many" marks a repeated field. A type with a leading dot names a message in this table. */
export type Field = readonly [number, FieldType] | readonly [number, FieldType, "many"];

const header = [1, ".ResponseHeader"] as const;
const justHeader = { header };

export const MESSAGES = {
  Empty: {},
  JustHeader: justHeader,
  ResponseHeader: {
    cluster_id: [1, "uint64"],
    member_id: [2, "uint64"],
    revision: [3, "int64"],
    raft_term: [4, "uint64"],
  },

  // Keys.
  KeyValue: {
    key: [1, "bytes"],
    create_revision: [2, "int64"],
    mod_revision: [3, "int64"],
    version: [4, "int64"],
    value: [5, "bytes"],
    lease: [6, "int64"],
  },
  RangeRequest: {
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    limit: [3, "int64"],
    revision: [4, "int64"],
    sort_order: [5, "SortOrder"],
    sort_target: [6, "SortTarget"],
    serializable: [7, "bool"],
    keys_only: [8, "bool"],
    count_only: [9, "bool"],
    min_mod_revision: [10, "int64"],
    max_mod_revision: [11, "int64"],
    min_create_revision: [12, "int64"],
    max_create_revision: [13, "int64"],
  },
  RangeResponse: {
    header,
    kvs: [2, ".KeyValue", "many"],
    more: [3, "bool"],
    count: [4, "int64"],
  },
  RangeStreamResponse: { range_response: [1, ".RangeResponse"] },
  PutRequest: {
    key: [1, "bytes"],
    value: [2, "bytes"],
    lease: [3, "int64"],
    prev_kv: [4, "bool"],
    ignore_value: [5, "bool"],
    ignore_lease: [6, "bool"],
  },
  PutResponse: { header, prev_kv: [2, ".KeyValue"] },
  DeleteRangeRequest: { key: [1, "bytes"], range_end: [2, "bytes"], prev_kv: [3, "bool"] },
  DeleteRangeResponse: { header, deleted: [2, "int64"], prev_kvs: [3, ".KeyValue", "many"] },
  Compare: {
    result: [1, "CompareResult"],
    target: [2, "CompareTarget"],
    key: [3, "bytes"],
    version: [4, "int64"],
    create_revision: [5, "int64"],
    mod_revision: [6, "int64"],
    value: [7, "bytes"],
    lease: [8, "int64"],
    range_end: [64, "bytes"],
  },
  RequestOp: {
    request_range: [1, ".RangeRequest"],
    request_put: [2, ".PutRequest"],
    request_delete_range: [3, ".DeleteRangeRequest"],
    request_txn: [4, ".TxnRequest"],
  },
  ResponseOp: {
    response_range: [1, ".RangeResponse"],
    response_put: [2, ".PutResponse"],
    response_delete_range: [3, ".DeleteRangeResponse"],
    response_txn: [4, ".TxnResponse"],
  },
  TxnRequest: {
    compare: [1, ".Compare", "many"],
    success: [2, ".RequestOp", "many"],
    failure: [3, ".RequestOp", "many"],
  },
  TxnResponse: { header, succeeded: [2, "bool"], responses: [3, ".ResponseOp", "many"] },
  CompactionRequest: { revision: [1, "int64"], physical: [2, "bool"] },

  // Watches.
  WatchCreateRequest: {
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    start_revision: [3, "int64"],
    progress_notify: [4, "bool"],
    filters: [5, "FilterType", "many"],
    prev_kv: [6, "bool"],
    watch_id: [7, "int64"],
    fragment: [8, "bool"],
  },
  WatchCancelRequest: { watch_id: [1, "int64"] },
  WatchRequest: {
    create_request: [1, ".WatchCreateRequest"],
    cancel_request: [2, ".WatchCancelRequest"],
    progress_request: [3, ".Empty"],
  },
  Event: { type: [1, "EventType"], kv: [2, ".KeyValue"], prev_kv: [3, ".KeyValue"] },
  WatchResponse: {
    header,
    watch_id: [2, "int64"],
    created: [3, "bool"],
    canceled: [4, "bool"],
    compact_revision: [5, "int64"],
    cancel_reason: [6, "string"],
    fragment: [7, "bool"],
    events: [11, ".Event", "many"],
  },

  // Leases.
  LeaseGrantRequest: { TTL: [1, "int64"], ID: [2, "int64"] },
  LeaseGrantResponse: { header, ID: [2, "int64"], TTL: [3, "int64"] },
  LeaseRequest: { ID: [1, "int64"] },
  LeaseKeepAliveResponse: { header, ID: [2, "int64"], TTL: [3, "int64"] },
  LeaseTimeToLiveRequest: { ID: [1, "int64"], keys: [2, "bool"] },
  LeaseTimeToLiveResponse: {
    header,
    ID: [2, "int64"],
    TTL: [3, "int64"],
    grantedTTL: [4, "int64"],
    keys: [5, "bytes", "many"],
  },
  LeaseStatus: { ID: [1, "int64"] },
  LeaseLeasesResponse: { header, leases: [2, ".LeaseStatus", "many"] },

  // Locks and elections.
  LockRequest: { name: [1, "bytes"], lease: [2, "int64"] },
  LockResponse: { header, key: [2, "bytes"] },
  UnlockRequest: { key: [1, "bytes"] },
  LeaderKey: { name: [1, "bytes"], key: [2, "bytes"], rev: [3, "int64"], lease: [4, "int64"] },
  CampaignRequest: { name: [1, "bytes"], lease: [2, "int64"], value: [3, "bytes"] },
  CampaignResponse: { header, leader: [2, ".LeaderKey"] },
  ProclaimRequest: { leader: [1, ".LeaderKey"], value: [2, "bytes"] },
  LeaderRequest: { name: [1, "bytes"] },
  LeaderResponse: { header, kv: [2, ".KeyValue"] },
  ResignRequest: { leader: [1, ".LeaderKey"] },

  // The cluster.
  Member: {
    ID: [1, "uint64"],
    name: [2, "string"],
    peerURLs: [3, "string", "many"],
    clientURLs: [4, "string", "many"],
    isLearner: [5, "bool"],
  },
  MemberAddRequest: { peerURLs: [1, "string", "many"], isLearner: [2, "bool"] },
  MemberRequest: { ID: [1, "uint64"] },
  MemberUpdateRequest: { ID: [1, "uint64"], peerURLs: [2, "string", "many"] },
  MemberListRequest: { linearizable: [1, "bool"] },
  MemberAddResponse: { header, member: [2, ".Member"], members: [3, ".Member", "many"] },
  MembersResponse: { header, members: [2, ".Member", "many"] },
  AlarmRequest: { action: [1, "AlarmAction"], memberID: [2, "uint64"], alarm: [3, "AlarmType"] },
  AlarmMember: { memberID: [1, "uint64"], alarm: [2, "AlarmType"] },
  AlarmResponse: { header, alarms: [2, ".AlarmMember", "many"] },
  StatusResponse: {
    header,
    version: [2, "string"],
    dbSize: [3, "int64"],
    leader: [4, "uint64"],
    raftIndex: [5, "uint64"],
    raftTerm: [6, "uint64"],
    raftAppliedIndex: [7, "uint64"],
    errors: [8, "string", "many"],
    dbSizeInUse: [9, "int64"],
    isLearner: [10, "bool"],
    storageVersion: [11, "string"],
    dbSizeQuota: [12, "int64"],
  },
  HashResponse: { header, hash: [2, "uint32"] },
  HashKVRequest: { revision: [1, "int64"] },
  HashKVResponse: {
    header,
    hash: [2, "uint32"],
    compact_revision: [3, "int64"],
    hash_revision: [4, "int64"],
  },
  MoveLeaderRequest: { targetID: [1, "uint64"] },
  DowngradeRequest: { action: [1, "DowngradeAction"], version: [2, "string"] },
  DowngradeResponse: { header, version: [2, "string"] },
  HealthCheckRequest: { service: [1, "string"] },
  HealthCheckResponse: { status: [1, "ServingStatus"] },

  // Users and roles.
  NameRequest: { name: [1, "string"] },
  RoleRequest: { role: [1, "string"] },
  AuthenticateRequest: { name: [1, "string"], password: [2, "string"] },
  AuthenticateResponse: { header, token: [2, "string"] },
  UserAddOptions: { no_password: [1, "bool"] },
  AuthUserAddRequest: {
    name: [1, "string"],
    password: [2, "string"],
    options: [3, ".UserAddOptions"],
  },
  UserGrantRequest: { user: [1, "string"], role: [2, "string"] },
  UserRevokeRequest: { name: [1, "string"], role: [2, "string"] },
  UserGetResponse: { header, roles: [2, "string", "many"] },
  Permission: { permType: [1, "PermissionType"], key: [2, "bytes"], range_end: [3, "bytes"] },
  RoleGrantRequest: { name: [1, "string"], perm: [2, ".Permission"] },
  RoleRevokeRequest: { role: [1, "string"], key: [2, "bytes"], range_end: [3, "bytes"] },
  RoleGetResponse: { header, perm: [2, ".Permission", "many"] },
  AuthStatusResponse: { header, enabled: [2, "bool"], authRevision: [3, "uint64"] },
  UserListResponse: { header, users: [2, "string", "many"] },
  RoleListResponse: { header, roles: [2, "string", "many"] },
} as const satisfies Readonly<Record<string, Readonly<Record<string, Field>>>>;

export type MessageName = keyof typeof MESSAGES;

/** A 64-bit integer as it was decoded. */
export interface Int64 {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

type Decoded<Type> = Type extends `.${infer Name extends MessageName}`
  ? Message<Name> | null
  : Type extends "bytes"
    ? Uint8Array
    : Type extends "string"
      ? string
      : Type extends "bool"
        ? boolean
        : Type extends "int64" | "uint64"
          ? Int64
          : number;

/** A received message. Absent fields have their default values. */
export type Message<Name extends MessageName> = {
  readonly [F in keyof (typeof MESSAGES)[Name]]: (typeof MESSAGES)[Name][F] extends readonly [
    number,
    infer Type,
    "many",
  ]
    ? readonly NonNullable<Decoded<Type>>[]
    : (typeof MESSAGES)[Name][F] extends readonly [number, infer Type]
      ? Decoded<Type>
      : never;
};

type Encodable<Type> = Type extends `.${infer Name extends MessageName}`
  ? Reply<Name>
  : Type extends "int64" | "uint64"
    ? Int64 | number
    : Type extends "bytes"
      ? Uint8Array | string
      : Decoded<Type>;

/** A message to send. All fields are optional, and bytes may be given as a byte string. */
export type Reply<Name extends MessageName> = {
  readonly [F in keyof (typeof MESSAGES)[Name]]?:
    | ((typeof MESSAGES)[Name][F] extends readonly [number, infer Type, "many"]
        ? readonly Encodable<Type>[]
        : (typeof MESSAGES)[Name][F] extends readonly [number, infer Type]
          ? Encodable<Type>
          : never)
    | undefined;
};
