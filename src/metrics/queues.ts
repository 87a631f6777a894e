/** The work queues' metrics, in Prometheus' text format. Every node has them all. */
import type { ResultOf } from "holdfast-protocol";
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import { labelValue } from "./histogram.js";

const ITEMS = "holdfast_queue_items";
const WAITING = "holdfast_queue_waiting_seconds";
const STATES = ["ready", "blocked", "delayed", "claimed", "dead"] as const;

/**
 * A name that is no UTF-8 is spelled as in a URL, with a label more, since another queue may have
 * this spelling as its name.
 */
function labelOf(name: string, codec: FieldCodec): string {
  const text = codec.textOf(name);
  if (text !== null) return `queue="${labelValue(text)}"`;
  return `queue="${encodeBytes(name)}",encoded="true"`;
}

export function queueMetrics(
  queues: readonly ResultOf<"queue.inspect">[],
  codec: FieldCodec,
): string {
  const items = [`# HELP ${ITEMS} Items of work queues by state.`, `# TYPE ${ITEMS} gauge`];
  const waiting = [
    `# HELP ${WAITING} For how long the next item has waited for a free worker.`,
    `# TYPE ${WAITING} gauge`,
  ];
  for (const queue of queues) {
    const label = labelOf(queue.name, codec);
    for (const state of STATES) items.push(`${ITEMS}{${label},state="${state}"} ${queue[state]}`);
    waiting.push(`${WAITING}{${label}} ${(queue.waitingMs ?? 0) / 1_000}`);
  }
  return `${[...items, ...waiting].join("\n")}\n`;
}
