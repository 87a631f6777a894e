/** `upgrade` shows whether an upgrade can still be rolled back, and finalizes it. */
import { type Command, InvalidArgumentError } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import { notUpgraded, unexpectedFormat, type WireResultOf } from "holdfast-protocol";
import { isConfirmed } from "../frame/confirmation.js";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { table, terminalColumns, textOf } from "../frame/output/table.js";
import { wrap } from "../frame/output/terminal.js";
import { action, clusterCommand, familyCommand } from "../frame/program.js";

interface FinalizeOptions extends CommonOptions {
  readonly yes?: boolean;
  readonly to?: number;
}

type Status = WireResultOf<"cluster.releases">;
type Finalized = WireResultOf<"cluster.finalize">;

/** The node needs several seconds to give up on a frozen member, and must have time to name it. */
const ASKING_MEMBERS_MS = 20_000;

const paragraph = (text: string): string => wrap(text, terminalColumns());

const obstacleOf = ({ members, newestFormat }: Status) =>
  notUpgraded(
    members.map(one => ({ ...one, name: textOf(one.name) })),
    newestFormat,
  );

function membersTable({ members, newestFormat }: Status): string {
  const rows = members.map(({ name, standby, version, newestFormat: own }) => [
    textOf(name) + (standby === true ? " (standby)" : ""),
    version ?? "unreachable",
    own === undefined ? "" : `${own}${own < newestFormat ? " (not upgraded)" : ""}`,
  ]);
  return table(["MEMBER", "RELEASE", "NEWEST FORMAT"], rows, { isWhole: true });
}

function describe(status: Status): string {
  const { format, newestFormat, isPending, oldestRelease, enables } = status;
  const parts = [membersTable(status)];
  if (isPending) {
    const gains = enables.map(text => paragraph(`- ${text}`));
    const change = `Finalizing changes the log format to ${newestFormat}`;
    parts.push(
      paragraph(
        `The upgrade is not finalized. The cluster uses log format ${format}, and can return to ` +
          `release ${oldestRelease} or later.`,
      ),
      gains.length === 0 ? `${change}.` : [`${change}, which enables:`, ...gains].join("\n"),
    );
  } else {
    parts.push(paragraph(`There is nothing to finalize. ${finalText(format, oldestRelease)}`));
  }
  return parts.join("\n\n");
}

const finalText = (format: number, oldestRelease: string): string =>
  `The cluster uses log format ${format}, which needs release ${oldestRelease} or later.`;

const nextStep = (status: Status): string =>
  obstacleOf(status) === null
    ? "Once you no longer need to roll back, take a backup and run: holdfast upgrade finalize"
    : "Before you can finalize, every member must be running the new release.";

/** A node that is not upgraded yet does not know the new format, but lists the upgraded members. */
export async function statusOf(client: Client, timeoutMs = ASKING_MEMBERS_MS): Promise<Status> {
  const status = await client.call("cluster.releases", {}, { timeoutMs });
  const newestFormat = Math.max(...status.members.map(one => one.newestFormat ?? 0));
  if (newestFormat <= status.newestFormat) return status;
  // As soon as an upgraded member leads, it moves the cluster to this node's newest format.
  const previous = status.members.find(one => one.newestFormat === status.newestFormat);
  const oldestRelease = (status.isPending && previous?.version) || status.oldestRelease;
  return { ...status, newestFormat, isPending: true, oldestRelease, enables: [] };
}

async function showStatus(context: Context, options: CommonOptions): Promise<number> {
  const found = await statusOf(context.client, options.timeout);
  if (context.json) context.printJson(found);
  else if (!found.isPending) context.print(describe(found));
  else context.print(`${describe(found)}\n\n${paragraph(nextStep(found))}`);
  return EXIT.done;
}

function status(): Command {
  const description = "Show the members' releases, the log format, and how far you can roll back.";
  return action<CommonOptions>(clusterCommand("status", description).alias("show"), (_, options) =>
    withContext(options, context => showStatus(context, options), { inspects: true }),
  );
}

const FINALIZE_HELP = `
Afterwards, older releases can open neither the data directories nor new backups,
so take a backup first. Every member, including standbys, must be running the
new release. Repeating the command is harmless.

In a script, pass --to. The command then does nothing if the cluster has reached
that format, and fails without effect if it would change to another format.`;

async function confirm(found: Status): Promise<boolean> {
  if (process.stdin.isTTY !== true) {
    const message = "there is no terminal to ask for confirmation; add --yes to finalize";
    throw new HoldfastError({ code: "INVALID_PARAMETER", message });
  }
  // The consequences must be visible beside the question, even if standard output is redirected.
  process.stderr.write(`${describe(found)}\n\n`);
  return isConfirmed("Afterwards, only a backup from before this step leads back. Finalize?");
}

function report(
  { json, print, printJson }: Context,
  result: Finalized,
  unchanged = "There is nothing to finalize.",
): number {
  const outcome = result.wasPending ? "The upgrade is finalized." : unchanged;
  if (json) printJson(result);
  else print(paragraph(`${outcome} ${finalText(result.format, result.oldestRelease)}`));
  return EXIT.done;
}

async function runFinalize(context: Context, options: FinalizeOptions): Promise<number> {
  const { client, say } = context;
  const timeoutMs = options.timeout ?? ASKING_MEMBERS_MS;
  const found = await statusOf(client, timeoutMs);
  const { format, newestFormat, oldestRelease } = found;
  const { to = newestFormat } = options;
  if (options.to !== undefined && format >= to)
    return report(
      context,
      { format, oldestRelease, wasPending: false },
      `Format ${to} has been reached.`,
    );
  // The question would be pointless, and a node that is not upgraded yet checks the wrong format.
  if (to !== newestFormat) throw new HoldfastError(unexpectedFormat(to, newestFormat));
  const obstacle = found.isPending ? obstacleOf(found) : null;
  if (obstacle !== null) throw new HoldfastError(obstacle);
  if (found.isPending && options.yes !== true && !(await confirm(found))) {
    say("the upgrade was not finalized");
    return EXIT.negative;
  }
  // The request names the format, because it may reach a newer node than the status came from.
  return report(context, await client.call("cluster.finalize", { to }, { timeoutMs }));
}

function logFormat(text: string): number {
  if (/^[1-9]\d{0,2}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a log format, such as 10; see holdfast upgrade status.");
}

function finalize(): Command {
  const description = "Change to the newest log format, which ends the possibility of a rollback.";
  const command = clusterCommand("finalize", description)
    .alias("finalise")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--to <format>", "change only to this log format", logFormat)
    .addHelpText("after", FINALIZE_HELP);
  return action<FinalizeOptions>(command, (_, options) =>
    withContext(options, context => runFinalize(context, options)),
  );
}

export const upgradeCommand = (): Command =>
  familyCommand("upgrade", "Show or finalize an upgrade of the cluster.", [status(), finalize()]);
