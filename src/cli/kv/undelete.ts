/** `undelete` writes deleted keys again, with their values from the change history. */
import type { Command } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import { plural } from "holdfast-protocol";
import { type CommonOptions, complain, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { action, clusterCommand, wholeNumber } from "../program.js";
import { type DeletedKey, deletedSince } from "./deleted-keys.js";

interface UndeleteOptions extends CommonOptions {
  readonly prefix?: boolean;
  readonly all?: boolean;
  readonly revision?: number;
}

/** How many keys are written at the same time. */
const AT_ONCE = 32;

const HELP = `
Each key that existed at the revision returns with the value that it had at its
next deletion. Keys that exist are left unchanged. Keys that had a lease or a
TTL, including locks, are not restored. The revision must be in the history.`;

/** Returns false if the key exists. */
async function putBack(client: Client, { key, value }: DeletedKey): Promise<boolean> {
  try {
    await client.call("kv.put", { key, value, prevExist: false });
    return true;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === "CONDITION_FAILED") return false;
    throw error;
  }
}

export function undelete(): Command {
  const command = clusterCommand("undelete", "Restore deleted keys from the change history.")
    .argument("[key]")
    .option("--prefix", "restore all keys that begin with KEY")
    .option("--all", "restore all keys")
    .option("--revision <revision>", "a revision before the deletion (required)", wholeNumber)
    .addHelpText("after", HELP);
  return action<UndeleteOptions>(command, async ([key = ""], options) => {
    const { revision, all = false } = options;
    if (all !== (key === ""))
      return complain("specify either a KEY that is not empty, or --all for every key", options);
    if (revision === undefined || revision === 0)
      return complain("specify --revision, with a revision at which the keys existed", options);
    return withContext(options, async ({ client, json, print, printJson, say }) => {
      const span = options.prefix === true || all ? { prefix: key } : { key };
      // Read everything before the first write, which could push the revision out of the history.
      const found = await deletedSince(client, span, revision);
      // Without its lease, a key would never expire, and the key of a lock would block the lock.
      const wanted = found.deleted.filter(({ lease }) => lease === undefined);
      let restored = 0;
      for (let at = 0; at < wanted.length; at += AT_ONCE) {
        const puts = wanted.slice(at, at + AT_ONCE).map(record => putBack(client, record));
        restored += (await Promise.all(puts)).filter(Boolean).length;
      }
      const existing = found.existing + wanted.length - restored;
      const leased = found.deleted.length - wanted.length;
      if (json) printJson({ restored, existing, leased });
      else {
        print(`restored ${plural(restored, "key")}`);
        if (restored + existing + leased === 0) say(`no such key existed at revision ${revision}`);
        if (existing > 0) say(`left ${plural(existing, "existing key")} unchanged`);
        if (leased > 0) say(`skipped ${plural(leased, "key")} that had a lease or a TTL`);
      }
      return restored > 0 ? EXIT.done : EXIT.negative;
    });
  });
}
