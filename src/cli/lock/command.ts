/**
 * `lock` runs CMD while holding one or more exclusive locks, a shared lock or a semaphore permit.
 */
import { type Command, Option } from "commander";
import type { Client, Lock } from "holdfast-client";
import { action, wholeNumber } from "../frame/program.js";
import { type QueueingOptions, queueingCommand, runWhileHeld, waitForLock } from "./hold.js";

export interface LockOptions extends QueueingOptions {
  readonly shared?: boolean;
  readonly permits?: number;
}

/** Returns an error message if the options conflict, otherwise null. */
export function misuse(names: readonly string[], { shared, permits }: LockOptions): string | null {
  if (permits === 0) return "--permits must be at least 1";
  if (new Set(names).size < names.length) return "a name is given twice";
  if (names.length === 1) return null;
  if (shared === true)
    return "--shared requires a single NAME; multiple locks are always exclusive";
  if (permits !== undefined)
    return "--permits requires a single NAME; multiple locks are always exclusive";
  return null;
}

export function lockOf(client: Client, names: readonly string[], options: LockOptions): Lock {
  const [name = ""] = names;
  if (options.permits !== undefined) return client.semaphore(name, { permits: options.permits });
  if (options.shared === true) return client.lock(name, { mode: "shared" });
  return client.lock(names.length === 1 ? name : names);
}

export const permitsOption = (): Option =>
  new Option(
    "--permits <n>",
    "use a semaphore that allows n holders; all clients must use the same n",
  ).argParser(wholeNumber);

/** `command` holds the arguments after `--`. */
export function lockCommand(command: readonly string[]): Command {
  const lock = queueingCommand("lock", "Run CMD while holding a lock, or several locks at once.")
    .argument("<name...>")
    .usage("[options] NAME… -- CMD [ARG…]")
    .addOption(
      new Option(
        "--shared",
        "acquire a shared lock, which other readers can hold at the same time",
      ),
    )
    .addOption(permitsOption().conflicts("shared"))
    .addHelpText(
      "after",
      "With several names, HOLDFAST_LOCK_NAME and HOLDFAST_LOCK_KEY refer to the first.\n\n" +
        "Without -- CMD, lock list [PREFIX] lists the locks, and lock show NAME shows one.",
    );
  return action<LockOptions>(lock, (names, options) => {
    const complaint = misuse(names, options);
    const usage = "holdfast lock jobs/42 -- ./job.sh";
    return runWhileHeld({ names, command, usage, complaint }, options, acquisition => {
      const { client } = acquisition;
      return waitForLock(options, acquisition, { names, having: "held" }, wait =>
        lockOf(client, names, options).acquire(wait),
      );
    });
  });
}
