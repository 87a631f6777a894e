/** The finding about a worker that holds items and has stopped sending keep-alives. */
import { formatDuration, plural } from "holdfast-protocol";
import type { SilentLease } from "../../features/leases/last-keepalives.js";
import { command, type Finding, type Moment } from "../findings/finding.js";
import { ownerText } from "../findings/words.js";

const SOON_MS = 30_000;

export function silentWorker(
  moment: Moment,
  {
    queue,
    items,
    owner,
    lastKeepAlive,
  }: { queue: string; items: number; owner: string; lastKeepAlive: SilentLease },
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
      `${who} holds ${plural(items, "item")} and is probably dead: no keep-alive for ${silence}. ` +
      `Other workers can take over when its lease expires in ${formatDuration(remainingMs)}.`,
    sinceMs: silentMs,
    waitingCount: items,
    advice:
      "Wait for the lease to expire, or revoke it once you are sure that the worker has exited. With access control, only root can revoke another user's lease.",
    ...command(moment, "lease", "revoke", lastKeepAlive.lease),
  };
}
