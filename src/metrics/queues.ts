/** Metrics of work queues. Every node reports all queues. */
import type { ResultOf } from "holdfast-protocol";
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { type Family, gauge, nameLabels } from "./family.js";

const STATES = ["ready", "blocked", "delayed", "claimed", "dead"] as const;

export function queueMetrics(
  queues: readonly ResultOf<"queue.inspect">[],
  codec: FieldCodec,
): Family[] {
  const labelled = queues.map(queue => ({ queue, labels: nameLabels("queue", queue.name, codec) }));
  return [
    gauge(
      "holdfast_queue_items",
      "Items of work queues by state.",
      labelled.flatMap(({ queue, labels }) =>
        STATES.map(state => ({ labels: { ...labels, state }, value: queue[state] })),
      ),
    ),
    gauge(
      "holdfast_queue_waiting_seconds",
      "How long the next item has been waiting for a worker.",
      labelled.map(({ queue, labels }) => ({ labels, value: (queue.waitingMs ?? 0) / 1_000 })),
    ),
  ];
}
