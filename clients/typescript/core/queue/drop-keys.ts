/** Deletes the dedupe keys of a queue, or the remembered keys of a sequence. */
import { callOptions, checkOptions } from "../arguments.js";
import type { ClientContext } from "../context.js";
import type { DropKeysOptions } from "./queue-types.js";

const OPTIONS = callOptions("by", "reason");

/** Repeats the operation until no keys remain, because a queue deletes its keys in batches. */
export async function dropKeys(
  context: ClientContext,
  op: "queue.dropkeys" | "sequence.dropkeys",
  name: string,
  options: DropKeysOptions = {},
): Promise<number> {
  checkOptions(options, OPTIONS);
  const params = { name, by: options.by, why: options.reason };
  let dropped = 0;
  for (;;) {
    const ok = await context.request(op, params, options, found => found);
    dropped += Number(ok.dropped);
    if (ok.more !== true) return dropped;
  }
}
