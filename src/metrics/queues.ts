/** Metrics of work queues. Every node reports all queues. */
import type { ResultOf } from "holdfast-protocol";
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import { type Family, gauge, type Labels } from "./family.js";

const STATES = ["ready", "blocked", "delayed", "claimed", "dead"] as const;

/**
 * Returns the labels of a queue. A name that is not UTF-8 is URL-encoded. Such a queue also gets an
 * extra label, because the encoded name could equal the name of another queue.
 */
function labelsOf(name: string, codec: FieldCodec): Labels {
  const text = codec.textOf(name);
  return text === null ? { queue: encodeBytes(name), encoded: "true" } : { queue: text };
}

export function queueMetrics(
  queues: readonly ResultOf<"queue.inspect">[],
  codec: FieldCodec,
): Family[] {
  const labelled = queues.map(queue => ({ queue, labels: labelsOf(queue.name, codec) }));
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
