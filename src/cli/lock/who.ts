/**
 * `who` shows a lock's holders, waiters and previous holders. With --json, the lists are not
 * truncated.
 */
import type { Command } from "commander";
import {
  type Client,
  type Holder,
  HoldfastError,
  type Leader,
  type LockInfo,
  type Transition,
} from "holdfast-client";
import { formatDuration, ordinal, plural, type WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { type InspectedLock, inspectLock, LAST_KNOWN } from "../frame/last-known.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { describeQuiet, holderName, isInLockDelay } from "../frame/output/holders.js";
import { isSequencedIn, keySections } from "../frame/output/related-keys.js";
import { printable, tableRows, terminalColumns } from "../frame/output/table.js";
import { painted, wrap } from "../frame/output/terminal.js";
import { action, clusterCommand } from "../frame/program.js";
import { describeLastRun } from "../job/last-run.js";
import { describeRuns, runsOf } from "./job-runs.js";
import { describeLookalike } from "./lookalikes.js";

/** The maximum length of each list in text output. --json shows everything. */
const SHOWN = 10;

const labels = (holder: Holder): string =>
  Object.entries(holder.labels ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");

/** Returns text such as "jobs/42 is held, 2 waiting". */
export function headline(info: LockInfo): string {
  const { name, rule, holders, holderCount, waiterCount, quietForMs } = info;
  const line = waiterCount === 0 ? "" : `, ${waiterCount} waiting`;
  const shown = printable(name);
  const [first] = holders;
  if (first !== undefined && holders.every(isInLockDelay))
    return `${shown} is in lock-delay for ${formatDuration(first.shutForMs ?? 0)}: it has no holder${line}`;
  const quiet = quietForMs === undefined ? "" : `; ${describeQuiet(quietForMs)}`;
  if (rule.kind === "semaphore")
    return `${shown} is held by ${holderCount} of at most ${rule.permits ?? "?"}${line}${quiet}`;
  if (holderCount === 0) return `${shown} is free${line}${quiet}`;
  if (first?.mode === "shared")
    return `${shown} is held by ${plural(holderCount, "reader")}${line}`;
  return `${shown} is held${line}`;
}

/**
 * Returns the name of the chosen successor, or the successor's key if the successor is no longer
 * waiting.
 */
function successor(key: string, waiters: readonly Holder[]): string {
  const chosen = waiters.find(one => one.key === key);
  return chosen === undefined ? printable(key) : `${holderName(chosen)} (token ${chosen.token})`;
}

/** Returns the extra lines that are printed below a holder's row. */
function remarks(
  holder: Holder,
  waiters: readonly Holder[],
  { proclaims = "", isWaiting = false } = {},
): string[] {
  const { progress, asked, endsInMs } = holder;
  const said = [];
  if (proclaims !== "") said.push(`value: ${printable(proclaims)}`);
  const life = describeLife(holder);
  // Show a waiter's last keep-alive only if its next keep-alive is overdue.
  if (life !== "" && (!isWaiting || isSilent(holder))) said.push(life);
  if (progress !== undefined && progress !== "")
    said.push(`progress: ${printable(progress)}${unchanged(holder)}`);
  if (asked !== undefined) {
    const by = asked.by === undefined ? "" : ` by ${printable(asked.by)}`;
    const why = asked.why === undefined ? "" : ` (${printable(asked.why)})`;
    const left = asked.graceMs > 0 ? `; ${formatDuration(asked.graceMs)} left` : "";
    const then = asked.breaks === true ? ", then the lock is broken" : "";
    const { toKey } = asked;
    const to = toKey === undefined ? "" : ` to ${successor(toKey, waiters)}`;
    said.push(`asked to release the lock${to}${by}${why}${left}${then}`);
  }
  if (endsInMs !== undefined && asked?.breaks !== true)
    said.push(`expires in ${formatDuration(endsInMs)} at the latest, even if its lease is renewed`);
  return said;
}

/**
 * Returns whether a keep-alive is overdue. Clients send one every third of the TTL, so a gap of
 * half the TTL is abnormal.
 */
const isSilent = ({ ttlMs = 0, aliveMs = 0 }: Pick<Holder, "ttlMs" | "aliveMs">): boolean =>
  ttlMs > 0 && aliveMs >= ttlMs / 2;

/** Returns text such as "last keep-alive 61 s ago, expires in 29 min", or "" if unknown. */
function describeLife({ ttlMs = 0, remainingMs, aliveMs }: Holder): string {
  if (remainingMs === undefined) return "";
  const ends = `expires in ${formatDuration(remainingMs)}`;
  // The leader is new, or the lease is lengthened and needs no keep-alives.
  if (aliveMs === undefined) return ends;
  const seen = `last keep-alive ${formatDuration(aliveMs)} ago, ${ends}`;
  return isSilent({ ttlMs, aliveMs }) ? `${seen}; the client has probably crashed` : seen;
}

const unchanged = ({ progressMs }: Holder): string =>
  progressMs === undefined ? "" : ` (unchanged for ${formatDuration(progressMs)})`;

/** Aligns remarks with the second column. */
const REMARK_INDENT = " ".repeat(7);

type Row = readonly [place: string, one: Holder, remarks: readonly string[]];

/**
 * Formats the requests as a table. The LABELS column appears only if a request has labels, and the
 * MODE column only if a request is shared.
 */
function requestTable(rows: readonly Row[]): string {
  const isLabelled = rows.some(([, one]) => labels(one) !== "");
  const isMixed = rows.some(([, one]) => one.mode === "shared");
  const head = ["PLACE", "TOKEN", "LEASE", "DURATION"];
  if (isMixed) head.push("MODE");
  head.push("OWNER");
  if (isLabelled) head.push("LABELS");
  const cells = rows.map(([place, one]) => [
    place,
    String(one.token),
    one.lease ?? "",
    formatDuration(one.sinceMs),
    ...(isMixed ? [one.mode ?? "exclusive"] : []),
    one.owner ?? "",
    ...(isLabelled ? [labels(one)] : []),
  ]);
  const paint = (cell: string, column: number, at: number): string => {
    const one = rows[at]?.[1];
    if (column !== 0 || one === undefined) return cell;
    return painted(cell, isInLockDelay(one) ? "yellow" : isSilent(one) ? "red" : "green");
  };
  const [first = "", ...lines] = tableRows(head, cells, { isWhole: true, paint });
  const shown = lines.flatMap((line, at) => [
    line,
    ...(rows[at]?.[2] ?? []).map(remark => wrap(remark, terminalColumns(), REMARK_INDENT)),
  ]);
  return [first, ...shown].join("\n");
}

const more = (all: number, shown: number, what: string): string =>
  all > shown ? `\n… and ${all - shown} more ${what}` : "";

/** Explains why a request is waiting although the lock is free. */
const WAITS_ELSEWHERE = "also waiting for other locks in the same request";

/**
 * Formats the holders and then the waiters. The waiters come last, so that a truncated list of
 * waiters is at the end of the output.
 */
function describeQueue(info: LockInfo, proclaims: string): string {
  const holders = info.holders.slice(0, SHOWN);
  const waiters = info.waiters.slice(0, SHOWN);
  if (holders.length + waiters.length === 0) return "";
  const isFree = info.holderCount === 0 && info.quietForMs === undefined;
  const rows = [
    ...holders.map((one, at): Row => {
      const place = isInLockDelay(one) ? "delay" : "holds";
      return [place, one, remarks(one, info.waiters, at === 0 ? { proclaims } : {})];
    }),
    ...waiters.map((one, at): Row => {
      const said = remarks(one, info.waiters, { isWaiting: true });
      return [ordinal(at + 1), one, at === 0 && isFree ? [...said, WAITS_ELSEWHERE] : said];
    }),
  ];
  const hidden =
    more(info.holderCount, holders.length, "holders") +
    more(info.waiterCount, waiters.length, "waiting");
  return `\n\n${requestTable(rows)}${hidden}`;
}

/** Returns text such as "broken by ops (stuck)" or "released before a break by ops (stuck)". */
export function describeEnd(end: Pick<Transition, "reason" | "by" | "why" | "pendingBreak">) {
  const { by, why } = end.pendingBreak ?? end;
  const reason = end.pendingBreak === undefined ? end.reason : `${end.reason} before a break`;
  const who = by === undefined ? "" : ` by ${printable(by)}`;
  return `${reason}${who}${why === undefined ? "" : ` (${printable(why)})`}`;
}

function describePast({ recent }: LockInfo): string {
  if (recent.length === 0) return "";
  const shown = recent.slice(0, SHOWN);
  const rows = shown.map(past => [
    `${formatDuration(past.sinceMs)} ago`,
    String(past.token),
    formatDuration(past.heldMs),
    past.owner ?? "",
    describeEnd(past),
  ]);
  const head = ["ENDED", "TOKEN", "HELD FOR", "OWNER", "REASON"];
  const [first = "", ...lines] = tableRows(head, rows, { isWhole: true });
  const withErrors = lines.flatMap((line, at) => {
    const error = shown[at]?.error;
    if (error === undefined) return [line];
    const text = at > 0 && error === shown[at - 1]?.error ? "the same" : printable(error);
    return [line, wrap(`error: ${text}`, terminalColumns(), REMARK_INDENT)];
  });
  return `\n\n${[first, ...withErrors].join("\n")}`;
}

function describeIgnored({ ignored: all, relatedKeys = {} }: InspectedLock): string {
  const ignored = all.filter(key => !isSequencedIn(relatedKeys, key));
  if (ignored.length === 0) return "";
  const keys = ignored
    .slice(0, SHOWN)
    .map(key => `  ${printable(key)}`)
    .join("\n");
  const hidden = more(ignored.length, SHOWN, "such keys");
  return `\n\nOther keys below this name, without effect on the lock:\n${keys}${hidden}`;
}

/**
 * Formats the lock as text. `leader` contains the value that the first holder has published, if
 * any.
 */
export function describeLock(info: InspectedLock, leader: Leader | null): string {
  const [first] = info.holders;
  // A key that was appended on a lease counts as a leader, but its value may be a secret.
  const isAppended = first?.cannotBeNotified === true && /\/\d{20}$/.test(first.key);
  const proclaims = leader !== null && leader.key === first?.key && !isAppended ? leader.value : "";
  const sections = keySections(info.relatedKeys);
  // A first line that only says "free" would mislead an operator whose program locks by key. A
  // lock with a history is in use, and probably guards the key of the same name.
  const isIdle = info.holderCount + info.waiterCount + info.recent.length === 0;
  const leading = isIdle ? sections.shift() : undefined;
  const top =
    leading === undefined
      ? headline(info) + describeQueue(info, proclaims)
      : `${leading.heading}; the lock ${headline(info)}\n\n${leading.body}`;
  const keys = sections.map(({ heading, body }) => `\n\n${heading}:\n${body}`).join("");
  return top + keys + describePast(info) + describeIgnored(info);
}

const HELP = `
If NAME is a scheduled job, its runs in progress are listed. Each run has
its own lock, whose name you can also pass to this command.
If NAME is a key or a directory of sequenced keys, those keys are listed with
their leases, but without their values.
Times are measured in cluster time, which stops while there is no leader.
Exit codes: 0 the lock is held; 1 it is free, even if a run of the job is in
progress or a key has this name.`;

export function who(): Command {
  const command = clusterCommand(
    "who",
    "Show the holders, waiters and recent history of a lock or election.",
  )
    .argument("<name>")
    .addHelpText("after", HELP);
  return action<CommonOptions>(command, ([name = ""], options) =>
    withContext(
      options,
      context => (context.isCurrent ? showNow(context, name) : showLastKnown(context, name)),
      LAST_KNOWN,
    ),
  );
}

async function showNow(context: Context, name: string): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const [info, leader] = await Promise.all([
    inspectLock(client, name, true),
    client.election(name).leader(),
  ]);
  const runs = await runsOf(client, info);
  const unused = isUnused(info) && runs.length === 0 ? await otherUses(client, name) : null;
  const beside = {
    ...(leader?.value ? { proclaims: leader.bytes } : {}),
    ...(runs.length > 0 ? { runs } : {}),
    ...(unused === null ? {} : { uses: unused.uses, similar: unused.similar }),
  };
  if (json) printJson({ ...info, ...beside });
  else {
    const last = info.holderCount === 0 ? await describeLastRun(client, name) : "";
    const uses = unused === null ? "" : describeUses(info, unused);
    print(describeLock(info, leader) + uses + describeRuns(runs) + last);
  }
  const twin = await describeLookalike(client, name);
  if (twin !== "") say(twin);
  return info.holders.some(one => !isInLockDelay(one)) ? EXIT.done : EXIT.negative;
}

/** Shows one node's last known state of the lock. Elections and job runs are not shown. */
async function showLastKnown(context: Context, name: string): Promise<number> {
  const info = await inspectLock(context.client, name, false);
  if (context.json) context.printJson(info);
  else context.print(describeLock(info, null));
  return EXIT.done;
}

const isUnused = ({ holderCount, waiterCount, recent, ignored, quietForMs }: LockInfo): boolean =>
  holderCount + waiterCount + recent.length + ignored.length === 0 && quietForMs === undefined;

type Explained = WireResultOf<"diagnosis.explain">;

/**
 * Looks up other resources that are called `name` or have a similar name. Returns null if the
 * request fails.
 */
async function otherUses(client: Client, name: string): Promise<Explained | null> {
  try {
    return await client.call("diagnosis.explain", { name });
  } catch (error) {
    if (error instanceof HoldfastError) return null;
    throw error;
  }
}

/** Lists any other resources with the name of an unused lock. */
function describeUses({ name, relatedKeys }: InspectedLock, { answer, uses }: Explained): string {
  const shown = printable(name);
  // The answer would repeat the description of the keys.
  if (uses.length === 0 && relatedKeys === undefined)
    return `\n\n${wrap(printable(answer), terminalColumns())}`;
  // Leave out jobs, because a job's last run is shown separately.
  const others = uses.filter(({ kind }) => kind !== "job");
  const states = others.map(({ kind, state }) => {
    const text = `${shown} is a ${kind === "partitions" ? "partition set" : kind}: ${printable(state)}`;
    return `\n\n${wrap(text, terminalColumns())}`;
  });
  return states.join("");
}
