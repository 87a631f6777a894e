/** Metrics of work queues. Every node reports all queues. */
import type { FieldCodec } from "../api/calls/byte-strings.js";
import type { MeasuredQueue, QueueAttempts } from "../replica/coordinator/index.js";
import { counter, type Family, gauge, nameLabels } from "./family.js";

const STATES = ["ready", "blocked", "delayed", "claimed", "dead"] as const;
const OUTCOMES = ["done", "failed", "dead"] as const;

export function queueMetrics(queues: readonly MeasuredQueue[], codec: FieldCodec): Family[] {
  const labelled = queues.map(queue => ({ queue, labels: nameLabels("queue", queue.name, codec) }));
  const levels = labelled.flatMap(({ queue: { priorities }, labels }) =>
    priorities === undefined
      ? []
      : Object.entries(priorities).map(([priority, level]) => ({
          level,
          labels: { ...labels, priority },
        })),
  );
  return [
    gauge(
      "holdfast_queue_items",
      "Items of work queues by state.",
      labelled.flatMap(({ queue, labels }) =>
        STATES.map(state => ({ labels: { ...labels, state }, value: queue[state] })),
      ),
    ),
    gauge(
      "holdfast_queue_claimable_items",
      "Ready items that the limits of the queue and its tenants allow to be claimed now.",
      labelled.map(({ queue, labels }) => ({ labels, value: queue.claimable ?? 0 })),
    ),
    gauge(
      "holdfast_queue_waiting_seconds",
      "The longest current wait of a ready or blocked item. Low items count only while none is completed.",
      labelled.map(({ queue, labels }) => ({ labels, value: (queue.waitingMs ?? 0) / 1_000 })),
    ),
    gauge(
      "holdfast_queue_blocked_groups",
      "Groups that a dead item blocks.",
      labelled.map(({ queue, labels }) => ({ labels, value: queue.blockedGroups ?? 0 })),
    ),
    gauge(
      "holdfast_queue_wait_accepted",
      "1 if the queue's waiting items are muted, or if its normal waiting time is declared.",
      labelled.map(({ queue, labels }) => ({
        labels,
        value: Number(queue.isWaitAccepted === true),
      })),
    ),
    gauge(
      "holdfast_queue_priority_items",
      "Items of work queues with priorities, by priority and state.",
      levels.flatMap(({ level, labels }) =>
        STATES.map(state => ({ labels: { ...labels, state }, value: level[state] })),
      ),
    ),
    gauge(
      "holdfast_queue_priority_waiting_seconds",
      "The longest current wait of a ready or blocked item, by priority. Tenants that their limits hold back are left out.",
      levels.map(({ level, labels }) => ({ labels, value: (level.waitingMs ?? 0) / 1_000 })),
    ),
    counter(
      "holdfast_queue_expired_items_total",
      "Dead items that were deleted after the queue's keepDeadMs.",
      // The series starts at 0, so that `increase` sees the first expiry.
      labelled
        .filter(({ queue }) => (queue.expired ?? queue.settings.keepDeadMs) !== undefined)
        .map(({ queue, labels }) => ({ labels, value: queue.expired ?? 0 })),
    ),
  ];
}

export function attemptMetric(queues: readonly QueueAttempts[], codec: FieldCodec): Family {
  return counter(
    "holdfast_queue_attempts_total",
    "Attempts to process an item that ended while this node was the leader, by outcome.",
    queues.flatMap(queue => {
      const labels = nameLabels("queue", queue.name, codec);
      return OUTCOMES.map(outcome => ({ labels: { ...labels, outcome }, value: queue[outcome] }));
    }),
  );
}
