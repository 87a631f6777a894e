/**
 * Finds the keys that an operator may mean by a lock's name. A program can build its own lock from
 * one key, by compare-and-swap, or from sequenced keys. Such keys are not in the lock's queue, so
 * the queue alone would suggest that the name is unused.
 */
import type { ResultOf } from "holdfast-protocol";
import { type KvRecord, type ReadonlyState, scanSequencedKeys } from "../../../state/index.js";
import type { Sees } from "../../diagnosis/findings/finding.js";
import { given } from "../../kernel/results/given.js";
import type { LastKeepAlive } from "../leases/lease-clock.js";

export type RelatedKeys = NonNullable<ResultOf<"lock.inspect">["relatedKeys"]>;
type Sequenced = NonNullable<RelatedKeys["sequenced"]>;
export type RelatedKey = Omit<Sequenced["first"][number], "position">;

const MAX_LISTED = 10;
const MAX_EXAMINED = 1_000;

/** A directory is often typed with its slash, and etcd's v2 API stores the path `a` as `/a`. */
function spellingsOf(fullName: string, { namespace = "" }: Sees): string[] {
  const name = fullName.slice(namespace.length);
  const bare = name.endsWith("/") ? name.slice(0, -1) : name;
  const rooted = bare.startsWith("/") ? bare : `/${bare}`;
  return [...new Set([name, bare, rooted])].filter(one => one !== "").map(one => namespace + one);
}

/**
 * Returns undefined if there are no such keys. A key that the caller may not read must have no
 * effect on the result, so a directory is searched only if the caller may read all of its keys.
 */
export function findRelatedKeys(
  state: ReadonlyState,
  name: string,
  sees: Sees,
): RelatedKeys | undefined {
  let exact: RelatedKeys["exact"];
  let sequenced: Sequenced | undefined;
  const spellings = spellingsOf(name, sees);
  for (const spelling of spellings) exact ??= exactKey(state, spelling, sees);
  // The line `NAME` includes the keys below `NAME//`, so that spelling shows more than `NAME/`.
  for (const spelling of name.endsWith("/") ? [...spellings.slice(1), name] : spellings)
    sequenced ??= sequencedKeys(state, spelling, sees);
  return (exact ?? sequenced) && given({ exact, sequenced });
}

function exactKey(state: ReadonlyState, name: string, sees: Sees): RelatedKeys["exact"] {
  const record = state.kv.get(name);
  if (record === undefined || !sees({ kind: "key", name })) return undefined;
  const { request } = record;
  return {
    ...relatedKey(state, record, sees),
    ...(request === null ? {} : { requestFor: { name: request.name } }),
  };
}

function sequencedKeys(state: ReadonlyState, name: string, sees: Sees): Sequenced | undefined {
  // Below most locks, every key is a request.
  if (state.kv.count(`${name}/`, `${name}0`) === (state.lockQueues.get(name)?.size ?? 0))
    return undefined;
  if (!sees({ kind: "prefix", name: `${name}/` })) return undefined;
  const first: Sequenced["first"][number][] = [];
  let count = 0;
  let requestCount = 0;
  const more = scanSequencedKeys(state, name, MAX_EXAMINED, record => {
    if (record.request !== null) requestCount++;
    else if (++count <= MAX_LISTED)
      first.push({ ...relatedKey(state, record, sees), position: count + requestCount });
  });
  return count === 0 ? undefined : { name, first, count, requestCount, more };
}

function relatedKey(state: ReadonlyState, record: KvRecord, sees: Sees): RelatedKey {
  const { key, createRevision } = record;
  const lease = state.leases.get(record.lease);
  if (lease === undefined) return { key, createRevision };
  const { id, ttlMs, owner } = lease;
  const showsOwner = owner !== "" && sees({ kind: "lease", name: id });
  return { key, createRevision, lease: id, ttlMs, ...(showsOwner ? { owner } : {}) };
}

/** Returns the leases whose remaining TTL `withRemainingTtls` needs. */
export const leasesOfKeys = ({ exact, sequenced }: RelatedKeys = {}): string[] =>
  [exact, ...(sequenced?.first ?? [])].flatMap(one => one?.lease ?? []);

export function withRemainingTtls(
  keys: RelatedKeys | undefined,
  lastKeepAlives: ReadonlyMap<string, LastKeepAlive>,
): RelatedKeys | undefined {
  if (keys === undefined) return undefined;
  const timed = <Key extends RelatedKey>(one: Key): Key => ({
    ...one,
    ...given({ remainingMs: lastKeepAlives.get(one.lease ?? "")?.remainingMs }),
  });
  const { exact, sequenced } = keys;
  return given({
    exact: exact && timed(exact),
    sequenced: sequenced && { ...sequenced, first: sequenced.first.map(timed) },
  });
}
