/** Runs CMD once for one item of `queue work -- CMD`, with the item's value on standard input. */
import type { Item } from "holdfast-client";
import { inEnvironment } from "./child.js";
import type { Guards } from "./guard.js";
import { type ClaimedEnd, runClaimed } from "./run-claimed.js";

/** Runs CMD until it exits, or rejects with CannotStart. */
export function runForItem(
  command: readonly string[],
  item: Item<Uint8Array>,
  guards: Guards,
): Promise<ClaimedEnd> {
  const env = {
    ...process.env,
    HOLDFAST_ITEM_ID: String(item.id),
    HOLDFAST_ITEM_ATTEMPT: String(item.attempt),
    HOLDFAST_ITEM_GROUP: inEnvironment(item.group ?? ""),
    HOLDFAST_FENCING_TOKEN: String(item.token),
  };
  return runClaimed({ command, claim: item, input: item.value, options: { env } }, guards);
}
