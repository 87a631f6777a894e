/** Findings about the size of the replicated state. */
import type { StateMachine } from "../../state/index.js";
import type { Finding } from "./finding.js";

/** Run history gives way at three quarters, so a fuller state holds data that must be kept. */
const NEARLY_FULL_PERCENT = 90;
const FULL_PERCENT = 99;
const LARGER_HEAP = "increase the heap of every node with NODE_OPTIONS=--max-old-space-size";

const percentOf = (bytes: number, maxBytes: number): number => Math.floor((100 * bytes) / maxBytes);

export function stateFindings(clusterId: string, machine: StateMachine): Finding[] {
  const counters = machine.counters();
  const { stateBytes, maxStateBytes, jobReservedBytes, maxJobReservedBytes } = counters;
  const state = percentOf(stateBytes, maxStateBytes);
  const jobs = percentOf(jobReservedBytes, maxJobReservedBytes);
  const keys = percentOf(counters.sequenceKeyBytes, counters.maxSequenceKeyBytes);
  const subject = { kind: "cluster", name: clusterId, waitingCount: 0 } as const;
  const found: Finding[] = [];
  if (state >= NEARLY_FULL_PERCENT)
    found.push({
      ...subject,
      code: "state-full",
      severity: state >= FULL_PERCENT ? "critical" : "warning",
      cause: `The state uses ${state} % of its size limit. At the limit, new locks and writes fail with STATE_FULL.`,
      advice: `Delete keys, queue items or jobs that are no longer needed, or ${LARGER_HEAP}.`,
    });
  else if (keys >= NEARLY_FULL_PERCENT)
    found.push({
      ...subject,
      code: "state-full",
      severity: keys >= FULL_PERCENT ? "critical" : "warning",
      cause: `The keys of sequences use ${keys} % of their share of the state. At the limit, new keys fail with STATE_FULL.`,
      advice: `Request numbers with a shorter keepMs, or ${LARGER_HEAP}.`,
    });
  if (jobs >= NEARLY_FULL_PERCENT)
    found.push({
      ...subject,
      code: "jobs-full",
      severity: "warning",
      cause: `Jobs use ${jobs} % of their share of the state. At the limit, new jobs fail with STATE_FULL.`,
      advice: `Remove jobs that are no longer needed with holdfast job forget, or ${LARGER_HEAP}.`,
    });
  return found;
}
