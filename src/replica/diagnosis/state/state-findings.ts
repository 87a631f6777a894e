/** Findings about the budgets that all programs share. */
import type { Budget, BudgetName, ObservedState } from "../../../state/index.js";
import {
  type Finding,
  type FindingCode,
  type Moment,
  type Sees,
  stated,
} from "../findings/finding.js";
import {
  consumerAdvice,
  consumerText,
  FEWER_RESPONSES,
  FORGET_JOBS,
  isNamed,
} from "./consumer-texts.js";
import { type Consumer, type Consumers, nearlyFullBudgets } from "./consumers.js";

const FULL_PERCENT = 99;
const MAX_NAMED = 3;
const LARGER_HEAP =
  "To raise the limit, increase the heap of every node with NODE_OPTIONS=--max-old-space-size.";

interface Described {
  readonly code: FindingCode;
  /** The sentence that says how full the budget is. */
  readonly uses: (percent: number, budget: Budget) => string;
  /** What stops at the limit. */
  readonly stops: string;
  /** The advice if no consumer is known. */
  readonly advice: string;
  /** Whether the limit follows from the heap. */
  readonly isBytes?: true;
  /** Whether the limit stops the programs' regular work, which makes it critical. */
  readonly stopsWork?: true;
}

const counted = (code: FindingCode, things: string, advice: string): Described => ({
  code,
  uses: (_, { used, limit }) => `The cluster has ${used} of at most ${limit} ${things}.`,
  stops: `new ${things} fail with STATE_FULL`,
  advice,
});

const FORGET_SETS =
  "Remove sets that are no longer needed with holdfast partitions forget, which also takes --prefix.";

const BUDGETS: { readonly [Name in BudgetName]: Described } = {
  state: {
    code: "state-full",
    uses: percent => `The state uses ${percent} % of its size limit.`,
    stops: "new keys and queue items fail with STATE_FULL",
    advice: "Delete keys, queue items or jobs that are no longer needed.",
    isBytes: true,
    stopsWork: true,
  },
  reserve: {
    code: "state-full",
    uses: percent => `The reserve is ${Math.min(100, percent)} % full.`,
    stops: "new locks, leases, runs and claims fail too",
    advice: "Release locks, or revoke leases with holdfast lease revoke.",
    isBytes: true,
    stopsWork: true,
  },
  queues: {
    code: "queue-share-full",
    uses: percent => `The work queues use ${percent} % of their share of the state.`,
    stops: "pushes fail with QUEUE_FULL, and nearly empty queues get only a little more room",
    advice: "Process or delete items.",
    isBytes: true,
    stopsWork: true,
  },
  "sequence-keys": {
    code: "state-full",
    uses: percent => `The keys of sequences use ${percent} % of their share of the state.`,
    stops: "new keys fail with STATE_FULL, and sequences with few keys get only a little more room",
    advice: "Delete the keys of a sequence with holdfast sequence drop-keys.",
    isBytes: true,
    stopsWork: true,
  },
  jobs: {
    code: "jobs-full",
    uses: percent => `Jobs use ${percent} % of their share of the state.`,
    stops: "new jobs fail with STATE_FULL",
    advice: FORGET_JOBS,
    isBytes: true,
  },
  "job-definitions": counted("jobs-full", "job definitions", FORGET_JOBS),
  responses: {
    code: "responses-full",
    uses: percent =>
      `The responses that are stored for retries use ${Math.min(100, percent)} % of their space.`,
    stops: "writes from new clients or with an Idempotency-Key fail, and then their locks too",
    advice: FEWER_RESPONSES,
    isBytes: true,
    stopsWork: true,
  },
  "wait-graph": {
    code: "wait-graph-full",
    uses: (_, { used, limit }) =>
      `The wait-for graph has ${used} of at most ${limit} lock requests.`,
    stops: "a client that holds or requests several locks cannot wait, and fails with STATE_FULL",
    advice: "Find the holder that the requests wait for with holdfast locks, and break its lock.",
    stopsWork: true,
  },
  "partition-sets": counted("partitions-full", "partition sets", FORGET_SETS),
  partitions: counted("partitions-full", "partitions", FORGET_SETS),
  leases: {
    ...counted("table-full", "leases", "Revoke unused leases with holdfast lease revoke."),
    stopsWork: true,
  },
  users: counted("table-full", "users", "Remove unused users with holdfast user remove."),
  roles: counted("table-full", "roles", "Remove unused roles with holdfast role remove."),
  tokens: counted("table-full", "tokens", "Revoke unused tokens with holdfast token revoke."),
  mutes: counted(
    "table-full",
    "mutes",
    "List the mutes with holdfast unmute --list, and remove some.",
  ),
  declarations: counted(
    "table-full",
    "declarations",
    "List the declarations with holdfast expect --list, and remove some with --clear.",
  ),
};

const CODES: ReadonlySet<FindingCode> = new Set(Object.values(BUDGETS).map(({ code }) => code));
export const isAboutBudget = ({ code }: Finding): boolean => CODES.has(code);

const percentOf = ({ used, limit }: Budget): number => Math.floor((100 * used) / limit);

export interface BudgetSources {
  readonly moment: Moment;
  readonly clusterId: string;
  readonly state: ObservedState;
  /** The consumers as of the last survey. */
  readonly consumers: Consumers | undefined;
}

/**
 * Returns one finding for each code, because mutes and notifications identify a finding by its
 * code. Names only the consumers that `sees` accepts.
 */
export function stateFindings(sources: BudgetSources, sees: Sees = () => false): Finding[] {
  const reports = nearlyFullBudgets(sources.state).map(([name, budget]) =>
    reportOf(sources, sees, name, budget),
  );
  return [...new Set(reports.map(({ code }) => code))].map(code => {
    const same = reports.filter(one => one.code === code);
    const [summary = "", ...details] = same.flatMap(({ sentences }) => sentences);
    const advice = new Set(same.flatMap(one => one.advice));
    if (same.some(({ isBytes }) => isBytes)) advice.add(LARGER_HEAP);
    return {
      code,
      kind: "cluster",
      name: sources.clusterId,
      severity: same.some(({ isCritical }) => isCritical) ? "critical" : "warning",
      ...stated(summary, details.join(" ")),
      waitingCount: 0,
      advice: [...advice].join(" "),
    };
  });
}

function reportOf(
  { moment, state, consumers }: BudgetSources,
  sees: Sees,
  name: BudgetName,
  budget: Budget,
) {
  const { code, uses, stops, advice, isBytes, stopsWork } = BUDGETS[name];
  const percent = percentOf(budget);
  const all = consumers?.get(name) ?? [];
  const shown = all.slice(0, MAX_NAMED).map(one => (isNamed(one, sees) ? one : unnamed(one)));
  // The consumers of the reserve, or of the queues' share with their surcharges, may exceed it.
  const total = Math.max(budget.used, sum(all));
  const parts = shown.map(
    one => `${consumerText(moment, one)} (${Math.round((100 * one.amount) / total)} %)`,
  );
  const [largest] = shown;
  const sentences = [
    uses(percent, budget),
    ...(parts.length === 0 ? [] : [largestText(parts)]),
    `At the limit, ${stops}.`,
    ...(name === "state" ? [RESERVE] : []),
  ];
  const isHidden = largest !== undefined && largest.name !== all[0]?.name;
  const specific = largest && consumerAdvice(state, moment, largest);
  return {
    code,
    sentences,
    advice: [specific ?? advice, ...(isHidden ? [ASK_ADMINISTRATOR] : [])],
    isBytes,
    isCritical: stopsWork === true && percent >= FULL_PERCENT,
  };
}

const largestText = (parts: readonly string[]): string =>
  parts.length === 1
    ? `The largest consumer is ${parts[0]}.`
    : `The largest consumers are ${parts.slice(0, -1).join(", ")} and ${parts.at(-1)}.`;

const RESERVE = "Locks, leases, jobs and logins then use a reserve.";
const ASK_ADMINISTRATOR = "An administrator sees all names in holdfast why.";

const unnamed = (one: Consumer): Consumer => ({ ...one, name: "" });
const sum = (all: readonly Consumer[]): number => all.reduce((to, { amount }) => to + amount, 0);
