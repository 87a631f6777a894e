/**
 * Fetches the status of another member. Passwords and tokens are sent only to endpoints that the
 * user specified, and never to addresses that only the cluster reported. A reported address may use
 * plain HTTP. If the user connects through a tunnel, a reported address may even lead to an
 * unrelated service on this machine.
 */
import { type Client, type ClusterStatus, connect, HoldfastError } from "holdfast-client";
import { DEFAULT_ENDPOINTS, parseEndpoint } from "holdfast-protocol";
import { hasTlsOptions } from "../frame/password.js";
import type { ClusterMember } from "./member.js";

export interface AskedMember {
  /** The endpoints as the user specified them. */
  readonly endpoints: string | undefined;
  readonly timeoutMs: number;
  /** Called if the member did not answer at its client URL, but did answer through the node. */
  onUnreachableUrl?(): void;
}

type Variables = Readonly<Record<string, string | undefined>>;

/** Normalizes an endpoint, so that different spellings compare as equal. */
function placeOf(endpoint: string, variables: Variables): string | null {
  const parsed = parseEndpoint(endpoint.trim(), hasTlsOptions(variables));
  return parsed && `${parsed.isSecure ? "https" : "http"}://${parsed.authority}`;
}

/**
 * Returns whether it is safe to connect to `url`. It is safe if there are no credentials to send,
 * or if the user specified this endpoint.
 */
export function mayConnect(url: string, endpoints = "", variables: Variables = process.env) {
  const { HOLDFAST_USER: user, HOLDFAST_PASSWORD: password } = variables;
  const { HOLDFAST_AUTH_TOKEN: token, HOLDFAST_AUTH_TOKEN_FILE: file } = variables;
  if (!user && !password && !token && !file) return true;
  const named = endpoints === "" ? DEFAULT_ENDPOINTS : endpoints.split(",");
  const place = placeOf(url, variables);
  return place !== null && named.some(endpoint => placeOf(endpoint, variables) === place);
}

async function throughNode(client: Client, member: string, timeoutMs: number) {
  const status = await client.call("cluster.status", { member }, { timeoutMs });
  return status as ClusterStatus; // Node names are always text.
}

/**
 * Queries the member directly if that is safe. Otherwise, or if the member does not answer, the
 * query goes through the node that `client` is connected to. An advertised URL may work only inside
 * the cluster's network, and a starting member accepts no client.
 */
export async function statusFrom(
  client: Client,
  { id, clientUrls: [url = ""] }: ClusterMember,
  { endpoints, timeoutMs, onUnreachableUrl }: AskedMember,
): Promise<ClusterStatus> {
  if (!mayConnect(url, endpoints)) return throughNode(client, id, timeoutMs);
  const own = connect(url, { timeoutMs, discover: false, quiet: true, allowStandby: true });
  try {
    return await own.cluster.status();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const status = await throughNode(client, id, timeoutMs).catch(() => Promise.reject(error));
    onUnreachableUrl?.();
    return status;
  } finally {
    await own.close();
  }
}
