/** `renew`, `check` and `release` act on the grant that `acquire` has printed. */
import type { Command } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import {
  type CommonOptions,
  type Context,
  complain,
  PATIENCE_MS,
  withContext,
} from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable, textOf } from "../frame/output/table.js";
import { action, clusterCommand, describeTimeout } from "../frame/program.js";
import { checkGrant, explainEnd, type Grant, parseGrant, UNKNOWN } from "../held/grant.js";
import { renewGrant } from "./renew.js";

const misuse = (text: string): string =>
  text.trim() === ""
    ? "the grant is empty (is a variable unset?)"
    : `${printable(text)} is not a grant; pass the word that holdfast acquire has printed. ` +
      "To get a lock from another holder, use holdfast yield NAME or holdfast break NAME";

/** A step waits as long for the cluster as `holdfast lock`, so that a restart fails no pipeline. */
function grantCommand(
  command: Command,
  help: string,
  act: (context: Context, grant: Grant) => Promise<void>,
): Command {
  command.argument("<grant>", "the word that holdfast acquire has printed");
  describeTimeout(command, "time limit for each request, including retries (default 30s)");
  return action<CommonOptions>(command.addHelpText("after", help), async ([text = ""], options) => {
    const grant = parseGrant(text);
    if (grant === null) return complain(misuse(text), options);
    const patienceMs = options.timeout ?? PATIENCE_MS;
    const run = (context: Context): Promise<number> => act(context, grant).then(() => EXIT.done);
    return withContext(options, run, { patienceMs, callWithinMs: patienceMs });
  });
}

const heldText = ({ name, token }: Grant, leftMs: number): string =>
  `${printable(name)} is held with token ${token}; its lease expires in ${formatDuration(leftMs)}`;

const renew = (): Command =>
  grantCommand(
    clusterCommand("renew", "Keep a lock from holdfast acquire for another TTL."),
    "\nExit codes: 0 the lock is held for another TTL; 1 the lock is lost, or a break\n" +
      "or a time limit will end the grant sooner. Do not continue after a failure.",
    async ({ client, json, print, printJson }, grant) => {
      const ttlMs = await renewGrant(client, grant);
      if (json) printJson({ ...grant, ttlMs });
      else print(heldText(grant, ttlMs));
    },
  );

const check = (): Command =>
  grantCommand(
    clusterCommand("check", "Check that a lock from holdfast acquire is still held."),
    "\nExit codes: 0 the lock is held now; 1 the lock is lost. The lease is not renewed.",
    async ({ client, json, print, printJson, say }, grant) => {
      const { remainingMs, asked } = await checkGrant(client, grant);
      if (json) printJson({ ...grant, remainingMs, asked });
      else print(heldText(grant, remainingMs));
      if (asked === undefined) return;
      const { by = "another client", why, breaks, graceMs } = asked;
      const reason = why === undefined ? "" : ` (${textOf(why)})`;
      const end = breaks === true ? `; the lock will be broken in ${formatDuration(graceMs)}` : "";
      say(printable(`${textOf(by)} has asked for the lock${reason}${end}`));
    },
  );

/** Returns false if the grant had already been released, and throws if it has ended otherwise. */
async function releaseGrant(client: Client, grant: Grant): Promise<boolean> {
  const { name, token, lease } = grant;
  // The lease outlives its grant. It holds no lock then, so a failure only leaves it to expire.
  const revoke = (): Promise<unknown> => client.leases.revoke(lease).catch(() => {});
  try {
    await checkGrant(client, grant);
    const { released, ended } = await client.call("lock.release", { name, token });
    if (!released)
      throw new HoldfastError({ code: "NOT_HELD", message: "", details: { ...ended } });
  } catch (thrown) {
    const error = explainEnd(thrown, grant);
    if (!(error instanceof HoldfastError) || error.code !== "NOT_HELD") throw error;
    // After a restore, this frees the lock. An unknown grant may be held in another namespace.
    if (error.details.reason !== UNKNOWN) await revoke();
    if (error.details.reason === "released") return false;
    throw error;
  }
  await revoke();
  return true;
}

const release = (): Command =>
  grantCommand(
    clusterCommand("release", "Release a lock from holdfast acquire.").alias("unlock"),
    "\nA release never affects a later holder, so it is safe to retry.\n" +
      "Exit codes: 0 the lock is released, now or earlier; 1 the lock had been lost.",
    async ({ client, json, print, printJson }, grant) => {
      const released = await releaseGrant(client, grant);
      if (json) printJson({ ...grant, released });
      else print(released ? "released" : "already released");
    },
  );

export const stepCommands: readonly (() => Command)[] = [renew, check, release];
