/** `job logs NAME` shows the command and the output of one run. */
import { type Command, Option } from "commander";
import type { Client } from "holdfast-client";
import { formatDuration, LIMITS, type WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import { plainText } from "../held/capture.js";
import { LEFT_TO_CRON } from "./attempt-record.js";
import {
  argumentFor,
  chooseTime,
  spanOf,
  type WrittenTime,
  writtenTime,
  zonedTime,
} from "./times.js";

type Logs = WireResultOf<"job.output">;
type Run = NonNullable<Logs["run"]>;
type Attempt = Run["attempts"][number];

interface LogsOptions extends CommonOptions {
  readonly at?: WrittenTime;
  readonly failed?: boolean;
}

const LABEL_WIDTH = 14;
const SEARCHED_RECORDS = 32;

const HELP = `
The cluster keeps the last ${LIMITS.outputBytes / 1024} KiB of output
for a job's last three failed attempts and its latest success. Reading them needs
the permission "read". The exit code is 1 if no output is stored for the run.
The command's arguments are shown only if the host uses --store-command.`;

const WHY_MISSING: Readonly<Record<string, string>> = {
  running: "the attempt is still running; its output is stored when it finishes",
  private: "the job is private, so its command and output stay on the host",
  dropped:
    "the cluster keeps only the last three failed attempts and the latest success, " +
    "and fewer when it is short of space",
};

const hasOutput = ({ output }: Attempt): boolean => output !== undefined && output !== LEFT_TO_CRON;

function whyMissing({ missing = "notStored", state, output }: Attempt): string {
  if (output === LEFT_TO_CRON) return output;
  const notStored =
    state === "abandoned"
      ? "the host crashed or lost its claim first"
      : state === "done"
        ? "functions store only their errors"
        : "the worker sent none, or an overloaded node rejected it";
  return WHY_MISSING[missing] ?? `${notStored}; see the log of that host`;
}

const facts = (...rows: (readonly [string, string | undefined])[]): string[] =>
  rows.flatMap(([label, text]) => (text ? [printable(label.padEnd(LABEL_WIDTH) + text)] : []));

function attemptText(attempt: Attempt, zone: string): string {
  const { state, owner, heldMs, endedAtMs, note, command, output, truncated } = attempt;
  const how = [
    state,
    owner && `on ${owner}`,
    heldMs !== undefined && `${state === "running" ? "for" : "after"} ${formatDuration(heldMs)}`,
    endedAtMs !== undefined && `at ${zonedTime(endedAtMs, zone)}`,
  ];
  const text = hasOutput(attempt) ? plainText(output ?? "").replace(/\n$/, "") : "";
  const stored = text === "" ? "empty" : truncated === true ? "(only the end)" : "(complete)";
  const lines = facts(
    ["Attempt", how.filter(Boolean).join(" ")],
    ["Note", note],
    ["Command", command?.replace(/[\t\n]/g, " ")],
    ["Output", hasOutput(attempt) ? stored : `none: ${whyMissing(attempt)}`],
  );
  return [...lines, ...(text === "" ? [] : [text])].join("\n");
}

export function logsText({ description, source }: Logs, job: string, run: Run, zone: string) {
  const { slot, lastSlot, state, note, attempts } = run;
  const until = lastSlot === undefined ? "" : ` to ${zonedTime(lastSlot, zone)}`;
  const outcome = state === "due" ? "it has not started yet" : `it never started (${state})`;
  const whyNone = `none: ${outcome}${note === undefined ? "" : `: ${note}`}`;
  const head = facts(
    ["Job", job],
    ["Description", description],
    ["Source", source],
    ["Scheduled", zonedTime(slot, zone) + until],
    ["Output", attempts.length === 0 ? whyNone : undefined],
  );
  return [head.join("\n"), ...attempts.map(attempt => attemptText(attempt, zone))].join("\n\n");
}

/** Returns the time that `--at` means. Output can outlast the record of its run. */
async function slotAt(client: Client, job: string, at: WrittenTime, zone: string, { kept }: Logs) {
  const { fromMs, toMs } = spanOf(at, zone);
  const query = { job, before: toMs + 1, limit: SEARCHED_RECORDS };
  const { runs } = await client.call("job.runs", query);
  const slots = [...runs, ...kept].map(({ slot }) => slot);
  return chooseTime(at, zone, slots) ?? fromMs;
}

function adviseOfFailure({ say }: Context, job: string, { run, kept }: Logs, zone: string): void {
  const failure = kept.findLast(({ state }) => state === "failed" || state === "abandoned");
  if (failure === undefined || failure.slot === run?.slot) return;
  const command = `holdfast job logs ${nameArgument(job)} --at ${argumentFor(failure.slot, zone)}`;
  say(printable(`to see the last failure, run ${command}`));
}

async function showLogs(context: Context, job: string, options: LogsOptions): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const { at, failed = false } = options;
  const { definition } = await client.call("job.get", { job, runs: 0 });
  const zone = definition?.tz ?? "UTC";
  let logs = await client.call("job.output", { job, failed });
  if (at !== undefined)
    logs = await client.call("job.output", {
      job,
      slot: await slotAt(client, job, at, zone, logs),
    });
  const { run } = logs;
  if (json) printJson(logs);
  else if (run !== undefined) print(logsText(logs, job, run, zone));
  else if (at === undefined) say(printable(`${job} has no ${failed ? "failed " : ""}runs`));
  else
    say(
      printable(`${job} has no record of ${at.text} in ${zone}; holdfast job show lists the runs`),
    );
  if (!json) adviseOfFailure(context, job, logs, zone);
  return run?.attempts.some(hasOutput) ? EXIT.done : EXIT.negative;
}

export function logsCommand(): Command {
  const logs = clusterCommand("logs", "Show the command and output of a job's last run.")
    .argument("<name>")
    .addOption(
      new Option(
        "--at <time>",
        "the run of this scheduled time; without an offset, in the job's zone",
      ).argParser(writtenTime),
    )
    .addOption(new Option("--failed", "the last run with a failed attempt").conflicts("at"))
    .addHelpText("after", HELP);
  return action<LogsOptions>(logs, ([job = ""], options) =>
    withContext(options, context => showLogs(context, job, options)),
  );
}
