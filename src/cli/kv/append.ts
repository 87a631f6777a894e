/** `append` creates a sequenced key, and prints its name. */
import { complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action, clusterCommand } from "../frame/program.js";
import { confirmGrant, type GuardOptions, guardFrom, withHeldBy } from "./guards.js";
import { type WriteOptions, withValue, writtenFrom } from "./write-options.js";

const HELP = `
The new key is PREFIX, a slash and its revision as 20 digits, so holdfast range
lists the keys in the order of their creation. With --ttl, --json also prints
the key's lease, which holdfast lease keepalive renews. With --lease, the key is
a request for the lock PREFIX, so holdfast lock PREFIX waits for it.`;

export function append() {
  const command = withValue(
    withHeldBy(clusterCommand("append", "Create the next sequenced key below a prefix.")).argument(
      "<prefix>",
    ),
  ).addHelpText("after", HELP);
  return action<GuardOptions & WriteOptions>(command, async ([given = "", text], options) => {
    // The node keeps a trailing slash before log format 13, and rejects it with a lease.
    const prefix = given.replace(/\/$/, "");
    if (prefix === "") return complain("the prefix is empty (is a variable unset?)", options);
    const guard = guardFrom(options);
    if (guard === null) return EXIT.usage;
    const written = await writtenFrom(text, options);
    if (typeof written === "number") return written;
    return withContext(options, async ({ client, json, print, printJson }) => {
      await confirmGrant(client, options);
      const result = await client.call("kv.append", { prefix, ...written, ...guard });
      const key = Buffer.from(result.key).toString();
      if (json) printJson({ ...result, key });
      else print(key);
      return EXIT.done;
    });
  });
}
