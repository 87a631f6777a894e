/** Turns the events of the clients into figures, and the figures into a table. */
import type { Selection } from "./cases.js";
import type { Task, TaskEvent } from "./task.js";

export const TTLS_S = [3, 5, 10, 15] as const;
export const MEASURED_KINDS = ["write", "lock", "wait", "watch"] as const;
/** A client that has succeeded this recently counts as working. */
const WORKING_WITHIN_MS = 2_000;

/** A task with the times of its events. */
export type Timeline = Pick<Task, "kind" | "ttlMs" | "pauseMs"> &
  Readonly<Record<TaskEvent, number[]>>;

export interface Stall {
  readonly ms: number;
  /** True if a client was still stalled at the end, which makes `ms` a lower bound. */
  readonly isOpen: boolean;
}

export interface ClientFigures extends Readonly<Record<(typeof MEASURED_KINDS)[number], Stall>> {
  readonly client: string;
  readonly holdersPerTtl: number;
  /** The number of lost locks for each of `TTLS_S`. */
  readonly lost: readonly number[];
  /** The connections that were open before the fault, and how many of them were closed since. */
  readonly connections: number;
  readonly closed: number;
  /** The connection attempts since the fault. */
  readonly dials: number;
}

export interface TrialFigures extends Selection {
  /** The stall of a writer on a healthy node. */
  readonly cluster: Stall;
  readonly terms: number;
  /** The most that any program waited for a CPU within about a second. */
  readonly noiseMs: number;
  /** True if the leader changed or a lock was lost before the fault, which voids the trial. */
  readonly isDisturbed: boolean;
  readonly clients: readonly ClientFigures[];
}

function stallOf({ kind, ok, pauseMs }: Timeline, fromMs: number, toMs: number): Stall {
  if (kind === "wait") return { ms: (ok[0] ?? toMs) - fromMs, isOpen: ok.length === 0 };
  let [ms, dueMs] = [0, fromMs];
  for (const atMs of ok.filter(atMs => atMs > fromMs)) {
    ms = Math.max(ms, atMs - dueMs);
    dueMs = atMs + pauseMs;
  }
  return { ms: Math.max(ms, toMs - dueMs), isOpen: toMs - dueMs > WORKING_WITHIN_MS };
}

/** Returns the longest time that any of the tasks went without a success, apart from its pause. */
export function longestStall(tasks: readonly Timeline[], fromMs: number, toMs: number): Stall {
  const stalls = tasks.map(task => stallOf(task, fromMs, toMs));
  return {
    ms: Math.round(Math.max(...stalls.map(({ ms }) => ms))),
    isOpen: stalls.some(({ isOpen }) => isOpen),
  };
}

const row = (cells: readonly (string | number)[]): string => `| ${cells.join(" | ")} |`;
export const seconds = ({ ms, isOpen }: Stall): string =>
  `${isOpen ? ">" : ""}${(ms / 1_000).toFixed(1)} s`;

const COLUMNS = [
  ...["Case", "Route", "System", "Client", "Cluster", "Write", "Free lock", "Waiter", "Watch"],
  ...[`Lost at TTL ${TTLS_S.join("/")} s`, "Connections closed", "Dials", "Terms", "Noise"],
];
export const TABLE_HEAD = `${row(COLUMNS)}\n|${"---|".repeat(COLUMNS.length)}`;

export const rowsOf = (trial: TrialFigures): string[] =>
  trial.clients.map(one =>
    row([
      ...[trial.name, trial.route, trial.system, one.client, seconds(trial.cluster)],
      ...MEASURED_KINDS.map(kind => seconds(one[kind])),
      `${one.lost.join("/")} of ${one.holdersPerTtl}`,
      `${one.closed} of ${one.connections}`,
      ...[one.dials, trial.terms, `${trial.noiseMs} ms${trial.isDisturbed ? ", void" : ""}`],
    ]),
  );
