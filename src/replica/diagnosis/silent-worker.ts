/** A worker that has items of a queue and shows no sign of life. */
import { formatDuration } from "holdfast-protocol";
import type { LastKeepAlive } from "../leases/lease-clock.js";
import { command, type Finding, type Moment } from "./finding.js";
import { ownerText, plural } from "./words.js";

const SOON_MS = 30_000;

export function silentWorker(
  moment: Moment,
  {
    queue,
    items,
    owner,
    lastKeepAlive,
  }: { queue: string; items: number; owner: string; lastKeepAlive: LastKeepAlive },
): Finding {
  const { silentMs, remainingMs, isKnown } = lastKeepAlive;
  const who = owner === "" ? "A worker" : ownerText(moment.bytes, owner, "");
  const silence = `${isKnown ? "" : "at least "}${formatDuration(silentMs)}`;
  return {
    kind: "queue",
    name: queue,
    code: "holder-silent",
    severity: remainingMs > SOON_MS ? "warning" : "notice",
    cause:
      `${who} has ${plural(items, "item")} and is probably dead: no sign of life for ${silence}. ` +
      `Others get them when its lease ends, in ${formatDuration(remainingMs)}.`,
    sinceMs: silentMs,
    waitingCount: items,
    advice: "Wait, or have the items tried again by another worker.",
    ...command(moment, "queue", "items", queue),
  };
}
