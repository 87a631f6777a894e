/**
 * All workloads, and which of them run with a seed: what clients do in the simulated cluster. Each
 * is a loop that runs until no new work may begin, and compares responses with the truth. It may be
 * ended at any point by its process's crash.
 */
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import { attachedOutput } from "./attached-output.js";
import { chosenLeases } from "./chosen-leases.js";
import { deadlineHolders, deadlineWorkers, stoppedWorkers } from "./deadline-holders.js";
import { declarations, timedHolders } from "./declarations.js";
import type { SlowPart } from "./defaults.js";
import { directories } from "./directories.js";
import { editors } from "./editors.js";
import { elections, observers } from "./elections.js";
import { etcdLocks } from "./etcd-locks.js";
import { etcdRetries } from "./etcd-retries.js";
import { hauls, searches } from "./expensive-requests.js";
import { fillers } from "./fillers.js";
import { foreignReleases } from "./foreign-releases.js";
import { frequentRuns } from "./frequent-runs.js";
import { lockCycles } from "./holders.js";
import { invoices } from "./invoices.js";
import { jobOperators } from "./job-operators.js";
import { jobAdministrators, jobWorkers } from "./job-workers.js";
import { knownLeases } from "./known-leases.js";
import { lateEnabling, missedEnabling } from "./late-enabling.js";
import { latestValues } from "./latest/program.js";
import { multiLocks } from "./multi-locks.js";
import { namespaceBoundary } from "./namespace-boundary.js";
import { oneLease } from "./one-lease.js";
import { ownWrites } from "./own-writes.js";
import { partitionWorkers } from "./partition-workers.js";
import { lateRenewals } from "./paused-failover.js";
import { pausedHolders, suspendedHolders } from "./paused-holders.js";
import { permits } from "./permits.js";
import { pipelines } from "./pipelines.js";
import { poisonings } from "./poisonings.js";
import { privateJobs } from "./private-jobs.js";
import { privateLeases } from "./private-leases.js";
import { purgedItems } from "./purges/program.js";
import { queueKeys } from "./queue-tenants/keyed-program.js";
import { queueTenants } from "./queue-tenants/program.js";
import { rateLimitedWorkers } from "./rate-limited-workers.js";
import { readers } from "./readers.js";
import { appends, registers } from "./registers.js";
import { replacedTrees } from "./replaced-trees.js";
import { rotatedTokens } from "./rotated-tokens.js";
import type { Overrides } from "./script.js";
import type { ClientPlan } from "./shared-clients.js";
import { singleCallLocks } from "./single-call-locks.js";
import { slots } from "./slots.js";
import { tenants } from "./tenants.js";
import { users } from "./users.js";
import { drawsSizes } from "./value-sizes.js";
import { watches } from "./watchers.js";
import type { Workload } from "./work.js";
import { idleWorkers, workers } from "./workers.js";
import { bulks, crowds, elsewhere } from "./writers.js";
import { yieldAndBreak } from "./yield-and-break.js";

/** The name of a client, without its number, and what it does. */
type Part = readonly [name: string, workload: Workload];

const times = (count: number, ...part: Part): Part[] => new Array<Part>(count).fill(part);

/** Three of four run, drawn one by one. */
const MIX: readonly Part[] = [
  ...times(3, "locker", lockCycles),
  ...times(2, "register", registers),
  ...times(1, "appender", appends),
  ...times(2, "watcher", watches),
  ...times(2, "candidate", elections),
  ...times(1, "observer", observers),
  ...times(2, "plain", singleCallLocks),
  ...times(1, "bulk", bulks),
  ...times(1, "elsewhere", elsewhere),
  ...times(2, "crowd", crowds),
  ...times(3, "leaser", chosenLeases),
  ...times(3, "sleeper", pausedHolders),
  ...times(1, "stranger", foreignReleases),
];

/** In half of the seeds, half of these run in addition. */
const TURNS: readonly Part[] = [
  ...times(3, "reader", readers),
  ...times(3, "permit", permits),
  ...times(3, "pair", multiLocks),
  ...times(3, "ladder", yieldAndBreak),
  ...times(2, "slot", slots),
];

/** Each group runs as a whole, in one of `oneIn` seeds. */
const RARE = {
  /** Beside native requests for the same locks. */
  etcd: { oneIn: 4, parts: times(2, "etcd", etcdLocks) },
  etcdRetries: { oneIn: 6, parts: times(3, "retrier", etcdRetries) },
  workers: { oneIn: 8, parts: times(3, "worker", workers) },
  tenants: { oneIn: 10, parts: times(2, "tenant", tenants) },
  invoices: { oneIn: 16, parts: times(2, "invoice", invoices) },
  idleWorkers: { oneIn: 16, parts: times(2, "idle", idleWorkers) },
  paced: { oneIn: 16, parts: times(2, "paced", rateLimitedWorkers) },
  oneLease: { oneIn: 8, parts: times(2, "one", oneLease) },
  /** The other clients may do everything there. */
  users: { oneIn: 8, parts: times(2, "user", users) },
  lateEnabling: { oneIn: 16, parts: times(1, "enabler", lateEnabling) },
  rotatedTokens: { oneIn: 12, parts: times(1, "rotator", rotatedTokens) },
  directories: { oneIn: 8, parts: times(2, "tree", directories) },
  knownLeases: { oneIn: 16, parts: times(2, "known", knownLeases) },
  privateLeases: { oneIn: 16, parts: times(1, "borrower", privateLeases) },
  pipelines: { oneIn: 12, parts: times(2, "pipeline", pipelines) },
  poisonings: { oneIn: 16, parts: times(1, "poison", poisonings) },
  suspended: { oneIn: 8, parts: times(2, "suspended", suspendedHolders) },
  deadlines: {
    oneIn: 6,
    parts: [
      ...times(2, "deadline", deadlineHolders),
      ...times(1, "overrun", deadlineWorkers),
      ...times(1, "stopped", stoppedWorkers),
    ],
  },
  jobWorkers: {
    oneIn: 6,
    parts: [
      ...times(3, "job", jobWorkers),
      ...times(1, "jobAdmin", jobAdministrators),
      ...times(1, "jobOperator", jobOperators),
    ],
  },
  lateRenewals: { oneIn: 16, parts: times(2, "late", lateRenewals) },
  frequentRuns: { oneIn: 10, parts: times(1, "frequent", frequentRuns) },
  output: { oneIn: 10, parts: times(2, "output", attachedOutput) },
  privateJobs: { oneIn: 16, parts: times(1, "describer", privateJobs) },
  diagnosis: {
    oneIn: 12,
    parts: [...times(2, "declarer", declarations), ...times(2, "timed", timedHolders)],
  },
  fillers: { oneIn: 12, parts: times(2, "filler", fillers) },
  partitions: { oneIn: 8, parts: times(3, "shard", partitionWorkers) },
  queueTenants: { oneIn: 10, parts: times(3, "queue-tenants", queueTenants) },
  keyedQueue: { oneIn: 10, parts: times(3, "queue-keys", queueKeys) },
  latestValues: { oneIn: 12, parts: times(3, "latest-values", latestValues) },
  namespaceBoundary: { oneIn: 16, parts: times(1, "neighbour", namespaceBoundary) },
  replacedTrees: { oneIn: 16, parts: times(1, "replacer", replacedTrees) },
  purgedItems: { oneIn: 25, parts: times(2, "purged-items", purgedItems) },
} as const;
const RARE_KINDS = Object.keys(RARE) as readonly (keyof typeof RARE)[];

/** In slow runs these run in addition. */
const HEAVY: Readonly<Record<SlowPart, readonly Part[]>> = {
  computing: times(3, "searcher", searches),
  links: times(5, "hauler", hauls),
  disks: [],
  distance: [],
};

/** In runs that pad their values, these run in addition. */
const SIZED: readonly Part[] = [["editor", editors]];

/** These cause faults of their own, so they run only if they are named. */
const NAMED_ONLY: readonly Part[] = [
  ["own-writes", ownWrites],
  ["cutter", missedEnabling],
];

// Each kind is drawn from a random stream of its own, so that other draws are unchanged.

const runs = (seed: number, kind: keyof typeof RARE): boolean =>
  randomStream(seed, kind).below(RARE[kind].oneIn) === 0;

function turnsOf(seed: number, wanted: boolean | undefined): Part[] {
  const random = randomStream(seed, "turns");
  const join = random.below(2) === 0;
  return (wanted ?? join) ? TURNS.filter(() => random.below(2) === 0) : [];
}

/**
 * Whether the run has only frequent runs, in a small state. Other workloads would fill that state
 * before the history exceeds its budget.
 */
export const fillsHistory = (seed: number, { workloads, turns }: Overrides): boolean =>
  workloads === undefined && turns === undefined && randomStream(seed, "history").below(25) === 0;

const namesIn = ({ workloads }: Overrides): readonly string[] | undefined =>
  workloads?.flatMap(names => names.split("+"));

export const fillsState = (seed: number, overrides: Overrides): boolean =>
  namesIn(overrides)?.includes("filler") ?? runs(seed, "fillers");

/** With slow links, the workload `hauler` already writes as much as the links can carry. */
export const padsValues = (
  seed: number,
  slow: readonly SlowPart[],
  { sizes }: Overrides,
): boolean => sizes ?? (drawsSizes(seed) && !slow.includes("links"));

/** What the clients of a run do. `random` is the run's own stream. */
export function clientsOf(
  seed: number,
  random: SeededRandom,
  slow: readonly SlowPart[],
  overrides: Overrides,
): readonly ClientPlan[] {
  const { turns, clients } = overrides;
  const workloads = fillsHistory(seed, overrides) ? ["frequent", "frequent"] : overrides.workloads;
  const mix = MIX.filter(() => random.below(4) > 0);
  const drawnTurns = turnsOf(seed, turns);
  const rare = RARE_KINDS.filter(kind => runs(seed, kind));
  const drawn = [
    // The first clients are the most likely to find room in a tiny table of leases.
    ...(padsValues(seed, slow, overrides) ? SIZED : []),
    ...mix,
    ...drawnTurns,
    ...rare.flatMap(kind => RARE[kind].parts),
    ...slow.flatMap(part => HEAVY[part]),
  ];
  const named = workloads?.map(names => names.split("+").map(partNamed));
  return (named ?? drawn.map(part => [part]))
    .map((parts, at) => ({ name: `${parts[0]?.[0]}${at}`, workloads: parts.map(([, one]) => one) }))
    .filter((_, at) => clients?.includes(at) ?? true);
}

export const hasUsers = (seed: number, overrides: Overrides): boolean =>
  namesIn(overrides)?.some(name => ["user", "enabler", "cutter", "rotator"].includes(name)) ??
  (runs(seed, "users") || runs(seed, "lateEnabling") || runs(seed, "rotatedTokens"));

function partNamed(wanted: string): Part {
  const rare = Object.values(RARE).flatMap(({ parts }) => parts);
  const all = [...MIX, ...TURNS, ...rare, ...Object.values(HEAVY).flat(), ...SIZED, ...NAMED_ONLY];
  const part = all.find(([name]) => name === wanted);
  if (part === undefined) throw new Error(`no workload is called ${wanted}`);
  return part;
}
