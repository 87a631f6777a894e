/** Finds a node that knows about finalizing. Releases before 0.9.0 do not, and a roll meets both. */
import { type Client, connect, HoldfastError } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";
import { NODE_TIMEOUT_MS } from "./commands/member.js";
import { mayConnect } from "./member-status.js";

export type UpgradeStatus = WireResultOf<"cluster.releases">;

export interface Asking {
  /** The endpoints as the user specified them. */
  readonly endpoints: string | undefined;
  readonly timeoutMs: number;
}

/** Returns null if the node's release is too old. */
async function statusOf(client: Client, timeoutMs: number): Promise<UpgradeStatus | null> {
  try {
    return await client.call("cluster.releases", {}, { timeoutMs });
  } catch (error) {
    if (error instanceof HoldfastError && error.code === "UNKNOWN_OPERATION") return null;
    throw error;
  }
}

/** Whether the node answers, and belongs to the cluster. Its URL may lead elsewhere from here. */
const belongsTo = (client: Client, clusterId: string): Promise<boolean> =>
  client.cluster.status().then(
    status => status.clusterId === clusterId,
    () => false,
  );

/** Calls `use` with the first node that knows the status. Credentials go only to given endpoints. */
export async function withUpgradedNode<T>(
  client: Client,
  { endpoints = "", timeoutMs }: Asking,
  use: (client: Client, status: UpgradeStatus) => Promise<T>,
): Promise<T> {
  const found = await statusOf(client, timeoutMs);
  if (found !== null) return use(client, found);
  const { clusterId, name, version, members } = await client.cluster.status();
  const advertised = members.flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
  const urls = [...endpoints.split(","), ...advertised.filter(url => mayConnect(url, endpoints))];
  for (const url of new Set(urls.map(one => one.trim()).filter(Boolean))) {
    const options = { timeoutMs: NODE_TIMEOUT_MS, discover: false, quiet: true };
    const other = connect(url, { ...options, allowStandby: true, preferredEndpoints: [] });
    try {
      const status = (await belongsTo(other, clusterId)) ? await statusOf(other, timeoutMs) : null;
      if (status !== null) return await use(other, status);
    } finally {
      await other.close();
    }
  }
  const message =
    `${name} runs ${version}, and no member with release 0.9.0 or later was found, so no upgrade ` +
    "has been finalized. If a member is upgraded already, add it to --endpoints";
  throw new HoldfastError({ code: "UNKNOWN_OPERATION", message });
}
