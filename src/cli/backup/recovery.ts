/** `recovery` shows the last restore, and ends the precautions that follow it. */
import type { Command } from "commander";
import type { Client } from "holdfast-client";
import {
  formatDuration,
  jumpText,
  plural,
  restoreText,
  type WireResultOf,
} from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { endpointsOption, namespaceOf, prefixOf, rootOf, rootOption } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { table, terminalColumns, textOf } from "../frame/output/table.js";
import { wrap } from "../frame/output/terminal.js";
import { defaultAsker } from "../frame/owner.js";
import { allPages } from "../frame/pages.js";
import { action, clusterCommand, durationWithin, familyCommand } from "../frame/program.js";
import { allSequences, type ListedSequence } from "../sequence/read.js";

type Restore = NonNullable<WireResultOf<"recovery.get">["restore"]>;

interface UpdateOptions extends CommonOptions {
  readonly reason?: string;
  readonly force?: boolean;
}

const NEVER_RESTORED = "the cluster has no record of a restore";

const paragraph = (text: string): string => wrap(text, terminalColumns());

/** A context whose client uses full names, even if the endpoints select a namespace. */
interface WholeCluster extends Context {
  /** The start of the full names in the endpoints' namespace. Empty outside a namespace. */
  readonly prefix: string;
  /** The option that keeps a suggested command in the namespace. Empty outside a namespace. */
  readonly own: string;
  /** The option that takes a suggested command out of the namespace. Often empty. */
  readonly root: string;
}

/** Leaves the namespace, because a restore's precautions apply to the names of all namespaces. */
function onWholeCluster(
  options: CommonOptions,
  act: (context: WholeCluster) => Promise<number>,
): Promise<number> {
  const namespace = namespaceOf(options.endpoints);
  const outside = namespace === "" ? options : { ...options, endpoints: rootOf(options.endpoints) };
  return withContext(outside, context => {
    if (namespace !== "")
      context.say(`recovery applies to the whole cluster, not only to the namespace ${namespace}`);
    const own = namespace === "" ? "" : endpointsOption(options);
    return act({ ...context, prefix: prefixOf(options.endpoints), own, root: rootOption(options) });
  });
}

/**
 * Returns the namespace's own objects, with relative names. A full name must never be shown in a
 * namespace, because a command with the same endpoints would add the prefix again.
 */
const within = <Named extends { readonly name: string | Uint8Array }>(
  prefix: string,
  all: readonly Named[],
): Named[] =>
  all
    .filter(({ name }) => Buffer.from(name).toString().startsWith(prefix))
    .map(one => ({ ...one, name: one.name.slice(prefix.length) }));

const audited = ({ reason }: UpdateOptions) => ({
  by: defaultAsker(),
  ...(reason === undefined ? {} : { why: reason }),
});

/** Returns the sequences that have issued no number since the restore. */
const unusedSequences = async (client: Client): Promise<ListedSequence[]> =>
  (await allSequences(client)).filter(({ lowestNumber }) => lowestNumber !== undefined);

const isHeld = (sequence: ListedSequence): boolean => sequence.isHeld === true;

const sequenceTable = (sequences: readonly ListedSequence[]): string =>
  table(
    ["SEQUENCE", "IN THE RESTORED DATA", "NEXT", "HELD"],
    sequences.map(one => [
      textOf(one.name),
      String(one.lowestNumber),
      String(one.nextNumber),
      isHeld(one) ? "yes" : "no",
    ]),
  );

const quietText = ({ quietForMs }: Restore): string =>
  quietForMs === 0
    ? "The quiet time has ended."
    : `The quiet time ends in ${formatDuration(quietForMs)}. Until then, the cluster grants no locks, runs or items, and issues no numbers.`;

const QUIET_ADVICE =
  "By default, the quiet time is the longest TTL of a lock or item that the data records. " +
  "Once all programs with long TTLs have stopped, you can shorten it with holdfast recovery quiet-time.";

const SET = "holdfast seq NAME --set NUMBER --after-restore";

const holdAdvice = ({ own }: WholeCluster): string =>
  "Sequences are held. Set each sequence that your programs use, even if it is not listed, to one " +
  "more than the highest number that your application has stored: " +
  `${SET}${own}. Then, or if you use no sequences, run holdfast recovery release-sequences` +
  (own === "" ? "" : ", but only once the sequences of all other namespaces are set too") +
  ". Until then, queue items and runs that need a number fail, and can use up their attempts.";

const outsideText = (count: number, root: string): string =>
  `holdfast recovery status${root} lists ${plural(count, "sequence")} outside this namespace`;

const heldQueuesText = (count: number, root: string): string =>
  `the workers of ${plural(count, "queue")} with keepDeadMs have not run since the restore, so ` +
  "their sequences may be missing from the list; if you have set all their sequences, or they use " +
  "none, run release-sequences with --force; to let them run first, find the queues with holdfast " +
  `why${root}, and configure them with --keep-dead forever`;

async function showStatus(context: WholeCluster): Promise<number> {
  const { client, json, print, printJson, prefix, root } = context;
  const { restore } = await client.call("recovery.get", {});
  const isRecovering = restore !== undefined && (restore.holdsSequences || restore.quietForMs > 0);
  const all = isRecovering ? await unusedSequences(client) : [];
  const sequences = within(prefix, all);
  const sequencesOutside = all.length - sequences.length;
  if (json) printJson({ restore, sequences, ...(prefix === "" ? {} : { sequencesOutside }) });
  else if (restore === undefined) print(NEVER_RESTORED);
  else {
    const parts = [paragraph(`${restoreText(restore)} ${quietText(restore)}`)];
    if (restore.quietForMs > 0) parts.push(paragraph(QUIET_ADVICE));
    if (restore.holdsSequences) parts.push(paragraph(holdAdvice(context)));
    else if (isRecovering && restore.jumpingSequences !== undefined)
      parts.push(paragraph(jumpText(restore.jumpingSequences)));
    if (restore.heldQueues !== undefined)
      parts.push(paragraph(`Note that ${heldQueuesText(restore.heldQueues, root)}.`));
    if (sequences.length > 0) parts.push(sequenceTable(sequences));
    if (sequencesOutside > 0) parts.push(`${outsideText(sequencesOutside, root)}.`);
    print(parts.join("\n\n"));
  }
  return EXIT.done;
}

const status = (): Command =>
  action<CommonOptions>(
    clusterCommand(
      "status",
      "Show the last restore, the quiet time and the unused sequences.",
    ).aliases(["show", "list"]),
    (_, options) => onWholeCluster(options, showStatus),
  );

const QUIET_HELP = `
A program may still be working under a lock, run or item that the lost cluster
granted, until its TTL has passed. If the quiet time ends earlier, that lock can
have two holders, and only fencing tokens protect your data. Sequences that are
not held also begin to issue numbers. A quiet time that has ended cannot be
started again.`;

const riskText = (totalMs: number): string =>
  `The quiet time lasts ${formatDuration(totalMs)} in total. If a program with a longer TTL was ` +
  "running when the cluster was lost, its lock can have two holders until that TTL has passed.";

const quietMsOf = durationWithin("0", "24h");

function quietTime(): Command {
  const command = clusterCommand("quiet-time", "Shorten or extend the quiet time after a restore.")
    .argument("<duration>", "the time from now until locks are granted, or 0", quietMsOf)
    .option("--reason <text>", "reason to record in the audit log")
    .addHelpText("after", QUIET_HELP);
  return action<UpdateOptions>(command, ([duration = ""], options) => {
    const quietMs = quietMsOf(duration);
    return onWholeCluster(options, async ({ client, json, print, printJson, say }) => {
      const before = await client.call("recovery.get", {});
      if ((before.restore?.quietForMs ?? 0) === 0) {
        if (json) printJson(before);
        else say(before.restore === undefined ? NEVER_RESTORED : "the quiet time has ended");
        return EXIT.negative;
      }
      const { restore } = await client.call("recovery.update", { quietMs, ...audited(options) });
      if (json) printJson({ restore });
      else if (restore !== undefined)
        print(paragraph(`${quietText(restore)} ${riskText(restore.quietMs ?? restore.sinceMs)}`));
      return EXIT.done;
    });
  });
}

function holdSequences(): Command {
  const description = "Hold every sequence until it is set. Works only in the quiet time.";
  const command = clusterCommand("hold-sequences", description).option(
    "--reason <text>",
    "reason to record in the audit log",
  );
  return action<UpdateOptions>(command, (_, options) =>
    onWholeCluster(options, async context => {
      const { client, json, print, printJson, say } = context;
      const params = { holdSequences: true, ...audited(options) };
      const { restore } = await client.call("recovery.update", params);
      if (json) printJson({ restore });
      else if (restore?.holdsSequences === true) print(paragraph(holdAdvice(context)));
      else say(restore === undefined ? NEVER_RESTORED : "the quiet time has ended");
      return restore?.holdsSequences === true ? EXIT.done : EXIT.negative;
    }),
  );
}

const RELEASED = "no sequence is held any more, and a sequence that was not listed starts at 1";

const RELEASE_HELP = `
Afterwards, a sequence that the cluster does not know starts at 1, so first set
every sequence that was created after the backup.`;

/** Returns why the hold should not end yet, or null. */
async function objectionToRelease(context: WholeCluster): Promise<string | null> {
  const { client, json, print, prefix, own, root } = context;
  const all = (await unusedSequences(client)).filter(isHeld);
  const held = within(prefix, all);
  // --force would also release the sequences that this namespace does not list.
  if (all.length > held.length)
    return `${outsideText(all.length - held.length, root)} that must still be set`;
  if (held.length > 0) {
    if (!json) print(sequenceTable(held));
    return (
      `${plural(held.length, "sequence")} must still be set; use ${SET}${own}, ` +
      "or --force to continue at the numbers under NEXT"
    );
  }
  const { restore } = await client.call("recovery.get", {});
  if (restore?.holdsSequences !== true) return null;
  if (restore.quietForMs > 0)
    return (
      "workers have not run since the restore, so their sequences may be missing from the list; " +
      "end the quiet time, let them run, and check holdfast recovery status, or use --force"
    );
  return restore.heldQueues === undefined ? null : heldQueuesText(restore.heldQueues, root);
}

/** The cluster cannot tell why an item has failed, so every queue with dead items is listed. */
async function deadItemsText({ client, prefix, own, root }: WholeCluster): Promise<string> {
  const queues = await allPages(
    async place => {
      const { queues: items, more } = await client.call("queue.list", place);
      return { items, more };
    },
    ({ name }) => name,
  );
  const all = queues.filter(({ dead }) => dead > 0);
  const rows = within(prefix, all).map(({ name, dead }) => [textOf(name), String(dead)]);
  const outside =
    all.length === rows.length
      ? ""
      : `\n\nQueues outside this namespace contain dead items; see holdfast queue list${root}.`;
  if (rows.length === 0) return outside;
  const advice =
    "These queues contain dead items, which may have failed because of the hold. Check their " +
    `errors with holdfast queue items QUEUE${own} --dead, and then use holdfast queue requeue${own}.`;
  return `\n\n${paragraph(advice)}\n\n${table(["QUEUE", "DEAD"], rows)}${outside}`;
}

async function release(client: Client, options: UpdateOptions): Promise<void> {
  // A node of the previous release holds no queues, and would reject the parameter.
  const { restore } = await client.call("recovery.get", {});
  const forced = options.force === true && restore?.heldQueues ? { releaseQueues: true } : {};
  await client.call("recovery.update", { releaseSequences: true, ...forced, ...audited(options) });
}

function releaseSequences(): Command {
  const command = clusterCommand("release-sequences", "End the hold on sequences after a restore.")
    .option("--force", "even in the quiet time, and even if some sequences have not been set")
    .option("--reason <text>", "reason to record in the audit log")
    .addHelpText("after", RELEASE_HELP);
  return action<UpdateOptions>(command, (_, options) =>
    onWholeCluster(options, async context => {
      const { client, json, print, printJson, say } = context;
      const objection = options.force === true ? null : await objectionToRelease(context);
      if (objection !== null) say(`nothing was released, because ${objection}`);
      else await release(client, options);
      if (json) printJson({ released: objection === null });
      else if (objection === null) print(RELEASED + (await deadItemsText(context)));
      return objection === null ? EXIT.done : EXIT.negative;
    }),
  );
}

export const recoveryCommand = (): Command =>
  familyCommand("recovery", "Show or end the precautions after a restore.", [
    status(),
    quietTime(),
    holdSequences(),
    releaseSequences(),
  ]);
