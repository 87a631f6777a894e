/**
 * `acquire` takes a lock for the later steps of a pipeline. It waits on a short lease and lengthens
 * the lease only after the grant, so a waiter that is killed blocks the lock for seconds at most.
 */
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { type Command, Option } from "commander";
import { type Held, HoldfastError } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { complain, PATIENCE_MS, withContext } from "../frame/context.js";
import { endpointsOption } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { defaultOwner } from "../frame/owner.js";
import { action, clusterCommand, describeTimeout, ttlMs } from "../frame/program.js";
import { Interruption } from "../frame/signals.js";
import { explainEnd, type Grant, grantWord } from "../held/grant.js";
import { announcer, watchCluster } from "../held/messages.js";
import { type LockOptions, lockOf, misuse, permitsOption } from "./command.js";
import { type Acquisition, DEFAULT_TTL_MS, timeoutOf, waitForLock, withWaiting } from "./hold.js";
import { lengthenGrant } from "./renew.js";

interface AcquireOptions extends LockOptions {
  readonly ttl: number;
}

const HELP = `
The grant is one word, TOKEN.LEASE.NAME, which begins with the fencing token.
Later steps pass it to renew, check, release and --held-by, on any host.
Nothing renews the lock in between, and nothing stops your steps if it is lost.
If the work is one command, use holdfast lock NAME -- CMD instead.
Exit codes: 0 acquired; 1 not acquired; 6 the grant could not be printed, or the
process that started this command has exited.
After a failure or a signal, the command releases the lock.`;

const NO_COMMAND = "acquire runs no command; use holdfast lock NAME -- CMD";

const PARENT_PID = process.ppid;

/** Fails before the wait if the cluster cannot lengthen leases. The probe changes nothing. */
async function checkSupport({ client, signal, timeoutMs }: Acquisition): Promise<void> {
  const probe = { lease: randomInt(1, 2 ** 48).toString(16), ttlMs: LIMITS.ttlMinMs };
  try {
    await client.call("lease.lengthen", probe, { signal, timeoutMs });
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const { code, details } = error;
    if (code === "NO_SUCH_LEASE") return;
    if (code !== "UNKNOWN_OPERATION" && code !== "INVALID_PARAMETER") throw error;
    const message =
      `${code}: acquire needs Holdfast 0.13.0 and log format 13, so the lock was not requested; ` +
      "upgrade all members and run holdfast upgrade finalize, or use holdfast lock";
    throw new HoldfastError({ code, message, details, cause: error });
  }
}

/** Ends a grant that nobody knows. Closing the client would try for only two seconds. */
async function withdraw({ client, announce }: Acquisition, grant: Grant, options: AcquireOptions) {
  await client.leases.revoke(grant.lease).catch(error => {
    if (explainEnd(error, grant) !== error) return;
    const word = grantWord(grant);
    const command = `holdfast release ${nameArgument(word, "GRANT")}${endpointsOption(options)}`;
    announce("release-failed", `the lock may still be held; run ${command}`, { grant: word });
  });
}

/** Prints the grant and exits. Returns or throws only if the grant was not printed. */
export async function handOver(acquisition: Acquisition, held: Held, options: AcquireOptions) {
  const { client, announce, json, signal } = acquisition;
  const { lease } = await client.call("lock.check", { key: held.key }, { signal });
  const grant = { name: held.name, token: held.token, lease };
  try {
    // A runner may kill only the pipeline's shell, after which a write to a file still succeeds.
    if (process.ppid !== PARENT_PID) {
      announce("failed", "the process that started acquire has exited, so the lock is released");
      return EXIT.notWritten;
    }
    const ttlMs = await lengthenGrant(client, grant, options.ttl, signal);
    const word = grantWord(grant);
    signal.throwIfAborted();
    // The client revokes a lease that it has lost, and revokes every lease when it closes. It must
    // therefore not run between this check and the exit.
    held.assertHeld();
    try {
      writeFileSync(1, `${json ? JSON.stringify({ grant: word, ...grant, ttlMs }) : word}\n`);
    } catch (error) {
      announce("failed", `cannot print the grant, so the lock is released: ${error}`);
      return EXIT.notWritten;
    }
    process.exit(EXIT.done);
  } finally {
    await withdraw(acquisition, grant, options);
  }
}

async function acquire(names: readonly string[], options: AcquireOptions): Promise<number> {
  // The words of a command would otherwise be taken for the names of further locks.
  const hasCommand = names.length > 1 && process.argv.includes("--");
  const complaint = hasCommand ? NO_COMMAND : misuse(names, options);
  if (complaint !== null) return complain(complaint, options);
  const announce = announcer(names, options.json === true);
  const timeoutMs = timeoutOf(options);
  const take = async (acquisition: Acquisition): Promise<number> => {
    await checkSupport(acquisition);
    const lock = lockOf(acquisition.client, names, options);
    const taken = await waitForLock(
      { ...options, conflictExitCode: EXIT.negative },
      acquisition,
      { names, having: "held" },
      wait => lock.acquire(wait),
    );
    if (typeof taken !== "number") return handOver(acquisition, taken.held, options);
    if (acquisition.json) acquisition.printJson(null);
    return taken;
  };
  return withContext(
    options,
    context => {
      // The handlers stay until the exit, so that a second signal cannot prevent the withdrawal.
      const interruption = new Interruption();
      return take({ ...context, announce, timeoutMs, signal: interruption.signal }).catch(error => {
        if (interruption.exitCode === null) throw error;
        return interruption.exitCode;
      });
    },
    {
      // Only a lease whose TTL has been raised counts as lengthened, and may be silent.
      ttlMs: Math.max(LIMITS.ttlMinMs, Math.min(options.ttl - 1, DEFAULT_TTL_MS)),
      owner: options.owner ?? defaultOwner(),
      patienceMs: timeoutMs,
      callWithinMs: options.timeout ?? PATIENCE_MS,
      onWaitingForCluster: client => watchCluster(client, announce, options.endpoints),
    },
  );
}

export function acquireCommand(): Command {
  const command = clusterCommand("acquire", "Take a lock for later steps, and print its grant.")
    .argument("<name...>")
    .addOption(
      new Option(
        "--ttl <duration>",
        "time from 1s to 24h after which the lock expires unless it is renewed (required)",
      )
        .argParser(ttlMs)
        .makeOptionMandatory(),
    )
    .option("--owner <text>", "name of the holder, shown to others (default user@host:pid)");
  withWaiting(command).addOption(permitsOption()).addHelpText("after", HELP);
  describeTimeout(command, "how long to wait for the cluster (default: --wait, or 30s)");
  return action<AcquireOptions>(command, acquire);
}
