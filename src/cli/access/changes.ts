/** How the access control commands connect to the cluster and report their changes. */
import type { Command } from "commander";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action } from "../frame/program.js";

export const ROOT = "root";

type Run<Options> = (
  context: Context,
  args: readonly string[],
  options: Options,
) => Promise<number>;

/** Sets an action that runs with a connected client. */
export const onCluster = <Options extends CommonOptions>(
  command: Command,
  run: Run<Options>,
): Command =>
  action<Options>(command, (args, options) =>
    withContext(options, context => run(context, args, options)),
  );

/** Hashing a password is slow on a busy node, so these calls get a longer timeout. */
const HASHED_WITHIN_MS = 30_000;
export const hashing = ({ timeout }: CommonOptions): { readonly timeoutMs: number } => ({
  timeoutMs: timeout ?? HASHED_WITHIN_MS,
});

/**
 * Prints the result of a change and returns the exit code. The exit code is 1 if nothing changed.
 */
export function reportChange(
  { json, print, printJson, say }: Context,
  changed: boolean,
  done: string,
  details: object = {},
): number {
  if (json) printJson({ changed, ...details });
  else if (changed) print(done);
  else say("nothing changed");
  return changed ? EXIT.done : EXIT.negative;
}

/**
 * Like `reportChange`, but also warns that revoking a permission can make clients lose their locks.
 */
export async function reportRevocation(
  context: Context,
  changed: boolean,
  done: string,
): Promise<number> {
  const exitCode = reportChange(context, changed, done);
  if (!changed || context.json) return exitCode;
  const { mode } = await context.client.call("auth.status", {});
  if (mode === "on")
    context.say(
      "locks that depend on the revoked permissions will be released in one minute, unless you " +
        "grant the permissions again; a lock from holdfast acquire lasts up to one more TTL",
    );
  return exitCode;
}
