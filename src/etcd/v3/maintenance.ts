/** `etcdserverpb.Maintenance` and the health service of gRPC. */
import { formatNodeId } from "../../base/ids.js";
import type { Method, RpcCall } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { ERRORS, notAvailable } from "./errors.js";
import { KeyspaceHashes } from "./keyspace-hash.js";
import { streaming, unary } from "./service.js";
import { hexOf, int64, safeNumberOf } from "./values.js";

/** The etcd version whose API is implemented. Clients reject a cluster that appears too old. */
export const ETCD_VERSION = "3.6.0";

const CANCEL_DOWNGRADE = 2;

const NEVER_COMPACTED = -1;

const NO_SPACE = 1;
/**
 * The state counts as full if it has less than this much free space, because large values are
 * rejected at that point.
 */
const ROOM_BYTES = 2 * 1024 * 1024;

/**
 * Whether the NOSPACE alarm is active. The alarm is derived from the state, so clients cannot set
 * or clear it.
 */
const isFull = (counters: Readonly<Record<string, number>>): boolean =>
  (counters["state_state_bytes"] ?? 0) + ROOM_BYTES >
  (counters["state_max_state_bytes"] ?? Number.POSITIVE_INFINITY);

/**
 * Whether this node is a learner. Returns false if the member list cannot be read, because Status
 * must work without permissions.
 */
async function isOwnRoleLearner(backend: Backend, call: RpcCall): Promise<boolean> {
  const own = formatNodeId(backend.status.nodeId);
  try {
    const { members } = await backend.ask(call, "cluster.members", {});
    return members.some(({ id, role }) => id === own && role === "learner");
  } catch (error) {
    if (error instanceof RpcError) return false;
    throw error;
  }
}

export const maintenanceService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Status",
      unary("Empty", "StatusResponse", async (_request, call) => {
        const { status } = backend;
        const isLearner = await isOwnRoleLearner(backend, call);
        const { leader, commitIndex, appliedIndex, term, counters, revision } = status;
        // Never report a size of 0, because etcdctl divides by the size.
        const bytes = Math.max(1, counters["state_state_bytes"] ?? 0);
        return {
          header: backend.header(revision),
          version: ETCD_VERSION,
          dbSize: bytes,
          dbSizeInUse: bytes,
          ...(leader === null
            ? { errors: [ERRORS.noLeader().message] }
            : { leader: int64(formatNodeId(leader), true) }),
          raftIndex: commitIndex,
          raftTerm: term,
          raftAppliedIndex: appliedIndex,
          ...(isLearner ? { isLearner } : {}),
          storageVersion: ETCD_VERSION,
          dbSizeQuota: counters["state_max_state_bytes"] ?? 0,
        };
      }),
    ],
    [
      "Alarm",
      unary("AlarmRequest", "AlarmResponse", async () => {
        const { counters, nodeId } = backend.status;
        const header = backend.headerNow();
        if (!isFull(counters)) return { header };
        const memberID = int64(formatNodeId(nodeId), true);
        return { header, alarms: [{ memberID, alarm: NO_SPACE }] };
      }),
    ],
    ["Defragment", unary("Empty", "JustHeader", async () => ({}))],
    [
      "MoveLeader",
      unary("MoveLeaderRequest", "JustHeader", async ({ targetID }, call) => {
        try {
          await backend.ask(call, "cluster.transfer", { to: hexOf(targetID) });
        } catch (error) {
          const isUnknown = error instanceof RpcError && error.code === STATUS.notFound;
          throw isUnknown ? ERRORS.badTransferee() : error;
        }
        return { header: backend.headerNow() };
      }),
    ],
    [
      "Downgrade",
      unary("DowngradeRequest", "DowngradeResponse", async ({ action }) => {
        if (action !== CANCEL_DOWNGRADE) throw ERRORS.badDowngrade();
        // No downgrade is ever in progress. In etcd 3.6 and later, cancelling succeeds even without
        // a downgrade in progress.
        return { header: backend.headerNow(), version: ETCD_VERSION.replace(/\.\d+$/, "") };
      }),
    ],
    ...hashMethods(backend),
    [
      "Snapshot",
      refusing("a snapshot in etcd's format", "; `holdfast backup save FILE` makes a backup"),
    ],
  ]);

function hashMethods(backend: Backend): [string, Method][] {
  const hashes = new KeyspaceHashes(backend);
  return [
    [
      "Hash",
      unary("Empty", "HashResponse", async (_request, call) => {
        const { hash, copy } = await hashes.of(null, call);
        return { header: backend.header(copy.revision), hash };
      }),
    ],
    [
      "HashKV",
      unary("HashKVRequest", "HashKVResponse", async ({ revision }, call) => {
        const wanted = safeNumberOf(revision);
        const { hash, copy } = await hashes.of(wanted > 0 ? wanted : null, call);
        return {
          header: backend.header(copy.presentRevision),
          hash,
          compact_revision: copy.compactRevision === 0 ? NEVER_COMPACTED : copy.compactRevision,
          hash_revision: copy.revision,
        };
      }),
    ],
  ];
}

const refusing = (what: string, instead = ""): Method =>
  unary("Empty", "JustHeader", async () => {
    throw notAvailable(what, instead);
  });

const SERVING = { status: 1 };

const checkService = (service: string): void => {
  if (service !== "") throw new RpcError(STATUS.notFound, "unknown service");
};

export const healthService = (): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "Check",
      unary("HealthCheckRequest", "HealthCheckResponse", async ({ service }) => {
        checkService(service);
        return SERVING;
      }),
    ],
    [
      "Watch",
      streaming("HealthCheckRequest", "HealthCheckResponse", stream => ({
        message({ service }) {
          checkService(service);
          stream.send(SERVING);
        },
        // The stream stays open until the client cancels it.
        end() {},
      })),
    ],
  ]);
