/** The finding about a worker that fails items with which other workers succeed. */
import { formatDuration, plural } from "holdfast-protocol";
import type { WorkQueueView } from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { ownerText, shownText } from "../findings/words.js";

/** A shorter series may end with the worker's next item, or with a deployment. */
const MIN_FAILURES = 10;
const MIN_SERIES_MS = 60_000;
/** Workers make attempts all day, so a series must be this unlikely before it is reported. */
const MAX_CHANCE = 1e-7;

export function failingWorker(moment: Moment, { name, counts }: WorkQueueView): Finding[] {
  const workers = moment.workersOf?.(name) ?? [];
  const failureRate = failureRateOf(workers.filter(({ fault }) => fault === undefined));
  const failing = workers.filter(
    ({ fault }) =>
      fault !== undefined &&
      fault.failures >= MIN_FAILURES &&
      fault.sinceMs >= MIN_SERIES_MS &&
      // A low share has already passed its own test against chance.
      (fault.peers !== undefined || failureRate ** fault.failures < MAX_CHANCE),
  );
  const [first] = failing;
  if (first?.fault === undefined) return [];
  const { owner, done, lastError, fault } = first;
  const { failures, evidence, peers } = fault;
  const who =
    owner === "" ? `The worker with lease ${fault.lease}` : ownerText(moment.bytes, owner, "");
  const error =
    lastError === undefined ? "" : ` Its last error: ${shownText(moment.bytes, lastError)}.`;
  const more = failing.length - 1;
  const others =
    more === 0 ? "" : ` ${plural(more, "more worker")} ${more === 1 ? "is" : "are"} failing too.`;
  const summary =
    peers === undefined
      ? `${who} has failed ${plural(failures, "attempt")} in a row for ${formatDuration(fault.sinceMs)}.`
      : `${who} has failed ${failures} of ${failures + done} attempts in the last 15 minutes.`;
  const comparison =
    peers === undefined
      ? `Other workers have succeeded ${evidence > 0 ? `with ${evidence} of those items` : "with other items, so check whether the items are at fault"}.`
      : `Other workers have failed ${peers.failed} of ${peers.failed + peers.done}.`;
  const finding: Finding = {
    kind: "queue",
    name,
    code: "worker-failing",
    severity: "warning",
    ...stated(summary, `${comparison}${error}${others}`),
    sinceMs: fault.sinceMs,
    waitingCount: counts.ready + counts.blocked,
    affectedCount: failing.length,
    advice:
      "Stop or repair that worker, because each failure costs an item one of its attempts. If it rejects these items on purpose, keep it running, and let it give them back with the outcome return and a delay.",
    ...command(moment, "queue", "inspect", name),
  };
  return [finding];
}

function failureRateOf(workers: readonly { done: number; failed: number }[]): number {
  const failures = workers.reduce((sum, { failed }) => sum + failed, 0);
  const successes = workers.reduce((sum, { done }) => sum + done, 0);
  return failures / Math.max(1, failures + successes);
}
