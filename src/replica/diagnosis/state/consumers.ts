/** Finds out, in small steps, who uses the budgets that are nearly full. */
import {
  type Budget,
  type BudgetName,
  budgetsOf,
  idleTenantCharge,
  jobCharge,
  type KvRecord,
  type LeaseView,
  leaseCharge,
  type ReadonlyState,
  recordCharge,
  responsesCharge,
} from "../../../state/index.js";
import { PrefixTally, type Tallied } from "./prefix-tally.js";

export type ConsumerKind =
  | "key"
  | "lock"
  | "waiters"
  | "queue"
  | "dedupe-keys"
  | "rated-tenants"
  | "configured-tenants"
  | "sequence"
  | "sequence-keys"
  | "job"
  | "partitions"
  | "lease"
  | "response"
  | "user"
  | "role"
  | "token"
  | "mute"
  | "declaration";

/** The amount has the unit of its budget. Leases, tokens and mutes are named by their owners. */
export interface Consumer extends Tallied {
  readonly kind: ConsumerKind;
}

/** The consumers of each budget that is nearly full, largest first. */
export type Consumers = ReadonlyMap<BudgetName, readonly Consumer[]>;

const NEARLY_FULL = 0.9;
/** A consumer is listed if it uses at least this part of what is used. */
const NOTABLE = 1 / 100;
const ROWS_A_STEP = 200;
/** A larger keyspace is sampled, so that the survey does not take seconds. */
const MAX_KEYS = 1_000_000;
/** Leases are counted for this many different owners. */
const MAX_OWNERS = 10_000;

/** A getter, because a snapshot may replace the state between two steps. */
type State = () => ReadonlyState;
type Steps<T = void> = Generator<void, T, undefined>;
type Source = (state: State, found: Found) => Steps;
interface Table<Row> {
  scan(from: string, to: null, visit: (name: string, row: Row) => boolean): void;
}

/** Collects the consumers that one source finds. */
class Found {
  readonly #tallies = new Map<ConsumerKind, PrefixTally>();
  readonly #whole: Consumer[] = [];

  constructor(readonly minAmount: number) {}

  /** The names of each kind must be added in ascending order. */
  add(kind: ConsumerKind, name: string, amount: number, count = 1): void {
    if (amount === 0) return;
    if (!this.#tallies.has(kind)) this.#tallies.set(kind, new PrefixTally(this.minAmount));
    this.#tallies.get(kind)?.add(name, amount, count);
  }

  /** Adds a consumer whose name has no hierarchy. */
  addWhole(kind: ConsumerKind, name: string, count: number, amount: number): void {
    if (amount >= this.minAmount) this.#whole.push({ kind, name, isPrefix: false, count, amount });
  }

  finish(): Consumer[] {
    const tallied = [...this.#tallies].flatMap(([kind, tally]) =>
      tally.finish().map(one => ({ ...one, kind })),
    );
    return [...tallied, ...this.#whole];
  }
}

/** `skip` returns the name at which the next step begins. */
function* eachRow<Row>(
  table: () => Table<Row>,
  visit: (name: string, row: Row) => void,
  skip = (next: string): string | undefined => next,
): Steps {
  for (let from: string | undefined = ""; from !== undefined; ) {
    let left = ROWS_A_STEP;
    let next: string | undefined;
    table().scan(from, null, (name, row) => {
      if (left-- === 0) next = name;
      else visit(name, row);
      return next === undefined;
    });
    from = next === undefined ? undefined : skip(next);
    yield;
  }
}

const rowsOf = <Row>(
  kind: ConsumerKind,
  table: (state: ReadonlyState) => Table<Row>,
  amount: (state: ReadonlyState, name: string, row: Row) => number = () => 1,
): Source =>
  function* (state, found) {
    yield* eachRow(
      () => table(state()),
      (name, row) => found.add(kind, name, amount(state(), name, row)),
    );
  };

type Charge = (state: ReadonlyState, record: KvRecord) => number;

/** Returns the lease that was created for this key, such as for its TTL. */
function ownLease({ leases }: ReadonlyState, { key, lease }: KvRecord): LeaseView | null {
  const found = lease === "" ? undefined : leases.get(lease);
  return found?.belongsTo === key ? found : null;
}

const bytesWithLease: Charge = (state, record) =>
  recordCharge(state, record) + leaseCharge(state, ownLease(state, record));

const records =
  (charge: Charge): Source =>
  (state, found) => {
    const stride = Math.max(1, Math.ceil(state().kv.size / MAX_KEYS));
    return eachRow(
      () => state().kv,
      (key, record) => {
        const kind = record.request === null ? "key" : "lock";
        found.add(kind, key, stride * charge(state(), record), stride);
      },
      next => state().kv.keyAt(state().kv.rank(next) + (stride - 1) * ROWS_A_STEP),
    );
  };

/** Tenants without items are consumers of their own, because no worker or purge removes them. */
const queues: Source = function* (state, found) {
  const [rated, configured] = [new Map<number, number>(), new Map<number, number>()];
  yield* eachRow(
    () => state().workQueues.tenants.records,
    (_, tenant) => {
      const sums = tenant.exception === null && tenant.pause === null ? rated : configured;
      const charge = idleTenantCharge(state(), tenant);
      if (charge > 0) sums.set(tenant.queue, (sums.get(tenant.queue) ?? 0) + charge);
    },
  );
  yield* eachRow(
    () => state().workQueues.records,
    (name, { number }) => {
      const { bytes = 0, dedupeBytes = 0 } = state().workQueues.get(name) ?? {};
      const [ratedBytes = 0, configuredBytes = 0] = [rated.get(number), configured.get(number)];
      found.add("queue", name, Math.max(0, bytes - dedupeBytes - ratedBytes - configuredBytes));
      found.add("dedupe-keys", name, dedupeBytes);
      found.add("rated-tenants", name, ratedBytes);
      found.add("configured-tenants", name, configuredBytes);
    },
  );
};

const sequenceKeys = rowsOf(
  "sequence-keys",
  ({ sequences }) => sequences.records,
  (state, name) => state.sequenceKeys.bytesOf(name),
);

const sequences = rowsOf(
  "sequence",
  ({ sequences }) => sequences.records,
  ({ sequences }, name) => sequences.sizeOf(name),
);

const definedJobs = rowsOf("job", ({ jobs }) => jobs.defined, jobCharge);

const otherJobs = rowsOf(
  "job",
  ({ slots }) => slots.jobs,
  (state, name) => (state.jobs.get(name) === undefined ? jobCharge(state, name) : 0),
);

/** Sums up the rows of each owner. The small owners and rows without an owner get the name "". */
const byOwner = <Row>(
  kind: ConsumerKind,
  table: (state: ReadonlyState) => Table<Row>,
  ownerOf: (state: ReadonlyState, row: Row) => string,
  amountOf: (state: ReadonlyState, row: Row) => number = () => 1,
): Source =>
  function* (state, found) {
    const owners = new Map<string, { count: number; amount: number }>();
    const visit = (_: string, row: Row): void => {
      const added = amountOf(state(), row);
      if (added === 0) return;
      const given = ownerOf(state(), row);
      const owner = owners.has(given) || owners.size < MAX_OWNERS ? given : "";
      const { count = 0, amount = 0 } = owners.get(owner) ?? {};
      owners.set(owner, { count: count + 1, amount: amount + added });
    };
    yield* eachRow(() => table(state()), visit);
    const others = { count: 0, amount: 0 };
    for (const [owner, { count, amount }] of owners) {
      if (owner !== "" && amount >= found.minAmount) found.addWhole(kind, owner, count, amount);
      else Object.assign(others, { count: others.count + count, amount: others.amount + amount });
    }
    found.addWhole(kind, "", others.count, others.amount);
  };

/** A lease that belongs to a key is counted with that key, because its user knows only the key. */
const leasesBy = (amountOf: (state: ReadonlyState, lease: LeaseView) => number): Source =>
  byOwner(
    "lease",
    ({ leases }) => leases,
    (_, { owner }) => owner,
    (state, lease) => (state.kv.has(lease.belongsTo) ? 0 : amountOf(state, lease)),
  );

const responses: Source = function* (state, found) {
  const { dedup } = state();
  found.addWhole("response", "", dedup.clients + dedup.keys, responsesCharge(state()));
  yield;
};

const waitGraph: Source = (state, found) =>
  eachRow<number>(
    () => ({
      scan: (from, to, visit) =>
        state().lockQueues.scan(from, to, one => visit(one.name, one.queuedBefore(one.size))),
    }),
    (name, requests) => found.add("waiters", name, requests, requests),
  );

const declarations: Source = (state, found) => {
  const { lock, queue } = state().expectations;
  const kind = lock.size >= queue.size ? "lock" : "queue";
  return rowsOf("declaration", ({ expectations }) => expectations[kind])(state, found);
};

const SOURCES: { readonly [Name in BudgetName]: readonly Source[] } = {
  state: [
    records(bytesWithLease),
    queues,
    sequenceKeys,
    sequences,
    definedJobs,
    otherJobs,
    leasesBy(leaseCharge),
    responses,
  ],
  reserve: [
    records((state, record) => (record.request === null ? 0 : bytesWithLease(state, record))),
    leasesBy(leaseCharge),
    responses,
  ],
  queues: [queues],
  "sequence-keys": [sequenceKeys],
  jobs: [definedJobs, otherJobs],
  // The responses are not stored by any name that an operator could recognize.
  responses: [],
  "wait-graph": [waitGraph],
  "partition-sets": [rowsOf("partitions", ({ partitions }) => partitions.sets)],
  partitions: [
    rowsOf(
      "partitions",
      ({ partitions }) => partitions.sets,
      (_state, _name, { count }) => count,
    ),
  ],
  leases: [records((state, record) => Number(ownLease(state, record) !== null)), leasesBy(() => 1)],
  "job-definitions": [rowsOf("job", ({ jobs }) => jobs.defined)],
  users: [rowsOf("user", ({ access }) => access.users)],
  roles: [rowsOf("role", ({ access }) => access.roles)],
  tokens: [
    byOwner(
      "token",
      ({ access }) => access.tokens,
      ({ access }, { user }) => access.user(user)?.name ?? "",
    ),
  ],
  mutes: [
    byOwner(
      "mute",
      ({ mutes }) => mutes,
      (_, { by }) => by,
    ),
  ],
  declarations: [declarations],
};

export const nearlyFullBudgets = (state: ReadonlyState): [BudgetName, Budget][] =>
  (Object.entries(budgetsOf(state)) as [BudgetName, Budget][]).filter(
    ([, { used, limit }]) => used > 0 && used >= NEARLY_FULL * limit,
  );

export function* findConsumers(state: State): Steps<Consumers> {
  const all = new Map<BudgetName, readonly Consumer[]>();
  for (const [name, { used }] of nearlyFullBudgets(state())) {
    const consumers: Consumer[] = [];
    for (const source of SOURCES[name]) {
      const found = new Found(used * NOTABLE);
      yield* source(state, found);
      consumers.push(...found.finish());
    }
    consumers.sort((a, b) => b.amount - a.amount);
    all.set(name, consumers);
  }
  return all;
}
