/** The `member` commands and `move-leader` manage the cluster's members and its leader. */
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  type Client,
  type ClusterMembers,
  HoldfastError,
  type MembersChanged,
} from "holdfast-client";
import { shellWord } from "holdfast-protocol";
import {
  type CommonOptions,
  type Context,
  DEFAULT_TIMEOUT_MS,
  withContext,
} from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable, table } from "../frame/output/table.js";
import { action, clusterCommand, durationMs, familyCommand } from "../frame/program.js";
import { statusFrom } from "./member-status.js";
import { startLine } from "./start-line.js";

export type ClusterMember = ClusterMembers["members"][number];

export const NODE_TIMEOUT_MS = 2_000;
const ASK_AGAIN_MS = 250;
const SAY_AGAIN_MS = 5_000;
const START_WITHIN_MS = 600_000;
const URL_FORM = /^https?:\/\/(?:\[[0-9a-f:.]+\]|[a-z0-9._-]+):[0-9]{1,5}$/;

/**
 * The error codes that indicate a temporary condition. Requests that fail with these codes are
 * retried.
 */
const PENDING: readonly string[] = ["CHANGE_PENDING"];
const WHILE_WAITING: readonly string[] = [
  ...PENDING,
  "LEARNER_BEHIND",
  "WOULD_LOSE_QUORUM",
  "UNAVAILABLE",
  "NO_QUORUM",
];

interface AddOptions extends CommonOptions {
  readonly peerUrls: readonly string[];
  readonly clientUrls?: readonly string[];
  readonly promote?: boolean;
  readonly standby?: boolean;
  readonly wait?: number;
}

interface PromoteOptions extends CommonOptions {
  readonly replacing?: string;
  readonly wait?: number;
}

export function sorted(members: readonly ClusterMember[]): readonly ClusterMember[] {
  return [...members].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

export const roleOf = ({ role, standby }: ClusterMember): string =>
  standby === true ? "standby" : role;

/** Parses and normalizes a list of URLs such as `http://a:1/,http://b:1`. */
function urls(text: string): readonly string[] {
  const list = text.split(",").map(url => url.trim().toLowerCase().replace(/\/$/, ""));
  if (list.every(url => URL_FORM.test(url))) return list;
  throw new InvalidArgumentError("use a URL such as http://10.0.0.4:2380.");
}

/**
 * Replaces the scheme of a member's peer URLs. The cluster stores them as `http://`, because each
 * member's own flags decide whether the member uses TLS.
 */
function withScheme<T extends Pick<ClusterMember, "peerUrls">>(member: T, scheme: string): T {
  return { ...member, peerUrls: member.peerUrls.map(url => url.replace(/^https?/, scheme)) };
}

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

/** Runs `act`, and retries it for up to `limitMs` while it fails with a code in `passing`. */
async function persist<T>(
  limitMs: number,
  passing: readonly string[],
  act: () => Promise<T>,
  refused: (error: HoldfastError) => Promise<void> = async () => {},
): Promise<T> {
  const endsAtMs = performance.now() + limitMs;
  for (;;) {
    try {
      return await act();
    } catch (error) {
      const passes = error instanceof HoldfastError && passing.includes(error.code);
      if (!passes || performance.now() >= endsAtMs) throw error;
      await refused(error);
    }
    await sleep(ASK_AGAIN_MS);
  }
}

/**
 * Describes how far a learner has caught up with the log. The learner itself is queried, because a
 * node reports only its own applied index.
 */
async function progress(
  { client }: Context,
  name: string,
  endpoints: string | undefined,
): Promise<string> {
  const { members, commitIndex } = await client.cluster.status();
  const learner = members.find(one => one.name === name || one.id === name);
  if (learner === undefined) return "";
  const shown = printable(learner.name);
  const [endpoint] = learner.clientUrls;
  if (endpoint === undefined) return `${shown} has not started yet`;
  const asked = { endpoints, timeoutMs: NODE_TIMEOUT_MS };
  const { nodeId, appliedIndex } = await statusFrom(client, learner, asked);
  if (nodeId !== learner.id)
    return `the state of ${shown} is unknown: another node answers at ${endpoint}`;
  if (appliedIndex === 0) return `${shown} is receiving the cluster state`;
  return `${shown} has applied ${appliedIndex} of ${commitIndex} log entries`;
}

/**
 * Returns a function that prints to stderr why the promotion has to wait. The messages are
 * rate-limited.
 */
function reporter(
  context: Context,
  name: string,
  endpoints: string | undefined,
): (refusal: HoldfastError) => Promise<void> {
  let said = "";
  let saidAtMs = Number.NEGATIVE_INFINITY;
  return async refusal => {
    if (performance.now() - saidAtMs < SAY_AGAIN_MS) return;
    let text = refusal.message;
    try {
      if (refusal.code === "LEARNER_BEHIND")
        text = (await progress(context, name, endpoints)) || text;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
    }
    if (text !== said) context.say(`waiting: ${text}`);
    said = text;
    saidAtMs = performance.now();
  };
}

function promoted(
  context: Context,
  name: string,
  waitMs: number,
  { replacing, endpoints }: PromoteOptions,
): Promise<MembersChanged> {
  const options = replacing === undefined ? {} : { replacing };
  const act = (): Promise<MembersChanged> => context.client.cluster.promote(name, options);
  if (waitMs === 0) return act();
  return persist(waitMs, WHILE_WAITING, act, reporter(context, name, endpoints));
}

/**
 * Waits until the member is a voter. The cluster may promote the member before this command does.
 */
async function becomesVoter(
  context: Context,
  member: string,
  options: AddOptions,
): Promise<MembersChanged> {
  try {
    return await promoted(context, member, options.wait ?? START_WITHIN_MS, options);
  } catch (error) {
    const isVoter = error instanceof HoldfastError && error.code === "NOT_A_LEARNER";
    if (!isVoter) throw error;
    const { members } = await context.client.cluster.members();
    return { member, members };
  }
}

const timeoutOf = (options: CommonOptions): number => options.timeout ?? DEFAULT_TIMEOUT_MS;

const nameOf = ({ members }: ClusterMembers, id: string): string =>
  printable(members.find(one => one.id === id)?.name ?? id);

async function addMember(context: Context, name: string, options: AddOptions): Promise<number> {
  const { json, print, printJson, say } = context;
  const { peerUrls, clientUrls = [], promote, standby } = options;
  const member = withScheme({ name, peerUrls }, "http");
  // With `promote`, the cluster promotes the member even if this command is interrupted.
  const role = promote === true ? { promote } : standby === true ? { standby } : {};
  const added = await persist(timeoutOf(options), PENDING, () =>
    context.client.cluster.add({ ...member, ...role }),
  );
  const start = startLine(added.members, member, clientUrls);
  if (clientUrls.length > 0 && !start.includes(clientUrls.join(",")))
    say("the other members serve clients only over TLS, so the start command uses https://");
  const write = json ? say : print;
  if (json && promote !== true) printJson({ ...added, start });
  else {
    const scheme = peerUrls.some(url => url.startsWith("https:")) ? "https" : "http";
    const members = added.members.map(one => withScheme(one, scheme));
    const shown = startLine(members, withScheme(member, scheme), clientUrls);
    write(`added ${name} as a ${standby ? "standby" : "learner"} with the id ${added.member}`);
    write(`Start it with an empty data directory:\n  ${shown.map(shellWord).join(" ")}`);
    write(
      "Add --data-dir, and the same --initial-cluster-token and TLS flags that the other " +
        "members use, including any --trusted-ca-file. Use --insecure only if they do.",
    );
  }
  if (promote !== true) {
    if (!json && standby !== true)
      print(
        `Once it is running, make it a voter: holdfast member promote ${nameArgument(name)} --wait 10m`,
      );
    return EXIT.done;
  }
  const changed = await becomesVoter(context, added.member, options);
  if (json) printJson({ ...changed, start });
  else print(`${name} is a voter now`);
  return EXIT.done;
}

type ListedMember = ClusterMember & { readonly leads: boolean };

async function listedMembers(client: Client): Promise<ListedMember[]> {
  const { members, leader } = await client.cluster.status();
  return sorted(members).map(one => ({ ...one, leads: one.id === leader }));
}

function membersTable(members: readonly ListedMember[]): string {
  const rows = members.map(one => [
    one.name,
    one.id,
    roleOf(one),
    one.leads ? "yes" : "",
    one.clientUrls.join(",") || "not started yet",
    one.peerUrls.join(","),
  ]);
  const head = ["NAME", "ID", "ROLE", "LEADER", "CLIENT URLS", "PEER URLS"];
  return table(head, rows, { isWhole: true });
}

/** Operators look up members during an outage, so `list` and `show` need no quorum. */
const FROM_ANY_NODE = { asksNodes: true, inspects: true } as const;

function list(): Command {
  const command = clusterCommand("list", "List the members of the cluster.").alias("ls");
  const act = async ({ client, json, print, printJson }: Context): Promise<number> => {
    const members = await listedMembers(client);
    if (json) printJson(members);
    else print(membersTable(members));
    return EXIT.done;
  };
  return action<CommonOptions>(command, (_args, options) =>
    withContext(options, act, FROM_ANY_NODE),
  );
}

async function showMember(context: Context, name: string): Promise<number> {
  const members = await listedMembers(context.client);
  const found = members.find(one => one.id === name) ?? members.find(one => one.name === name);
  if (found === undefined)
    throw new HoldfastError({
      code: "NO_SUCH_MEMBER",
      message: `there is no member ${printable(name)}; see holdfast member list`,
    });
  if (context.json) context.printJson(found);
  else context.print(membersTable([found]));
  return EXIT.done;
}

function show(): Command {
  const command = clusterCommand("show", "Show a member's role and URLs.");
  command.argument("<member>", "name or ID of the member");
  return action<CommonOptions>(command, ([name = ""], options) =>
    withContext(options, context => showMember(context, name), FROM_ANY_NODE),
  );
}

const wait = (description: string): Option =>
  new Option("--wait <duration>", description).argParser(durationMs);

function add(): Command {
  const command = clusterCommand("add", "Add a member, and print the command that starts it.")
    .argument("<name>", "the --name of the new member")
    .addOption(
      new Option(
        "--peer-urls <urls>",
        "URLs at which other members will reach the new member (required)",
      )
        .argParser(urls)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        "--client-urls <urls>",
        "URLs at which clients will reach the new member, used in the printed command",
      ).argParser(urls),
    )
    .option("--promote", "wait until the member has caught up, then make it a voter")
    .addOption(
      new Option(
        "--standby",
        "keep the member a learner, as a copy for disaster recovery that clients do not use",
      ).conflicts("promote"),
    )
    .addOption(wait("how long --promote waits (default 10m)"));
  return action<AddOptions>(command, ([name = ""], options) =>
    withContext(options, context => addMember(context, name, options)),
  );
}

function promote(): Command {
  const command = clusterCommand("promote", "Make a learner a voter.")
    .argument("<member>", "name or ID of the learner")
    .option(
      "--replacing <member>",
      "remove this member in the same step, whether or not it is running",
    )
    .addOption(wait("wait up to this long for the learner to catch up (default: do not wait)"));
  return action<PromoteOptions>(command, ([name = ""], options) =>
    withContext(options, async context => {
      const { json, print, printJson } = context;
      const changed = await promoted(context, name, options.wait ?? 0, options);
      if (json) printJson(changed);
      else print(`${nameOf(changed, changed.member)} is a voter now`);
      return EXIT.done;
    }),
  );
}

function standby(): Command {
  const command = clusterCommand(
    "standby",
    "Make a learner a standby, which clients do not use.",
  ).argument("<member>", "name or ID of the learner");
  return action<CommonOptions>(command, ([name = ""], options) =>
    withContext(options, async ({ client, json, print, printJson }) => {
      const act = () => client.call("cluster.update", { member: name, standby: true });
      // Member names are always text.
      const changed = (await persist(timeoutOf(options), PENDING, act)) as MembersChanged;
      if (json) printJson(changed);
      else print(`${nameOf(changed, changed.member)} is a standby now`);
      return EXIT.done;
    }),
  );
}

function remove(): Command {
  const command = clusterCommand(
    "remove",
    "Remove a member. Its process exits automatically.",
  ).argument("<member>", "name or ID of the member");
  return action<CommonOptions>(command, ([name = ""], options) =>
    withContext(options, async ({ client, json, print, printJson }) => {
      const before = await client.cluster.members();
      const act = (): Promise<MembersChanged> => client.cluster.remove(name);
      const changed = await persist(timeoutOf(options), PENDING, act);
      if (json) printJson(changed);
      else print(`removed ${nameOf(before, changed.member)} (${changed.member})`);
      return EXIT.done;
    }),
  );
}

const member = (): Command =>
  familyCommand("member", "List, show, add, promote and remove members.", [
    list(),
    show(),
    add(),
    promote(),
    standby(),
    remove(),
  ]);

function moveLeader(): Command {
  const command = clusterCommand("move-leader", "Transfer leadership to another member.").argument(
    "[member]",
    "name or ID of the new leader (default: the most up-to-date follower)",
  );
  return action<CommonOptions>(command, ([to], options) =>
    withContext(options, async ({ client, json, print, printJson }) => {
      const { leader } = await client.cluster.transfer(to === undefined ? {} : { to });
      const members = await client.cluster.members();
      if (json) printJson({ leader });
      else print(`${nameOf(members, leader)} is the leader`);
      return EXIT.done;
    }),
  );
}

export const memberCommands: readonly (() => Command)[] = [member, moveLeader];
