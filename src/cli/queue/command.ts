/** The `queue` commands. */
import { type Command, Option } from "commander";
import type { Client, QueueSettings } from "holdfast-client";
import { formatDuration, plural, type WireResultOf } from "holdfast-protocol";
import { type CommonOptions, complain, withContext } from "../frame/context.js";
import { consistencyOf, LAST_KNOWN } from "../frame/last-known.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable, table, tableRows, terminalColumns, textOf } from "../frame/output/table.js";
import { painted, wrap } from "../frame/output/terminal.js";
import { defaultAsker } from "../frame/owner.js";
import { allPages } from "../frame/pages.js";
import {
  action,
  clusterCommand,
  durationMs,
  familyCommand,
  type MakeCommand,
  wholeNumber,
} from "../frame/program.js";
import { groups, items, purge, requeue } from "./contents.js";
import { dropQueueKeys } from "./drop-keys.js";
import { get } from "./item.js";
import { cancel, find } from "./keys.js";
import { prioritiesTable, prioritiesText } from "./priority-text.js";
import { push } from "./push.js";
import { limitsText, pauseText } from "./tenant-text.js";
import { tenants } from "./tenants.js";
import { keepDeadMs, oneName, type Rate, rate } from "./values.js";
import { work } from "./work.js";

type Shown = WireResultOf<"queue.list">["queues"][number];

const rowOf = (queue: Shown): string[] => [
  textOf(queue.name),
  String(queue.ready),
  String(queue.blocked),
  String(queue.delayed),
  String(queue.claimed),
  String(queue.dead),
  queue.oldestMs === undefined ? "" : formatDuration(queue.oldestMs),
  queue.waitingMs === undefined ? "" : formatDuration(queue.waitingMs),
  queue.workerCount === undefined ? "" : String(queue.workerCount),
];

function queuePauseText({ settings, pause }: Shown): string {
  if (!settings.paused) return "";
  return pause === undefined ? "paused" : pauseText(pause);
}

/** Returns text such as "12 tenants by label customer; default limits: 3 claimed". */
function tenantsText({ tenantSettings: settings, tenantCount = 0 }: Shown): string {
  if (settings === undefined) return "";
  const tenants = `${plural(tenantCount, "tenant")} by label ${settings.label}`;
  return `${tenants}; default limits: ${limitsText(settings)}`;
}

/** Returns text such as "rate limit 100 per 1 min: 100 used, next claim in 12 s". */
function rateText({ settings: { rateLimit, rateWindowMs = 0 }, rate }: Shown): string {
  if (rate === undefined) return "";
  const next =
    rate.limitedForMs === 0 ? "" : `, next claim in ${formatDuration(rate.limitedForMs)}`;
  return `rate limit ${rateLimit} per ${formatDuration(rateWindowMs)}: ${rate.used} used${next}`;
}

const HEAD = [
  "QUEUE",
  "READY",
  "BLOCKED",
  "DELAYED",
  "CLAIMED",
  "DEAD",
  "OLDEST",
  "WAITING",
  "WORKERS",
] as const;
/** In a terminal, these columns are omitted if they are zero for every queue. */
const RARE: ReadonlySet<string> = new Set(["BLOCKED", "DELAYED", "DEAD"]);

/** Formats one row per queue, with extra lines for its tenants, priorities, rate limit and pause. */
export function queuesTable(queues: readonly Shown[], columns = terminalColumns()): string {
  const all = queues.map(rowOf);
  const isShown = (name: string, at: number): boolean =>
    !(Number.isFinite(columns) && RARE.has(name) && all.every(row => row[at] === "0"));
  const head = HEAD.filter(isShown);
  const rows = all.map(row => row.filter((_, at) => isShown(HEAD[at] ?? "", at)));
  const dead = head.indexOf("DEAD");
  const paint = (cell: string, column: number): string =>
    column === dead && cell !== "0" ? painted(cell, "red") : cell;
  const [first = "", ...lines] = tableRows(head, rows, { columns, isWhole: true, paint });
  const shown = lines.map((line, at) => {
    const queue = queues[at];
    if (queue === undefined) return line;
    const indented = (text: string): string => wrap(printable(text), columns, PAUSE_INDENT);
    const pause = queuePauseText(queue);
    return [
      line,
      ...[tenantsText(queue), prioritiesText(queue), rateText(queue)]
        .filter(text => text !== "")
        .map(indented),
      ...(pause === "" ? [] : [painted(indented(pause), "yellow")]),
    ].join("\n");
  });
  return [first, ...shown].join("\n");
}

const PAUSE_INDENT = "  ";

type RecentWorkers = NonNullable<WireResultOf<"queue.inspect">["recentWorkers"]>;

function attemptsTable(workers: RecentWorkers): string {
  const rows = workers.map(({ owner, done, failed, isFailing, lastError = "" }) => [
    textOf(owner) || "-",
    String(done),
    isFailing === true ? `${failed} (others succeed)` : String(failed),
    textOf(lastError),
  ]);
  return `\nIn the last 15 minutes:\n${table(["WORKER", "DONE", "FAILED", "LAST ERROR"], rows)}`;
}

type LastFailure = NonNullable<WireResultOf<"queue.inspect">["lastFailure"]>;

const failureText = ({ itemId, sinceMs, error }: LastFailure): string =>
  `Last failure: item ${itemId}, ${formatDuration(sinceMs)} ago${error && ": "}${printable(textOf(error))}`;

function inspect(): Command {
  const command = clusterCommand("inspect", "Show one queue with its workers.")
    .alias("show")
    .argument("<name>");
  return action<CommonOptions>(command, ([name = ""], options) =>
    withContext(
      options,
      async ({ client, json, isCurrent, print, printJson }) => {
        const params = { name, workers: true, ...consistencyOf(isCurrent) };
        const found = await client.call("queue.inspect", params);
        if (json) printJson(found);
        else {
          const workers = (found.workers ?? []).map(owner => `\n  ${printable(owner)}`).join("");
          const parts = [
            queuesTable([found]),
            ...(found.priorities === undefined ? [] : [prioritiesTable(found.priorities)]),
            ...(found.claimable === undefined ? [] : [`Claimable now: ${found.claimable}`]),
            ...(found.dedupeKeys === undefined ? [] : [`Dedupe keys: ${found.dedupeKeys}`]),
            ...(found.expired === undefined ? [] : [`Expired dead items: ${found.expired}`]),
            ...(found.lastFailure === undefined ? [] : [failureText(found.lastFailure)]),
            ...(workers === "" ? [] : [`Workers:${workers}`]),
          ];
          print(parts.join("\n\n"));
          if (found.recentWorkers !== undefined) print(attemptsTable(found.recentWorkers));
        }
        return EXIT.done;
      },
      LAST_KNOWN,
    ),
  );
}

function list(): Command {
  const command = clusterCommand("list", "List queues and their item counts.")
    .alias("ls")
    .argument("[prefix]")
    .option("--include-empty", "with --json, also list the empty queues that are in use");
  return action<CommonOptions & { readonly includeEmpty?: boolean }>(
    command,
    ([prefix = ""], options) =>
      withContext(
        options,
        async ({ client, json, isCurrent, print, printJson }) => {
          // Programs may wait for an empty list, so `--json` contains empty queues only on request.
          const includeEmpty = !json || options.includeEmpty === true;
          const queues = await allPages(
            async place => {
              const found = await client.call("queue.list", {
                ...(prefix === "" ? {} : { prefix }),
                ...place,
                ...consistencyOf(isCurrent),
                workers: true,
                includeEmpty,
              });
              return { items: found.queues, more: found.more };
            },
            queue => queue.name,
          );
          if (json) printJson(queues);
          else if (queues.length > 0) print(queuesTable(queues));
          return EXIT.done;
        },
        LAST_KNOWN,
      ),
  );
}

interface ConfigureOptions extends CommonOptions {
  readonly maxAttempts?: number;
  readonly retry?: number;
  readonly retryMax?: number;
  readonly maxClaimed?: number;
  readonly rate?: Rate;
  readonly maxRun?: number;
  readonly maxItems?: number;
  readonly blockOnDead?: string;
  readonly keepDead?: number;
  readonly priorityLabel?: string;
  readonly priorities: boolean;
  readonly pause?: boolean;
  readonly resume?: boolean;
  readonly reason?: string;
  readonly owner?: string;
}

function settingsFrom(options: ConfigureOptions): Partial<QueueSettings> {
  const { maxAttempts, retry, retryMax, maxClaimed, maxRun, maxItems, blockOnDead } = options;
  const given = {
    maxAttempts,
    retryMs: retry,
    retryMaxMs: retryMax,
    maxClaimed,
    ...options.rate,
    maxRunMs: maxRun,
    maxItems,
    blockOnDead: blockOnDead === undefined ? undefined : blockOnDead === "yes",
    keepDeadMs: options.keepDead,
    priorityLabel: options.priorities ? options.priorityLabel : "",
    paused: options.pause === true ? true : options.resume === true ? false : undefined,
  };
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

/** Pauses the queue, and records who paused it and why. */
async function pause(
  client: Client,
  name: string,
  settings: Partial<QueueSettings>,
  { owner, reason }: ConfigureOptions,
): Promise<QueueSettings> {
  const why = reason === undefined ? {} : { why: reason };
  const by = owner ?? defaultAsker();
  return (await client.call("queue.configure", { name, ...settings, by, ...why })).settings;
}

function configure(): Command {
  const command = clusterCommand("configure", "Show or change the settings of a queue.")
    .argument("<name>")
    .option(
      "--max-attempts <n>",
      "number of failed attempts after which an item is dead",
      wholeNumber,
    )
    .option(
      "--retry <duration>",
      "delay before the first retry, doubled for each further retry",
      durationMs,
    )
    .option("--retry-max <duration>", "maximum delay between retries", durationMs)
    .option("--max-claimed <n>", "maximum number of claimed items, or 0 for no limit", wholeNumber)
    .option(
      "--rate <n/duration>",
      'maximum claims in any such period by all workers together, such as 100/1m, or "off"',
      rate,
    )
    .option("--max-run <duration>", "maximum duration of a claim, or 0 for no limit", durationMs)
    .option("--max-items <n>", "maximum number of items in the queue", wholeNumber)
    .addOption(
      new Option(
        "--block-on-dead <answer>",
        "whether a dead item blocks its group (initially yes)",
      ).choices(["yes", "no"]),
    )
    .option(
      "--keep-dead <duration>",
      'delete dead items after this time, at least 10m, or "forever"',
      keepDeadMs,
    )
    .option(
      "--priority-label <name>",
      "the label that contains an item's priority: high, normal or low",
      oneName("label"),
    )
    .addOption(
      new Option("--no-priorities", "turn priorities off for new items").conflicts("priorityLabel"),
    )
    .option("--pause", "stop delivering items to workers")
    .option("--reason <text>", "reason for --pause, shown by queue list and why")
    .option("--owner <text>", "your name, recorded with --pause (default user@host)")
    .option("--resume", "resume a paused queue");
  return withConfigureAction(command);
}

function withConfigureAction(command: Command): Command {
  return action<ConfigureOptions>(command, ([name = ""], options) =>
    withContext(options, async ({ client, json, print, printJson }) => {
      const changed = settingsFrom(options);
      if ((options.reason ?? options.owner) !== undefined && changed.paused === undefined)
        return complain("--reason and --owner apply only to --pause", options);
      const queue = client.queue(name);
      const isAsked = Object.keys(changed).length === 0;
      const settings = isAsked
        ? (await queue.inspect()).settings
        : changed.paused === true
          ? await pause(client, name, changed, options)
          : await queue.configure(changed);
      if (json) printJson(settings);
      else
        print(
          table(
            ["SETTING", "VALUE"],
            Object.entries(settings).map(([k, v]) => [k, `${v}`]),
          ),
        );
      return EXIT.done;
    }),
  );
}

export const queueCommand: MakeCommand = command =>
  familyCommand("queue", "Push, process and manage the items of work queues.", [
    push(),
    work(command),
    list(),
    inspect(),
    groups(),
    tenants(),
    items(),
    get(),
    find(),
    cancel(),
    requeue(),
    purge(),
    dropQueueKeys(),
    configure(),
  ]);
