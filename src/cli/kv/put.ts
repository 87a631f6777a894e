/** `put` writes a key. The value comes from an argument, a file or standard input. */
import { existsSync } from "node:fs";
import { Option } from "commander";
import { say, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import {
  confirmGrant,
  explainFailedCondition,
  type GuardOptions,
  guardFrom,
  withGuards,
} from "./guards.js";
import { type WriteOptions, withValue, writtenFrom } from "./write-options.js";

type PutOptions = GuardOptions & WriteOptions & { readonly keepLease?: boolean };

/**
 * Prints a hint if the value looks like `@FILE`, which is curl's syntax for reading a file. For
 * `put`, `@FILE` is a valid literal value, so it is not rejected.
 */
function hintAtFile(key: string, text: string): void {
  const file = text.slice(1);
  if (!text.startsWith("@") || !existsSync(file)) return;
  say(`storing the literal text ${printable(text)}; to store the contents of the file, run:`);
  say(`  holdfast put ${nameArgument(key, "KEY")} --file ${nameArgument(file, "FILE")}`);
}

export function put() {
  const command = withValue(
    withGuards(clusterCommand("put", "Write a key.")).alias("set").argument("<key>"),
  ).addOption(
    new Option(
      "--keep-lease",
      "keep the expiry of an existing key, which put otherwise removes",
    ).conflicts(["ttl", "lease", "ifAbsent"]),
  );
  return action<PutOptions>(command, async ([key = "", text], options) => {
    const guard = guardFrom(options);
    if (guard === null) return EXIT.usage;
    const written = await writtenFrom(text, options);
    if (typeof written === "number") return written;
    if (text !== undefined) hintAtFile(key, text);
    const kept = options.keepLease ? { keepLease: true } : {};
    // Only a condition already requires the permission to read the previous record.
    const isEdit = guard.prevExist === true || guard.prevRevision !== undefined;
    const mayRemoveExpiry = isEdit && !(options.keepLease || options.ttl || options.lease);
    return withContext(options, async ({ client, json, print, printJson }) => {
      await confirmGrant(client, options);
      const { revision, created, lease, prev } = await client
        .call("kv.put", {
          key,
          ...written,
          ...kept,
          ...guard,
          ...(mayRemoveExpiry && { prev: true }),
        })
        .catch(error => {
          throw explainFailedCondition(error, key);
        });
      if (json) printJson({ key, revision, created, ...(lease === undefined ? {} : { lease }) });
      else print(`${created ? "created" : "updated"} at revision ${revision}`);
      // The key of a lock request keeps its lease. A failed read must not fail the finished write.
      if (prev?.lease !== undefined && !(await client.kv.get(key).catch(() => null))?.lease)
        say(`${printable(key)} no longer expires; to keep a key's expiry, pass --keep-lease`);
      return EXIT.done;
    });
  });
}
