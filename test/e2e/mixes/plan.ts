/** Generates a mix from a seed: its clients, tasks, value sizes, delays and disturbances. */
import { randomStream, type SeededRandom } from "../../../src/base/random.js";

const OTHER_LANGUAGES = ["python", "go", "java", "etcd"] as const;
export const LANGUAGES = ["typescript", ...OTHER_LANGUAGES] as const;
export type Language = (typeof LANGUAGES)[number];

const NATIVE: readonly Language[] = ["typescript", "python", "go", "java"];

interface Program {
  /** The workers that implement the program. */
  readonly languages: readonly Language[];
  /** The event that a handler in any worker must report before a step counts as finished. */
  readonly awaits?: (id: number, key: number) => string;
  /** Whether a step takes long anyway, so that more steps would only make a run longer. */
  readonly isTimed?: boolean;
}

const item = (id: number) => `item/${id}`;

type Programs = Readonly<Record<string, Program>>;

/** The programs that release 0.9.0 can run. */
const BASIC: Programs = {
  lock: { languages: LANGUAGES },
  nested: { languages: NATIVE },
  impatient: { languages: ["typescript"] },
  readers: { languages: ["typescript"] },
  semaphore: { languages: NATIVE },
  election: { languages: LANGUAGES },
  queue: { languages: NATIVE, awaits: item },
  pipeline: { languages: ["typescript"], awaits: item },
  tenants: { languages: ["typescript"], awaits: item },
  job: { languages: ["typescript"], awaits: () => "run", isTimed: true },
  partitions: { languages: ["typescript"], awaits: (_, key) => `partition/${key}`, isTimed: true },
  watch: { languages: ["typescript", "python", "go", "etcd"] },
  barrier: { languages: ["typescript"] },
  txn: { languages: ["typescript", "etcd"] },
  listing: { languages: ["typescript"] },
};

const NEWER: Programs = {
  debounce: { languages: ["typescript", "python"], awaits: item },
  reminders: { languages: ["typescript", "python"], awaits: item },
  priorities: { languages: ["typescript", "python"], awaits: item },
  directory: { languages: ["typescript"], isTimed: true },
};

export const PROGRAMS: Programs = { ...BASIC, ...NEWER };

export const DISTURBANCES = ["reconnect", "restart", "crash", "leader-kill"] as const;

/** The number of locks, groups, tenants or partitions among which a step chooses. */
export const KEYS = 3;
/** A write becomes expensive for the node at 16 KiB, and large for the clients at 64 KiB. */
export const SIZES = [10, 1_000, 20_000, 20_000, 80_000, 500_000];
/** The longest distance is rare, because it makes a seed slow. */
const ROUND_TRIPS_MS = [0, 0, 2, 40, 40, 40, 150];
/** Limits a program's steps in a round, so that large values do not make a seed slow. */
const BYTES_PER_ROUND = 2_000_000;
/** A newer program writes up to two values in a step, so the largest size would slow CI down. */
const MAX_NEWER_BYTES = 80_000;

export interface Task {
  readonly program: string;
  readonly client: number;
  /** The number of steps in each round. */
  readonly steps: number;
  readonly maxBytes: number;
}

export interface Disturbance {
  readonly kind: (typeof DISTURBANCES)[number];
  /** The client that is restarted or crashes. */
  readonly client: number;
  /** The disturbance begins when this percentage of the round's steps has finished. */
  readonly atPercent: number;
}

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  /** The upper bound for the random delay on each link between two nodes. */
  readonly jitterMs: number;
  /** The round trip between two sites, in addition to the random delay. */
  readonly roundTripMs: number;
  /** The number of nodes that have a site of their own. The other nodes share one. */
  readonly distantNodes: number;
  readonly clients: readonly Language[];
  readonly tasks: readonly Task[];
  readonly rounds: readonly (readonly Disturbance[])[];
}

export const pick = <T>(random: SeededRandom, list: readonly T[]): T =>
  list[random.below(list.length)] as T;

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

function tasksOf(random: SeededRandom, clients: readonly Language[], programs: Programs): Task[] {
  const percent = pick(random, [30, 50, 70]);
  return Object.entries(programs).flatMap(([program, { languages, isTimed }]) => {
    if (!random.chance(percent, 100)) return [];
    const able = clients.flatMap((language, at) => (languages.includes(language) ? [at] : []));
    const maxBytes = pick(random, SIZES);
    const count = pick(random, [2, 6, 12]);
    const affordable = Math.ceil(BYTES_PER_ROUND / (count * maxBytes));
    const steps = isTimed ? 1 : Math.min(affordable, count > 6 ? 1 : 2);
    return times(count, () => ({ program, client: pick(random, able), steps, maxBytes }));
  });
}

export function planOf(seed: number, onlyBasic = false): Plan {
  const random = randomStream(seed, "plan");
  const nodes = pick(random, [1, 3, 3]);
  const jitterMs = nodes === 1 ? 0 : pick(random, [0, 10, 50]);
  const clients: Language[] = [
    ...times(1 + random.below(2), () => "typescript" as const),
    // Any four consecutive seeds cover all languages.
    ...OTHER_LANGUAGES.filter((_, at) => at === seed % 4 || random.chance(1, 8)),
  ];
  let tasks: Task[] = [];
  const programsOf = (client: number) =>
    new Set(tasks.filter(task => task.client === client).map(task => task.program));
  while (clients.some((_, at) => programsOf(at).size < 2)) tasks = tasksOf(random, clients, BASIC);
  const disturbance = (): Disturbance => ({
    kind: pick(random, [...DISTURBANCES, "restart"] as const),
    client: random.below(clients.length),
    atPercent: 1 + random.below(60),
  });
  // A disturbance can resolve a deadlock, and can leave a lock behind. The last round has none, and
  // therefore reveals both.
  const rounds = [...times(2, () => times(1 + random.below(3), disturbance)), []];
  // These tasks are generated last, so that the rest of the plan is the same without them.
  for (const task of onlyBasic ? [] : tasksOf(random, clients, NEWER))
    tasks.push({ ...task, maxBytes: Math.min(task.maxBytes, MAX_NEWER_BYTES) });
  const sites = randomStream(seed, "sites");
  const roundTripMs = nodes === 1 ? 0 : pick(sites, ROUND_TRIPS_MS);
  const distantNodes = pick(sites, [1, nodes]);
  return { seed, nodes, jitterMs, roundTripMs, distantNodes, clients, tasks, rounds };
}

export function describePlan(plan: Plan): string {
  const { nodes, jitterMs, roundTripMs, distantNodes, clients, tasks } = plan;
  const network = `${distantNodes} of them ${roundTripMs} ms away; jitter: ${jitterMs} ms`;
  const programs = Object.keys(PROGRAMS).flatMap(name => {
    const own = tasks.filter(task => task.program === name);
    return own[0] === undefined ? [] : [`${own.length} ${name} (${own[0].maxBytes} B)`];
  });
  return `nodes: ${nodes}, ${network}; ${clients.join(", ")}; ${programs.join(", ")}`;
}
