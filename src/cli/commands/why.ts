/** `why`: explains why something is stuck, or lists all problems. */
import type { Command } from "commander";
import type { WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { printable, terminalColumns, textOf } from "../output/table.js";
import { type Colour, painted, wrap } from "../output/terminal.js";
import { action, clusterCommand } from "../program.js";

type List = WireResultOf<"diagnosis.list">;
type Finding = List["findings"][number];

/** The maximum number of findings in text output. --json shows more. */
const SHOWN = 20;
const MOST = 1_000;
const INDENT = "  ";

const COLOURS = { critical: "red", warning: "yellow", notice: "green" } as const satisfies Record<
  Finding["severity"],
  Colour
>;

const commandLine = (command: string | undefined): string =>
  command === undefined ? "" : `\n${INDENT}${printable(command)}`;

/**
 * Formats a finding. The suggested command is printed on a separate line, so that it is easy to
 * copy.
 */
function describeFinding(finding: Finding, columns: number): string {
  const { severity, kind, name, cause, advice, command } = finding;
  const subject = kind === "cluster" ? "" : ` ${kind} ${printable(textOf(name))}`;
  const says = `${printable(cause)} ${printable(advice)}`;
  return `${painted(severity, COLOURS[severity])}:${subject}\n${wrap(says, columns, INDENT)}${commandLine(command)}`;
}

export function describeCluster({ cluster }: Pick<List, "cluster">): string {
  const { voters, reachable, spare, hasLeader } = cluster;
  if (voters === 1 && hasLeader) return "";
  const seen = `${reachable} of ${voters} members ${reachable === 1 ? "is" : "are"} reachable`;
  if (!hasLeader) return `${seen}, and no leader is known.`;
  return spare === 0 ? `${seen}; one more failure will stop the cluster.` : `${seen}.`;
}

export function describeFindings(list: List, columns = terminalColumns()): string {
  const { findings, total } = list;
  const shown = findings.slice(0, SHOWN).map(one => describeFinding(one, columns));
  const more =
    total > shown.length ? [`… and ${total - shown.length} more; use --json to see them`] : [];
  const none = total === 0 ? ["No problems found."] : [];
  // Do not repeat the cluster summary if a finding about the cluster already includes it.
  const isSaid = shown.length > 0 && findings[0]?.kind === "cluster";
  const parts = [isSaid ? "" : describeCluster(list), ...none, ...shown, ...more];
  return parts.filter(part => part !== "").join("\n\n");
}

const needsPerson = ({ severity }: Finding): boolean => severity !== "notice";

async function listAll({ client, json, print, printJson }: Context): Promise<number> {
  const list = await client.call("diagnosis.list", { limit: MOST });
  if (json) printJson(list);
  else print(describeFindings(list));
  return list.findings.some(needsPerson) ? EXIT.negative : EXIT.done;
}

async function explain({ client, json, print, printJson }: Context, name: string): Promise<number> {
  const found = await client.call("diagnosis.explain", { name });
  const text = wrap(printable(`${name}: ${found.answer}`), terminalColumns());
  if (json) printJson(found);
  else print(text + commandLine(found.command));
  return found.needsPerson || found.uses.length === 0 ? EXIT.negative : EXIT.done;
}

const HELP = `
NAME is a lock, an election, a work queue or a holdfast once job. The output
ends with a suggested next command. Without a quorum, the diagnosis is based on
the last known state.
Exit codes: 0 no problem was found; 1 there is a problem or the name is unknown.
Notices do not count as problems, because they may be temporary or intended.`;

export function why(): Command {
  const command = clusterCommand(
    "why",
    "Explain why a lock, queue or job is stuck, and what to do.",
  )
    .argument("[name]", "default: list all problems of the cluster")
    .addHelpText("after", HELP);
  return action<CommonOptions>(command, ([name], options) =>
    withContext(
      options,
      context => (name === undefined ? listAll(context) : explain(context, name)),
      { asksNodes: true },
    ),
  );
}
