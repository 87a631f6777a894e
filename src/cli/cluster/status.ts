/** `status` shows the state of every member, as reported by that member. */
import type { Command } from "commander";
import { type Client, type ClusterStatus, HoldfastError } from "holdfast-client";
import { comparingClusters } from "../diagnosis/different-clusters.js";
import { describeCluster } from "../diagnosis/why.js";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable, type TableOptions, table, terminalColumns } from "../frame/output/table.js";
import { type Colour, painted, wrap } from "../frame/output/terminal.js";
import { action, clusterCommand } from "../frame/program.js";
import { type ClusterMember, NODE_TIMEOUT_MS, roleOf, sorted } from "./member.js";
import { statusFrom } from "./member-status.js";

/** One member and its status. The status is null if the member's client URLs are not known yet. */
interface MemberStatus {
  readonly member: ClusterMember;
  readonly endpoint: string;
  readonly status: ClusterStatus | HoldfastError | null;
  /** True if the member answered only through another member. */
  readonly isIndirect?: boolean;
}

/** Fetches a member's status. `own` is the status of the node that the client is connected to. */
async function ask(
  client: Client,
  member: ClusterMember,
  own: ClusterStatus,
  endpoints: string | undefined,
): Promise<MemberStatus> {
  const endpoint = member.clientUrls[0] ?? "";
  if (member.id === own.nodeId) return { member, endpoint, status: own };
  if (endpoint === "") return { member, endpoint, status: null };
  // Each node verifies the password itself, which can take over a second on a busy node.
  const timeoutMs = process.env.HOLDFAST_PASSWORD ? 3 * NODE_TIMEOUT_MS : NODE_TIMEOUT_MS;
  try {
    let isIndirect = false;
    const onUnreachableUrl = (): void => {
      isIndirect = true;
    };
    const status = await statusFrom(client, member, { endpoints, timeoutMs, onUnreachableUrl });
    return { member, endpoint, status: ofMember(member, status), isIndirect };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { member, endpoint, status: error };
  }
}

/**
 * Checks that the response came from the expected member, because several members may advertise the
 * same address.
 */
function ofMember(member: ClusterMember, status: ClusterStatus): ClusterStatus | HoldfastError {
  if (status.nodeId === member.id) return status;
  const message = `another node answers at this address: ${status.name} (${status.nodeId})`;
  return new HoldfastError({ code: "UNAVAILABLE", message, details: { nodeId: status.nodeId } });
}

/** Returns "leader" or "follower" for a voter, and the member's role for a non-voter. */
function placeOf(member: ClusterMember, status: ClusterStatus): string {
  if (status.leader === status.nodeId) return "leader";
  return member.role === "voter" ? "follower" : roleOf(member);
}

const whyUnknown = ({ details }: HoldfastError): string =>
  "nodeId" in details ? "another node's address" : "unreachable";

function row({ member, endpoint, status }: MemberStatus): string[] {
  const { name } = member;
  if (status === null) return [name, endpoint, "not seen yet"];
  if (status instanceof HoldfastError) return [name, endpoint, whyUnknown(status)];
  return [
    name,
    endpoint,
    status.state === "ready" ? placeOf(member, status) : status.state,
    String(status.term),
    `${status.appliedIndex}/${status.commitIndex}`,
    String(status.revision),
  ];
}

/** Returns a line for each member that is waiting for something, or "" if no member is waiting. */
function waits(all: readonly MemberStatus[]): string {
  const lines = all.flatMap(({ member, status }) => {
    if (status === null || status instanceof HoldfastError) return [];
    return status.waitingFor === undefined
      ? []
      : [`${member.name} is waiting for ${status.waitingFor}`];
  });
  return lines.map(line => `\n${printable(line)}`).join("");
}

function document({ member: { name, role, standby }, endpoint, status }: MemberStatus): unknown {
  const place = standby === true ? { role, standby } : { role };
  if (status === null) return { endpoint, name, ...place };
  if (!(status instanceof HoldfastError)) return { endpoint, ...place, ...status };
  return { endpoint, name, ...place, error: { code: status.code, message: status.message } };
}

const serves = ({ status }: MemberStatus): boolean =>
  status !== null && !(status instanceof HoldfastError) && status.state === "ready";

/** Returns a line for the serving members whose client URLs do not work here, or "". */
function indirect(all: readonly MemberStatus[]): string {
  const names = all
    .filter(one => one.isIndirect === true && serves(one))
    .map(one => one.member.name);
  if (names.length === 0) return "";
  const line = `this machine cannot use the advertised endpoint of ${names.join(", ")}`;
  return `\n${printable(line)}; the state was read through another member`;
}

function pendingUpgrade(all: readonly MemberStatus[]): string {
  const isPending = all.some(
    ({ status }) => !(status instanceof HoldfastError) && status?.isUpgradePending === true,
  );
  return isPending ? "\nthe upgrade is not finalized yet; see holdfast upgrade status" : "";
}

const STATE = 2;
/** The maximum number of findings to fetch. The most severe findings come first. */
const MAX_FINDINGS = 100;

/**
 * Returns yellow for a member that is starting, and red for any other member that is not serving.
 */
function colourOf(member: MemberStatus | undefined): Colour | null {
  if (member === undefined || serves(member)) return null;
  const { status } = member;
  const isStarting =
    status === null || (!(status instanceof HoldfastError) && status.state === "starting");
  return isStarting ? "yellow" : "red";
}

/**
 * Returns a warning if one more failure would make the cluster lose its quorum. Returns "" for a
 * single-node cluster. Also returns "" if the quorum is already lost, because the status table
 * already shows the loss.
 */
export function reserve(voters: number, serving: number): string {
  const majority = Math.floor(voters / 2) + 1;
  if (voters === 1 || serving !== majority) return "";
  return `\n${serving} of ${voters} voters are serving; one more failure will stop the cluster`;
}

/**
 * Explains which operations fail without a leader and which members to start, as `why` does.
 * Returns "" if the node cannot provide a diagnosis.
 */
async function describeLoss(client: Client): Promise<string> {
  try {
    const list = await client.call("diagnosis.list", { limit: MAX_FINDINGS });
    if (list.cluster.hasLeader) return "";
    const found = list.findings.find(({ code }) => code === "no-majority");
    // The node reports a finding only after the cluster has had no leader for longer than an
    // election takes. Until there is a finding, show the cluster summary instead.
    const says = found === undefined ? describeCluster(list) : `${found.cause} ${found.advice}`;
    return `\n\n${wrap(printable(says), terminalColumns())}`;
  } catch (error) {
    // The user may lack permission.
    if (error instanceof HoldfastError) return "";
    throw error;
  }
}

const ASKS_NODES = { asksNodes: true, inspects: true } as const;

function status(): Command {
  const command = clusterCommand(
    "status",
    "Show the state of every member. Exits with 3 if no member is serving.",
  );
  const act = async (
    { client, json, print, printJson }: Context,
    { endpoints }: CommonOptions,
  ): Promise<number> => {
    const own = await client.cluster.status();
    const all = await Promise.all(
      sorted(own.members).map(member => ask(client, member, own, endpoints)),
    );
    const head = ["NAME", "ENDPOINT", "STATE", "TERM", "APPLIED", "REVISION"];
    if (json) printJson(all.map(document));
    else {
      const voters = all.filter(({ member }) => member.role === "voter");
      const left = reserve(voters.length, voters.filter(serves).length);
      const paint: TableOptions["paint"] = (cell, column, at) => {
        const colour = column === STATE ? colourOf(all[at]) : null;
        return colour === null ? cell : painted(cell, colour);
      };
      const loss = all.some(serves) ? "" : await describeLoss(client);
      const notes = waits(all) + indirect(all) + pendingUpgrade(all) + left + loss;
      print(table(head, all.map(row), { isWhole: true, paint }) + notes);
    }
    return all.some(serves) ? EXIT.done : EXIT.unreachable;
  };
  return action<CommonOptions>(command, (_args, options) =>
    withContext(
      options,
      context => comparingClusters(options, () => act(context, options)),
      ASKS_NODES,
    ),
  );
}

export const clusterCommands: readonly (() => Command)[] = [status];
