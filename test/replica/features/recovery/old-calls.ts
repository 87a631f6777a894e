/** Every way in which a call can name a lease, a grant or a claim from the backup. */
import type { OperationName } from "holdfast-protocol";
import { BACKUP, type Grant, NEVER_DUE } from "./holdings.js";

const { lease, locks, contested, waiter, runs, claim } = BACKUP;
const { key } = locks.exclusive;

export type Calls = Partial<Record<OperationName, readonly object[]>>;

const each = (targets: readonly object[], ...more: object[]) =>
  targets.flatMap(target => more.map(fields => ({ ...target, ...fields })));
const byKey = (...grants: Grant[]) => grants.map(({ key }) => ({ key }));
const bothWays = (...grants: Grant[]) =>
  grants.flatMap(({ key, name, token }) => [{ key }, { name, token }]);

const ALL_GRANTS = [...Object.values(locks), ...Object.values(runs)];
const LOCK = bothWays(locks.exclusive);
const HAND_OVER = each(bothWays(contested), { toKey: waiter });
const ITEM = { queue: claim.name, token: claim.token };
const GUARDS = [...LOCK, ITEM].map(heldBy => ({ heldBy }));
const [LOCK_GUARDS, ITEM_GUARD] = [GUARDS.slice(0, -1), GUARDS.slice(-1)];
const NEW_REQUEST = { key: `free/${lease}`, value: "", lease };
const APPEND = { prefix: "free", value: "", lease };

const FALSE = [{ key: "absent", target: "version", op: "=", to: 1 }];

/** Puts each step into both branches of a transaction, and into a nested transaction. */
export const inEachBranch = (...steps: object[]) =>
  steps.flatMap(step => [
    { success: [step] },
    { compare: FALSE, failure: [step] },
    { success: [{ txn: { compare: FALSE, failure: [step] } }] },
  ]);

const guarded = (guards: readonly object[]): Calls => ({
  "kv.put": each(guards, { key: "k", value: "v" }),
  "kv.append": each(guards, { prefix: "k", value: "v" }),
  "kv.delete": each(guards, { key: "cached" }, { prefix: "cached" }),
  // A transaction that only reads is served without the log.
  "kv.txn": each(guards, {}, { success: [{ put: { key: "k", value: "v" } }] }),
});

/** The calls that would acquire or confirm something, grouped by the response that they get. */
export const REJECTED: readonly (readonly [response: object, calls: Calls])[] = [
  [
    { code: "LEASE_ENDED", reason: "expired", isRestored: true },
    {
      "lease.lengthen": [{ lease, ttlMs: 86_400_000 }],
      "kv.put": [NEW_REQUEST],
      "kv.append": [APPEND],
      "kv.txn": inEachBranch({ put: NEW_REQUEST }, { append: APPEND }),
      "lease.keepalive": [{ lease }],
      "lock.acquire": [
        ...each([{ name: "free", lease }], {}, { waitMs: -1 }, { mode: "shared" }, { permits: 2 }),
        { names: ["free", "other"], lease },
        { name: "shared", mode: "shared", lease },
      ],
      "election.campaign": [{ name: "free", lease }],
      "slot.claim": each([{ slot: 2, lease }], { job: "once" }, { job: "idle", asJob: true }),
      "job.claim": [{ job: "frequent", lease, waitMs: 5_000 }],
      "job.report": [{ job: "idle", lease, ...NEVER_DUE }],
      "partition.join": each([{ count: 8, lease }], { name: "set" }, { name: "free" }),
      "queue.claim": [{ name: "ready", lease }],
      "queue.extend": [claim],
    },
  ],
  [
    { code: "NOT_HELD", reason: "expired" },
    {
      // Readers share a token, so only the key identifies a reader.
      "lock.check": [
        ...byKey(locks.shared),
        ...bothWays(...ALL_GRANTS.filter(one => one !== locks.shared)),
      ],
      "lock.wait": byKey(...ALL_GRANTS),
      "lock.annotate": each(bothWays(locks.exclusive, runs.job), { progress: "half" }),
      "election.proclaim": each(bothWays(locks.election), { value: "still me" }),
    },
  ],
  [{ code: "NOT_HELD", reason: "expired" }, guarded(LOCK_GUARDS)],
  [{ code: "NOT_CLAIMED" }, guarded(ITEM_GUARD)],
];

/** The calls that end a hold for which another client can wait. */
export const RELEASING: Calls = {
  "kv.delete": [{ key }],
  "kv.txn": inEachBranch({ delete: { key } }, { ack: claim }),
  "lease.revoke": [{ lease }],
  "lock.release": [...byKey(...Object.values(locks)), ...LOCK.slice(1)],
  "lock.break": each(LOCK, { force: true }),
  "election.resign": bothWays(locks.election),
  "slot.finish": each(bothWays(runs.job), { outcome: "done" }),
  "queue.ack": [claim, { ...claim, put: [{ key, value: "v" }] }],
  "queue.nack": each([claim], {}, { outcome: "return" }, { outcome: "dead" }),
};

const COMPARISONS = [{ compare: [{ key, target: "lease", op: "=", lease }] }];

/** The remaining calls treat a lock request as a plain key, or give no assurance to its holder. */
export const OTHERS: Calls = {
  "kv.put": [
    { key: "plain", value: "v", lease },
    { key, value: "v", lease },
  ],
  "kv.get": [{ key }],
  "kv.range": [{ key }],
  "kv.txn": [
    ...COMPARISONS,
    ...inEachBranch(
      ...COMPARISONS.map(txn => ({ txn })),
      { put: { key, value: "v", lease } },
      { range: { key } },
      { draw: { name: "numbers", item: ITEM } },
    ),
  ],
  "watch.start": [{ key }],
  "lease.grant": [{ lease, ttlMs: 5_000 }],
  "lock.release": HAND_OVER,
  "lock.yield": [...LOCK, ...HAND_OVER],
  "election.resign": HAND_OVER,
  "slot.finish": each(bothWays(runs.slot), { outcome: "done" }),
  "job.attach": each(byKey(runs.job), { output: "text" }),
  "sequence.next": [{ name: "numbers", item: ITEM }],
};

/** Returns a row for `test.each` for each call. */
export const rowsOf = (calls: Calls) =>
  Object.entries(calls).flatMap(([operation, list]) =>
    list.map(params => [operation as OperationName, params] as const),
  );
