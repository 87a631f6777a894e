/** Builds the JSON that a receiver gets, with a `text` for chat services. */
import { formatDuration, plural } from "holdfast-protocol";
import { code, codeBlock, commandCode, prose } from "./chat-text.js";
import { type Event, MORE_PROBLEMS, TOKEN_EXPIRES, UNREACHABLE, within } from "./events.js";

interface Origin {
  readonly cluster?: string | undefined;
  readonly clusterId?: string | undefined;
  readonly namespace?: string | undefined;
}

export interface Layout extends Origin {
  readonly maxBytes?: number | undefined;
  /** Whether the text lists the problems without their details. */
  readonly isSummary?: boolean;
}

export interface Message extends Origin {
  readonly id: string;
  readonly text: string;
  readonly events: readonly (Event & { readonly output?: string })[];
}

/** In bytes. Slack splits a text after 4,000 characters, and ntfy accepts 4,096 bytes. */
export const MAX_TEXT_LENGTH = 3_800;
/** Beyond this part of its limit, the text lists problems without their details. */
const DETAILED_PART = 0.8;
/** The room for the sentence that counts the omitted problems. */
const LAST_LINE_BYTES = 100;
/** Each line is an element of a card in Teams, and a card may have 28 KB. */
const MAX_OUTPUT_LINES = 20;
const MAX_OUTPUT_CHARACTERS = 1_000;
const MAX_SHOWN_NAME_BYTES = 200;
const DEAD_ITEMS = "dead-items";
/** An older message says that it is late, and gives no advice that may be out of date. */
const LATE_MS = 300_000;
/** Turns off the automatic links and previews of Slack and Rocket.Chat. */
const NO_LINKS = { parse: "none", unfurl_links: false, unfurl_media: false, parseUrls: false };

/** An event belongs to only one message, so the first event identifies the message. */
export const idOf = ([first]: readonly Event[]): string | undefined => first?.id;

/** `nowMs` is the time of this attempt to deliver the message. */
export function messageOf(
  events: readonly Event[],
  outputs: ReadonlyMap<string, string> = new Map(),
  nowMs = 0,
  layout: Layout = {},
): Message {
  const complete = events.map(event => {
    const output = outputs.get(event.id);
    return output === undefined ? event : { ...event, output };
  });
  const ageMs = nowMs - (events[0]?.createdAtMs ?? nowMs);
  const { cluster, clusterId, namespace } = layout;
  const text = textOf(complete, ageMs, layout);
  return {
    text,
    id: idOf(events) ?? "",
    cluster,
    clusterId,
    namespace,
    events: complete,
    ...NO_LINKS,
  };
}

const isOutage = ({ code }: Event): boolean => code === UNREACHABLE || code === "no-majority";

function subjectOf({ kind, name, description, source }: Event): string {
  if (kind === "cluster") return "the cluster";
  const shown = (text: string): string => code(within(text, MAX_SHOWN_NAME_BYTES));
  const place = source?.split("/").at(-1);
  const label = [description, place].flatMap(text => (text ? [shown(text)] : [])).join(", ");
  return `${kind} ${shown(name)}${label === "" ? "" : ` (${label})`}`;
}

const lengthOf = ({ beganAtMs, endedAtMs = beganAtMs }: Event): number => endedAtMs - beganAtMs;

/** Returns what `affectedCount` counts. */
function unitOf({ code, kind }: Event): string {
  if (kind !== "queue") return kind === "partitions" ? kind : "waiting requests";
  if (code.startsWith("tenant-")) return "tenants";
  return code === "worker-failing" ? "workers" : "items";
}

function growthText(event: Event): string {
  const { grownFrom, affectedCount, tenantsGrownFrom, tenantCount } = event;
  // The two parts are equal if `affectedCount` counts tenants.
  const parts = new Set<string>();
  if (grownFrom !== undefined) parts.add(`from ${grownFrom} to ${affectedCount} ${unitOf(event)}`);
  if (tenantsGrownFrom !== undefined)
    parts.add(`from ${tenantsGrownFrom} to ${tenantCount} tenants`);
  const { stalledTenantsGrownFrom: stalledFrom, stalledTenantCount = 0 } = event;
  if (stalledFrom !== undefined)
    parts.add(`from ${stalledFrom} to ${plural(stalledTenantCount, "stalled tenant")}`);
  return parts.size === 0 ? "" : `, up ${[...parts].join(" and ")}`;
}

function headingOf(event: Event): string {
  if (event.event === "test") return `Test message about ${subjectOf(event)}`;
  const problem = event.severity === "critical" ? "critical problem" : "problem";
  const growth = growthText(event);
  const trend = growth === "" ? "continuing " : "growing ";
  const tense = event.event === "reminder" ? trend : event.gone ? "past " : "";
  const heading = `${tense}${problem}`;
  const subject = event.kind === "cluster" ? "" : ` with ${subjectOf(event)}`;
  const change = growth || (event.anotherTenant ? ", now for another tenant" : "");
  return `${heading.charAt(0).toUpperCase()}${heading.slice(1)}${subject}${change}`;
}

/** Returns the advice, followed by the command unless the advice already contains it. */
function adviceOf({ advice = "", command }: Event): string[] {
  if (command === undefined) return [prose(advice)];
  return [prose(advice, [command]), advice.includes(command) ? "" : (commandCode(command) ?? "")];
}

/** Returns the sentences about the work that is still undone at the end of a job's problem. */
function remainderOf({ unrepeated, advice = "", command }: Event): string[] {
  return unrepeated === undefined ? [] : [prose(advice, command === undefined ? [] : [command])];
}

/** `end` is present if the same message also reports the end of the problem. */
function beginningOf(
  event: Message["events"][number],
  end: Event | undefined,
  isLate: boolean,
): string {
  const {
    cause = `The code is ${event.code}.`,
    output,
    beganAtMs,
    createdAtMs = beganAtMs,
  } = event;
  const lines = [`${headingOf(event)}: ${prose(cause)}`];
  if (output !== undefined)
    lines.push(codeBlock([...output].slice(-MAX_OUTPUT_CHARACTERS).join(""), MAX_OUTPUT_LINES));
  const age = formatDuration(Math.max(0, createdAtMs - beganAtMs));
  if (end?.ending === "succeeded") lines.push("The job has succeeded since.");
  else if (end?.ending === "paused" || end?.ending === "removed")
    lines.push(`The job has been ${end.ending} since.`);
  else if (end !== undefined)
    lines.push(`The problem ended after ${formatDuration(lengthOf(end))}.`);
  else if (event.gone) lines.push(`The problem began ${age} ago, and is no longer present.`);
  else if (!isLate) lines.push(...adviceOf(event));
  if (end !== undefined) lines.push(...remainderOf(end));
  return lines.filter(line => line !== "").join("\n");
}

/** Describes ends that have the same subject and the same reason in one sentence. */
function endOf(first: Event, all: readonly Event[]): string {
  const duration = formatDuration(Math.max(0, ...all.map(lengthOf)));
  if (isOutage(first)) {
    const from = all.length === 1 ? ` from ${code(first.name)}` : "";
    return `Resolved: the cluster is available again${from}, after ${duration}.`;
  }
  if (first.code === MORE_PROBLEMS) return "Resolved: all problems are reported again.";
  // The finding also disappears when the token expires, which resolves nothing.
  if (first.code === TOKEN_EXPIRES)
    return "Closed: the reported tokens have expired, were revoked or are no longer in use.";
  const subject = subjectOf(first);
  // The warning also ends when the items expire, or when they have been dead for a day.
  if (first.code === DEAD_ITEMS)
    return `Closed: ${subject} contains no items that died in the last 24 hours. Older dead items may remain. Failed items may have succeeded on a retry, but items that expired or were deleted have not been processed.`;
  const problems = all.map(event => code(event.code)).join(" and ");
  switch (first.ending) {
    case "succeeded":
      return `Resolved: ${subject} has succeeded, which ends ${problems} after ${duration}.`;
    case "paused":
    case "removed":
      return `Closed: ${subject} was ${first.ending}, which ends ${problems} after ${duration}.`;
    default:
      return `Resolved: ${subject} no longer reports ${problems}, after ${duration}.`;
  }
}

function textOf(events: Message["events"], ageMs: number, layout: Layout): string {
  const { cluster, namespace, maxBytes = MAX_TEXT_LENGTH, isSummary = false } = layout;
  const scope = namespace === undefined ? "" : `, namespace ${code(namespace)}`;
  const title =
    cluster === undefined ? "" : `Cluster ${code(within(cluster, MAX_SHOWN_NAME_BYTES))}${scope}\n`;
  const room = maxBytes - Buffer.byteLength(title) - LAST_LINE_BYTES;
  const ends = new Map(events.filter(one => one.event === "ended").map(one => [one.problem, one]));
  const began = new Set(events.filter(one => one.event !== "ended").map(one => one.problem));
  const groupOf = (event: Event): string =>
    isOutage(event)
      ? UNREACHABLE
      : `${[MORE_PROBLEMS, TOKEN_EXPIRES, DEAD_ITEMS].indexOf(event.code)} ${event.kind} ${event.ending} ${event.name}`;
  const lone = [...ends.values()].filter(({ problem }) => !began.has(problem));
  const isLate = ageMs >= LATE_MS;
  const delay = `Delayed: this message describes the state of ${formatDuration(Math.max(0, ageMs))} ago. ${code("holdfast why")} lists the current problems.`;
  const paragraphs = isLate ? [delay] : [];
  let length = isLate ? delay.length + 2 : 0;
  let omitted = 0;
  for (const event of events) {
    let paragraph: string;
    if (event.event === "ended") {
      const group = lone.filter(other => groupOf(other) === groupOf(event));
      if (group[0] !== event) continue;
      paragraph = [endOf(event, group), ...group.flatMap(remainderOf).slice(0, 1)].join("\n");
    } else {
      const { output: _output, ...withoutOutput } = event;
      const end = ends.get(event.problem);
      const left = length === 0 ? room : maxBytes * DETAILED_PART - length;
      paragraph =
        (isSummary ? [] : [event, withoutOutput])
          .map(version => beginningOf(version, end, isLate))
          .find(text => Buffer.byteLength(text) <= left) ??
        `${headingOf(event)}: ${code(event.code)}`;
    }
    if (omitted > 0 || length + Buffer.byteLength(paragraph) > room) omitted++;
    else {
      paragraphs.push(paragraph);
      length += Buffer.byteLength(paragraph) + 2;
    }
  }
  if (omitted > 0)
    paragraphs.push(`${omitted} more began or ended. ${code("holdfast why")} lists the problems.`);
  else if (isSummary) paragraphs.push(`${code("holdfast why")} shows the details.`);
  return title + paragraphs.join("\n\n");
}
