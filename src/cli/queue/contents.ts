/** `queue groups|items|requeue|purge`. */

import { type Command, InvalidArgumentError, Option } from "commander";
import type { Client, ListingOptions, QueueGroup, StoredItem } from "holdfast-client";
import { formatDuration, withoutStack } from "holdfast-protocol";
import { isoTime } from "../../cron/index.js";
import { EMPTY_PREFIX, removeAll } from "../frame/bulk.js";
import { type CommonOptions, complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable, table, textOf } from "../frame/output/table.js";
import { defaultAsker } from "../frame/owner.js";
import { allPages } from "../frame/pages.js";
import { action, clusterCommand, wholeNumber } from "../frame/program.js";
import { tenantName } from "./tenant-text.js";
import { oneName } from "./values.js";

interface FilterOptions extends CommonOptions {
  readonly group?: string;
  readonly tenant?: string;
}

const groupName = oneName("group");
const oneTenant = oneName("tenant");

const filterOf = ({ group, tenant }: FilterOptions) => ({
  ...(group === undefined ? {} : { group }),
  ...(tenant === undefined ? {} : { tenant }),
});

/** Returns the flag that limits the command to a part of the queue, or null. */
const filterFlag = ({ group, tenant }: FilterOptions): string | null =>
  tenant !== undefined ? "--tenant" : group !== undefined ? "--group" : null;

const ofTenant = ({ tenant }: FilterOptions): string =>
  tenant === undefined ? "" : ` of tenant ${tenantName(tenant)}`;

const inGroup = ({ group }: FilterOptions): string =>
  group === undefined ? "" : ` in group ${printable(group)}`;

function groupStateText({ state, owner, dueInMs }: QueueGroup): string {
  if (dueInMs !== undefined) return `${state} in ${formatDuration(dueInMs)}`;
  return owner === undefined ? state : `${state} by ${owner}`;
}

const groupRow = (group: QueueGroup): string[] => [
  group.group,
  groupStateText(group),
  String(group.backlog),
  String(group.dead),
  group.ageMs === undefined ? "" : formatDuration(group.ageMs),
  String(group.itemId ?? ""),
  group.error ?? "",
];

export function groups(): Command {
  const command = clusterCommand("groups", "List the groups of a queue, worst first.")
    .argument("<name>")
    .option("--group <name>", "only this group", groupName)
    .option("--limit <n>", "maximum number of groups, up to 10000 (default 20)", wholeNumber);
  return action<ItemsOptions>(command, ([name = ""], options) =>
    withContext(options, async ({ client, json, print, printJson, say }) => {
      const { limit = 20 } = options;
      const { groups, total } = await client.queue(name).groups({ limit, ...filterOf(options) });
      const head = ["GROUP", "STATE", "BACKLOG", "DEAD", "AGE", "ITEM", "LAST ERROR"];
      if (json) printJson(groups);
      else if (groups.length > 0) print(table(head, groups.map(groupRow)));
      else
        say(`${printable(name)} has no backlog or dead items${inGroup(options) || " in groups"}`);
      if (total > groups.length && !json)
        say(`showing ${groups.length} of ${total} groups; use --limit or --group to see others`);
      return groups.length > 0 ? EXIT.done : EXIT.negative;
    }),
  );
}

export function stateText({ state, atMs, dueInMs }: StoredItem): string {
  if (state !== "delayed" || dueInMs === undefined) return state;
  return atMs === undefined
    ? `delayed for ${formatDuration(dueInMs)}`
    : `delayed until ${isoTime(atMs)}`;
}

export const labelsText = ({ labels = {} }: StoredItem): string =>
  Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(",");

/** An item keeps its error through a crash, so the error alone would mislead. */
function errorText({ error: stored = "", crashes, superseded }: StoredItem): string {
  const error = withoutStack(stored);
  const text =
    crashes === undefined || error === "" ? error : `crashes: ${crashes}; earlier: ${error}`;
  return superseded ? `superseded${text && "; "}${text}` : text;
}

type Column = readonly [title: string, cellOf: (item: StoredItem) => string];

const itemRow = (item: StoredItem, more: readonly Column[]): string[] => [
  String(item.id),
  stateText(item),
  String(item.attempt),
  formatDuration(item.ageMs),
  item.group ?? "",
  item.owner ?? "",
  errorText(item),
  ...more.map(([, cellOf]) => cellOf(item)),
  item.text,
];

export function itemsTable(found: readonly StoredItem[], withKeys: boolean): string {
  const more: Column[] = [];
  if (found.some(item => item.priority !== undefined))
    more.push(["PRIORITY", item => item.priority ?? "normal"]);
  if (withKeys) more.push(["KEY", item => item.dedupeKey ?? ""]);
  if (found.some(item => item.labels !== undefined)) more.push(["LABELS", labelsText]);
  const head = ["ID", "STATE", "ATTEMPTS", "AGE", "GROUP", "OWNER", "ERROR"];
  const rows = found.map(item => itemRow(item, more));
  return table([...head, ...more.map(([title]) => title), "VALUE"], rows);
}

interface ItemsOptions extends FilterOptions {
  readonly dead?: boolean;
  readonly state?: State;
  readonly newestFirst?: boolean;
  readonly showKeys?: boolean;
  readonly limit?: number;
}

type State = NonNullable<ListingOptions["state"]>;

const STATES: readonly State[] = ["waiting", "ready", "blocked", "delayed", "claimed", "dead"];

function itemState(input: string): State {
  const word = input.trim().toLowerCase();
  const state = STATES.find(one => one === (word === "running" ? "claimed" : word));
  if (state === undefined) throw new InvalidArgumentError(`use one of ${STATES.join(", ")}.`);
  return state;
}

export function items(): Command {
  const command = clusterCommand("items", "List the items of a queue, oldest first.")
    .argument("<name>")
    .option("--group <name>", "only the items of this group", groupName)
    .option("--tenant <name>", "only the items of this tenant", oneTenant)
    .option("--dead", "only dead items, which have used up their attempts")
    .addOption(
      new Option(
        "--state <state>",
        "only ready, blocked, delayed, claimed (running) or dead items; waiting means ready or blocked",
      )
        .argParser(itemState)
        .conflicts("dead"),
    )
    .option("--newest-first", "start with the last push, or with the dead item that died last")
    .option("--show-keys", "add a column with the dedupe keys that have a mode")
    .option("--limit <n>", "maximum number of items (default 20)", wholeNumber);
  return action<ItemsOptions>(command, ([name = ""], options) =>
    withContext(options, async ({ client, json, print, printJson, say }) => {
      const { limit = 20, dead, state = dead ? "dead" : undefined, newestFirst = false } = options;
      const found: StoredItem[] = [];
      let more = false;
      const which = { newestFirst, ...(state === undefined ? {} : { state }) };
      for await (const item of client.queue(name).items({ ...which, ...filterOf(options) })) {
        more = found.length >= limit;
        if (more) break;
        found.push(item);
      }
      const kind = `${state === undefined ? "" : `${state} `}items${ofTenant(options)}${inGroup(options)}`;
      if (json) printJson(found);
      else if (found.length > 0) print(itemsTable(found, options.showKeys === true));
      else say(`${printable(name)} has no ${kind}`);
      if (more && !json) say(`only the first ${limit} are shown; raise --limit to see more`);
      return found.length > 0 ? EXIT.done : EXIT.negative;
    }),
  );
}

interface ChoiceOptions extends FilterOptions {
  readonly all?: boolean;
  readonly dead?: boolean;
  readonly reason?: string;
}

/** Parses item IDs. Returns null if any of them is invalid. */
export function idsOf(words: readonly string[]): number[] | null {
  const ids = words.map(Number);
  return ids.every(id => Number.isSafeInteger(id) && id > 0) ? ids : null;
}

export function requeue(): Command {
  const command = clusterCommand("requeue", "Retry dead items.")
    .argument("<name>")
    .argument("[id...]", "item IDs; delayed items are retried immediately")
    .option("--group <name>", "the dead items of this group", groupName)
    .option("--tenant <name>", "the dead items of this tenant", oneTenant)
    .option("--all", "all dead items");
  return action<ChoiceOptions>(command, async ([name = "", ...words], options) => {
    const ids = idsOf(words);
    if (ids === null) return complain("item IDs must be positive integers", options);
    if (ids.length > 0 === (options.all === true || filterFlag(options) !== null))
      return complain("specify either item IDs, or --all, --group or --tenant", options);
    return withContext(options, async ({ client, json, print, printJson }) => {
      const which = ids.length > 0 ? ids : "dead";
      const requeued = await client.queue(name).requeue(which, filterOf(options));
      if (json) printJson({ requeued });
      else print(`requeued ${requeued}`);
      return requeued > 0 ? EXIT.done : EXIT.negative;
    });
  });
}

interface PurgeOptions extends ChoiceOptions {
  readonly prefix?: boolean;
  readonly waiting?: boolean;
  readonly includeDelayed?: boolean;
}

const SELECTIONS = ["waiting", "dead", "all"] as const;

/** Returns what is wrong with the choice of items, or null. */
function choiceProblem(ids: readonly number[], options: PurgeOptions): string | null {
  const selections = SELECTIONS.filter(one => options[one] === true).length;
  const flag = options.prefix === true && ids.length > 0 ? "--prefix" : filterFlag(options);
  if (flag !== null && (ids.length > 0 || selections === 0))
    return `use ${flag} with either --dead or --all, or with --waiting, and without item IDs`;
  if (options.includeDelayed === true && options.waiting !== true)
    return "use --include-delayed with --waiting";
  return selections + Math.sign(ids.length) === 1
    ? null
    : "specify exactly one of item IDs, --waiting, --dead and --all";
}

const queuesBelow = (client: Client, prefix: string): Promise<string[]> =>
  allPages(
    async place => {
      const { queues, more } = await client.call("queue.list", { prefix, ...place });
      return { items: queues.map(({ name }) => textOf(name)), more };
    },
    name => name,
  );

export function purge(): Command {
  const command = clusterCommand("purge", "Delete items.")
    .argument("<name>")
    .argument("[id...]", "item IDs")
    .option("--waiting", "all ready and blocked items; running items continue")
    .option("--include-delayed", "with --waiting, also the delayed items and retries")
    .option("--dead", "all dead items")
    .option("--all", "all items, including claimed ones")
    .option("--group <name>", "limit the selection to this group", groupName)
    .option("--tenant <name>", "limit the selection to this tenant", oneTenant)
    .option("--prefix", "apply the selection to every queue whose name begins with NAME")
    .option("--reason <text>", "reason to record in the audit log");
  return action<PurgeOptions>(command, async ([name = "", ...words], options) => {
    const ids = idsOf(words);
    if (ids === null) return complain("item IDs must be positive integers", options);
    if (options.prefix === true && name === "") return complain(EMPTY_PREFIX, options);
    const problem = choiceProblem(ids, options);
    if (problem !== null) return complain(problem, options);
    return withContext(options, async context => {
      const { client } = context;
      const which = SELECTIONS.find(one => options[one] === true) ?? ids;
      const { reason, includeDelayed = false } = options;
      const said = reason === undefined ? {} : { by: defaultAsker(), reason };
      return removeAll(
        context,
        options.prefix === true ? await queuesBelow(client, name) : [name],
        {
          remove: queue =>
            client.queue(queue).purge(which, { ...said, ...filterOf(options), includeDelayed }),
          text: count => `deleted ${count}`,
          field: "purged",
        },
      );
    });
  });
}
