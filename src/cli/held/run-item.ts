/** Runs CMD once for one item of `queue work -- CMD`, with the item's value on standard input. */
import type { Item } from "holdfast-client";
import { inEnvironment } from "./child.js";
import { type ClaimedRun, runClaimed } from "./run-claimed.js";
import type { RunEnd } from "./runner.js";

/** Resolves and rejects like `runClaimed`. */
export function runForItem(
  command: readonly string[],
  item: Item<Uint8Array>,
  worker: Pick<ClaimedRun, "ttlMs" | "announce">,
): Promise<RunEnd | null> {
  const env = {
    ...process.env,
    HOLDFAST_ITEM_ID: String(item.id),
    HOLDFAST_ITEM_ATTEMPT: String(item.attempt),
    HOLDFAST_ITEM_GROUP: inEnvironment(item.group ?? ""),
    HOLDFAST_FENCING_TOKEN: String(item.token),
  };
  return runClaimed(
    { command, input: item.value, options: { env } },
    { ...worker, claim: item, what: "item" },
  );
}
