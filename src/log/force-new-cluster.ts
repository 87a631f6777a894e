/**
 * Implements `--force-new-cluster`, which lets one member continue alone after a majority is
 * permanently lost. Two entries are appended to that member's log. The first is a configuration
 * without the other members. The second is `payload`, which tells the state machine that
 * acknowledged writes may be missing.
 *
 *     n2 and n3 are destroyed. n1 has the log up to 70, and 71 existed only on n2 and n3.
 *     n1 appends 71 "n1 alone" and 72 payload, becomes leader, and commits everything.
 *
 * Entries that this member considers uncommitted are committed too, because the old leader may have
 * committed and acknowledged them. The other members count as removed. If one of them returns, it
 * learns of its removal and stops.
 */
import { assert } from "../base/assert.js";
import { logIndex, term } from "../base/ids.js";
import {
  type Configuration,
  decodeConfiguration,
  ENTRY_KIND,
  type Entry,
  encodeConfiguration,
  isJoint,
  MAX_REMOVED,
  MEMBER_ROLE,
} from "../raft/message/index.js";
import { fromStorage, LOG_FAILURE, memberRemoved } from "./failure.js";
import type { OpenedLog, OpenedResult } from "./opening.js";
import type { LogNote } from "./options.js";
import type { LogFailure } from "./port/index.js";

/** Calls `done` once. If this node is already the only member, nothing changes. */
export function forceNewCluster(
  opened: OpenedLog,
  payload: Uint8Array,
  note: LogNote,
  done: (result: OpenedResult) => void,
): void {
  const { recovered, storage, identity } = opened;
  const { entries, hardState } = recovered;
  const current = newestConfiguration(opened);
  const own = current.members.find(({ id }) => id === identity.nodeId);
  if (own === undefined) {
    const failure = memberRemoved("This node is no longer a member of its cluster");
    done({ ok: false, failure });
    return;
  }
  if (current.members.length === 1 && !isJoint(current)) {
    note("warn", "--force-new-cluster has no effect, because this node is the only member", {});
    done({ ok: true, opened });
    return;
  }
  const others = current.members.filter(({ id }) => id !== own.id);
  const alone: Configuration = {
    members: [{ ...own, role: MEMBER_ROLE.voter, incarnation: identity.incarnation }],
    outgoingVoters: [],
    removed: [...current.removed, ...others.map(({ id }) => id)].slice(-MAX_REMOVED),
  };
  const { lastIndex, lastTerm } = storage;
  const at = term(Math.max(hardState.term, lastTerm) + 1);
  assert(payload.length > 0, "only a leader's first entry is empty");
  const configuration: Entry = {
    term: at,
    index: logIndex(lastIndex + 1),
    kind: ENTRY_KIND.configuration,
    payload: encodeConfiguration(alone),
  };
  const added: Entry[] = [
    configuration,
    { term: at, index: logIndex(lastIndex + 2), kind: ENTRY_KIND.normal, payload },
  ];
  const next = { term: at, votedFor: own.id };
  storage.append({ hardState: next, entries: added }, failure => {
    if (failure !== null) return done({ ok: false, failure: fromStorage(failure) });
    const lost = others.map(({ name }) => name).join(", ");
    note("warn", `forced a new single-node cluster and removed ${lost}`, {
      lastIndex,
    });
    const configurations = [...recovered.configurations, configuration];
    const after = {
      ...recovered,
      hardState: next,
      entries: [...entries, ...added],
      configurations,
    };
    done({ ok: true, opened: { ...opened, recovered: after } });
  });
}

/** The directory is empty, or its cluster had not yet agreed on its members. */
export const nothingToForce = (): LogFailure => ({
  code: LOG_FAILURE.configuration,
  message:
    "--force-new-cluster needs the data directory of a member, but this directory is empty; " +
    "omit the flag to start a new cluster",
});

/** Returns the configuration that was in effect at the index `upTo`, or at the end of the log. */
export function newestConfiguration(
  { recovered, base }: Pick<OpenedLog, "recovered" | "base">,
  upTo: number = Number.POSITIVE_INFINITY,
): Configuration {
  const newest = recovered.configurations.findLast(({ index }) => index <= upTo);
  return newest === undefined ? base : decodeConfiguration(newest.payload);
}
