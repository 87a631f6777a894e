/** `watch` follows the changes to a key or a prefix, and can run a command for each change. */

import { constants } from "node:os";
import { setImmediate } from "node:timers/promises";
import { Option } from "commander";
import type { Change, Client } from "holdfast-client";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand, wholeNumber } from "../frame/program.js";
import { endingSignals } from "../frame/signals.js";
import { CannotStart } from "../held/child.js";
import { warnOfScript, watchCluster } from "../held/messages.js";
import { changeDocument, changeLine } from "./entries.js";
import { readListing } from "./listing.js";
import { runForChange } from "./run-change.js";

interface WatchOptions extends CommonOptions {
  readonly prefix?: boolean;
  readonly from?: number;
  readonly current?: boolean;
}

interface Watched {
  readonly key?: string;
  readonly prefix?: string;
  readonly from?: number;
  readonly signal: AbortSignal;
}

const HELP = `
With -- CMD, changes are not printed. Instead, CMD runs once for each change, in
order. It receives the new value on standard input, and the environment
variables HOLDFAST_WATCH_EVENT (put or delete), HOLDFAST_WATCH_KEY (with %00 for
a zero byte) and HOLDFAST_WATCH_REVISION. If CMD fails, the failure is reported
on stderr and the watch continues.

With --current, each existing key first appears as a put, in the order in which
the keys were last written. Without --prefix, a missing KEY appears as a delete.
No change between those values and the watch is lost.

After a reader such as head has exited, the watch exits at the next change, or
when SIGPIPE kills CMD. To wait for a key, use holdfast get KEY --wait 5m.`;

/** Returns the event for a key that does not exist at `revision`. */
function absenceOf(key: string, revision: number): Change {
  const record = { key, keyBytes: Buffer.from(key), value: "", bytes: new Uint8Array() };
  return {
    ...record,
    kind: "delete",
    revision,
    modRevision: revision,
    createRevision: 0,
    version: 0,
  };
}

/** Yields the current state of the keys as changes, and then all later changes. */
async function* withCurrent(client: Client, { signal, ...span }: Watched): AsyncIterable<Change> {
  const { entries, revision } = await readListing(client, span);
  // The watch starts before CMD runs, so a slow CMD does not let the history pass the listing.
  const changes = client.kv.watch({ ...span, from: revision + 1, signal });
  if (span.key !== undefined && entries.length === 0) yield absenceOf(span.key, revision);
  for (const entry of entries.toSorted((a, b) => a.modRevision - b.modRevision))
    yield { ...entry, kind: "put", revision: entry.modRevision };
  yield* changes;
}

const BROKEN_PIPE = 128 + constants.signals.SIGPIPE;

/**
 * CMD may have lost the reader of standard output, or only a pipe of its own. Only a write can tell
 * the two apart. If the write fails, the handler in ../frame/reader.ts exits.
 */
async function exitIfUnread(): Promise<void> {
  await new Promise(resolve => process.stdout.write("\n", resolve));
  await setImmediate();
}

async function follow(
  { json, print, printJson, say }: Context,
  changes: AsyncIterable<Change>,
  signal: AbortSignal,
  command: readonly string[],
): Promise<number> {
  warnOfScript((_event, message) => say(message), command);
  for await (const change of changes) {
    // Once the signal is aborted, skip any changes that are still buffered. A later run can get
    // those changes with --from.
    if (signal.aborted) break;
    if (command.length > 0) {
      const code = await runForChange(command, change, signal);
      // A signal that was sent before CMD exited may reach this process slightly later. Let the
      // signal handler run first, so that an interrupted CMD is not reported as a failure.
      await setImmediate();
      if (code === BROKEN_PIPE) await exitIfUnread();
      if (code !== 0 && !signal.aborted)
        say(`CMD exited with ${code} for ${printable(change.key)} at revision ${change.revision}`);
    } else if (json) printJson(changeDocument(change));
    else print(changeLine(change));
  }
  return EXIT.done;
}

/** `command` holds the arguments after `--`. */
export function watch(command: readonly string[]) {
  const watching = clusterCommand("watch", "Watch a key for changes.")
    .usage("[options] KEY [-- CMD [ARG…]]")
    .argument("<key>")
    .option("--prefix", "watch all keys that begin with KEY")
    .option("--from <revision>", "start at this revision (inclusive)", wholeNumber)
    .addOption(new Option("--current", "begin with the current values").conflicts("from"))
    .addHelpText("after", HELP);
  return action<WatchOptions>(watching, ([key = ""], options) =>
    withContext(options, async context => {
      const interrupted = new AbortController();
      // If there is no command to run, SIGTERM and SIGHUP terminate this process as usual.
      const signals = command.length > 0 ? endingSignals() : (["SIGINT"] as const);
      for (const signal of signals) process.once(signal, () => interrupted.abort());
      const what = {
        ...(options.prefix === true ? { prefix: key } : { key }),
        ...(options.from === undefined ? {} : { from: options.from }),
        signal: interrupted.signal,
      };
      // Unattended watches print nothing during an outage, and scripts may rely on that.
      const stopReports = process.stderr.isTTY
        ? watchCluster(
            context.client,
            (_event, text) => context.say(printable(text)),
            options.endpoints,
          )
        : null;
      try {
        const { client } = context;
        const changes = options.current ? withCurrent(client, what) : client.kv.watch(what);
        return await follow(context, changes, interrupted.signal, command);
      } catch (error) {
        if (interrupted.signal.aborted) return EXIT.done;
        if (!(error instanceof CannotStart)) throw error;
        context.say(error.message);
        return error.exitCode;
      } finally {
        stopReports?.();
      }
    }),
  );
}
