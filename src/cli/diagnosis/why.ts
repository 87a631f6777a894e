/** `why`: explains why something is stuck, or lists all problems. */

import type { Command } from "commander";
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import { isoTime, wholeSecond } from "../../cron/index.js";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { endpointsOption, namespaceOf, type Target } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { describeQuiet } from "../frame/output/holders.js";
import { sequencedTable } from "../frame/output/related-keys.js";
import { printable, terminalColumns, textOf } from "../frame/output/table.js";
import { type Colour, painted, wrap } from "../frame/output/terminal.js";
import { hasTlsOptions } from "../frame/password.js";
import { action, clusterCommand } from "../frame/program.js";
import { comparingClusters } from "./different-clusters.js";
import { answeringUrl, manualLinks } from "./manual-links.js";
import { preferringQuorum } from "./prefer-quorum.js";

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

/** In a shell with another namespace, the same name would be another object. */
function commandLine(command: string | undefined, options: Target): string {
  if (command === undefined) return "";
  const endpoints = namespaceOf(options.endpoints) === "" ? "" : endpointsOption(options);
  return `\n${INDENT}${printable(command)}${endpoints}`;
}

/** Draws a deadlock as a loop. Each client waits for the lock that the next client holds. */
function drawCycle({ cycle = [] }: Pick<Finding, "cycle">): string {
  const lock = (name: unknown): string => (name === undefined ? "a hidden lock" : textOf(name));
  const lines = cycle.map(({ owner, holds, waitsFor, waitingMs }, at) => {
    const edge = at === 0 ? "┌─▶" : at === cycle.length - 1 ? "└──" : "│  ";
    const waits = `waits for ${lock(waitsFor)} (${formatDuration(waitingMs)})`;
    return `\n${INDENT}${edge} ${printable(`${owner} holds ${lock(holds)}, ${waits}`)}`;
  });
  return lines.join("");
}

/** A derived job name says little, so the job's description follows it. */
const described = (name: string, description?: string): string =>
  printable(description === undefined ? name : `${name} (${description})`);

const subjectOf = ({ kind, name, description }: Pick<Finding, "kind" | "name" | "description">) =>
  kind === "cluster" ? "" : ` ${kind} ${described(textOf(name), description)}`;

function mutedText({ muted }: Finding): string {
  if (muted === undefined) return "";
  const by = muted.by === undefined ? "" : ` by ${muted.by}`;
  return printable(` (muted${by} for another ${formatDuration(muted.endsInMs)}: ${muted.why})`);
}

/**
 * Formats a finding. The suggested command is printed on a separate line, so that it is easy to
 * copy.
 */
function describeFinding(finding: Finding, columns: number, options: Target): string {
  const { severity, cause, advice, command } = finding;
  const subject = subjectOf(finding);
  const says = `${printable(cause)} ${printable(advice)}`;
  return `${painted(severity, COLOURS[severity])}:${subject}${mutedText(finding)}\n${wrap(says, columns, INDENT)}${drawCycle(finding)}${commandLine(command, options)}`;
}

const reachesMajority = ({ voters, reachable }: List["cluster"]): boolean => reachable > voters / 2;

/** A node reports a lost quorum as a finding only after the time that an election may take. */
const UNCONFIRMED =
  "This node cannot confirm that the cluster has a quorum. An election may be in progress; run holdfast why again in a few seconds.";

export function describeCluster({ cluster }: Pick<List, "cluster">): string {
  const { voters, reachable, spare, hasLeader } = cluster;
  if (voters === 1 && hasLeader) return "";
  const seen = `${reachable} of ${voters} members ${reachable === 1 ? "is" : "are"} reachable`;
  if (!hasLeader) return `${seen}, and no leader is known.`;
  return spare === 0 && reachesMajority(cluster)
    ? `${seen}; one more failure will stop the cluster.`
    : `${seen}.`;
}

/** `hasWarning` is true if the command reports a problem that the list does not contain. */
export function describeFindings(
  list: List,
  columns = terminalColumns(),
  hasWarning = false,
  options: Target = {},
): string {
  const { cluster, findings, total, quietForMs } = list;
  const shown = findings.slice(0, SHOWN).map(one => describeFinding(one, columns, options));
  const more =
    total > shown.length ? [`… and ${total - shown.length} more; use --json to see them`] : [];
  const hasQuorum = cluster.hasLeader && reachesMajority(cluster);
  // More severe findings can push the finding about the restore out of the output.
  const isExplained = findings.slice(0, SHOWN).some(({ code }) => code === "cluster-restored");
  const quiet =
    quietForMs === undefined || isExplained
      ? ""
      : wrap(`Note: ${describeQuiet(quietForMs)}.`, columns);
  const isImpaired = hasWarning || quiet !== "" || cluster.reachable < cluster.voters;
  const fine = isImpaired ? "No other problems found." : "No problems found.";
  const none = total === 0 ? [hasQuorum ? fine : wrap(UNCONFIRMED, columns)] : [];
  // Do not repeat the cluster summary if a finding about the cluster already includes it.
  const isSaid = shown.length > 0 && findings[0]?.code === "no-majority";
  const parts = [isSaid ? "" : describeCluster(list), quiet, ...none, ...shown, ...more];
  if (list.isPartial === true)
    parts.push(
      "Only some locks, queues and jobs were checked; run holdfast why NAME for any other.",
    );
  return parts.filter(part => part !== "").join("\n\n");
}

const needsPerson = ({ severity }: Finding): boolean => severity !== "notice";

/** An ordinary election is not a problem, so a script that checks the exit code raises no alarm. */
export const hasProblem = ({ cluster, findings }: List): boolean =>
  findings.some(needsPerson) || !reachesMajority(cluster);

/** Prints the links only on a terminal, because scripts may parse the output. */
async function referToManual(
  { client, json, print }: Context,
  { endpoints }: CommonOptions,
  findings: readonly Pick<Finding, "kind" | "code">[],
): Promise<void> {
  if (json || !process.stdout.isTTY) return;
  // The diagnosis is already printed, so a failure here must not change the exit code.
  const status = await client.cluster.status().catch(() => null);
  const advertised = status?.members.find(({ name }) => name === status.name)?.clientUrls ?? [];
  const url = answeringUrl(endpoints, advertised, hasTlsOptions(process.env));
  print(`\n${manualLinks(url, findings)}`);
}

async function listAll(
  context: Context,
  options: CommonOptions,
  differ: Promise<boolean>,
): Promise<number> {
  const { client, json, print, printJson } = context;
  const list = await client.call("diagnosis.list", { limit: MOST });
  if (json) printJson(list);
  else print(describeFindings(list, terminalColumns(), await differ, options));
  const namespace = namespaceOf(options.endpoints);
  if (!json && namespace !== "")
    print(`\nOnly the namespace ${namespace} and the cluster itself were checked.`);
  await referToManual(context, options, list.findings.slice(0, SHOWN));
  return hasProblem(list) ? EXIT.negative : EXIT.done;
}

type Expected = NonNullable<WireResultOf<"diagnosis.explain">["uses"][number]["expected"]>;

export function expectedText({ holdMs, waitMs, permanent }: Expected): string {
  const parts = [
    permanent === true ? "a permanent holder" : "",
    holdMs === undefined ? "" : `holds of at most ${formatDuration(holdMs)}`,
    waitMs === undefined ? "" : `waits of at most ${formatDuration(waitMs)}`,
  ];
  return `expected to have ${parts.filter(part => part !== "").join(" and ")}`;
}

async function explain(context: Context, options: CommonOptions, name: string): Promise<number> {
  const { client, json, print, printJson } = context;
  const found = await client.call("diagnosis.explain", { name });
  const declared = found.uses.map(({ kind, expected }) =>
    expected === undefined ? "" : ` The ${kind} is ${expectedText(expected)}.`,
  );
  const subject = described(name, found.findings.find(one => one.description)?.description);
  const text = wrap(
    printable(`${subject}: ${found.answer}${declared.join("")}`),
    terminalColumns(),
  );
  const sequenced = found.relatedKeys?.sequenced;
  const order = sequenced === undefined ? "" : `\n\n${sequencedTable(sequenced)}`;
  if (json) printJson(found);
  else
    print(
      text + found.findings.map(drawCycle).join("") + commandLine(found.command, options) + order,
    );
  await referToManual(context, options, found.findings);
  return found.needsPerson || found.uses.length === 0 ? EXIT.negative : EXIT.done;
}

async function listPast(context: Context, name: string | undefined): Promise<number> {
  const params = { limit: MOST, ...(name === undefined ? {} : { name }) };
  const past = await context.client.call("diagnosis.history", params);
  const shown = past.findings.map(one => {
    const subject = subjectOf(one);
    const time = [one.startedWallMs, one.endedWallMs].map(wholeSecond).map(isoTime).join(" to ");
    const cause = wrap(printable(one.cause), terminalColumns(), INDENT);
    return `${one.severity}${one.wasMuted ? " (muted)" : ""}:${subject}, ${time}\n${cause}`;
  });
  const total = `Findings that passed in the last ${formatDuration(past.recordedMs)}: ${past.total}`;
  if (context.json) context.printJson(past);
  else context.print([total, ...shown].join("\n\n"));
  return EXIT.done;
}

const HELP = `
NAME is a lock, an election, a work queue, a scheduled job or a partition set.
If NAME is a key or a directory of sequenced keys, their leases are shown.
The output suggests which command to run next. If no endpoint has a quorum, the
diagnosis is based on the last known state of one node.
Exit codes: 0 no problem was found; 1 there is a problem, or the name is unknown
or belongs only to keys.
Notices do not count as problems, because they may be temporary or intended.
Neither do muted findings; see holdfast mute and holdfast expect.
The web UI shows the same findings at /ui after any endpoint, and the manual
explains them at /docs/reference/findings.html on any client URL.`;

export function why(): Command {
  const command = clusterCommand(
    "why",
    "Explain why a lock, queue or job is stuck, and what to do.",
  )
    .argument("[name]", "default: list all problems")
    .option("--history", "list the findings of the last day that have passed")
    .addHelpText("after", HELP);
  return action<CommonOptions & { readonly history?: boolean }>(command, ([name], options) =>
    withContext(
      options,
      first =>
        comparingClusters(options, differ =>
          preferringQuorum(first, options, context => {
            if (options.history === true) return listPast(context, name);
            return name === undefined
              ? listAll(context, options, differ)
              : explain(context, options, name);
          }),
        ),
      { asksNodes: true, inspects: true },
    ),
  );
}
