/**
 * The web UI's client. It connects to the node that served the web UI. If that node becomes
 * unreachable, the client fails over to another member that `failover.ts` allows. All clients of
 * the page dial only the node that is currently in use.
 */

import { signal } from "@preact/signals";
import {
  browserPlatform,
  type Client,
  connectOver,
  type HoldfastError,
  type Platform,
} from "holdfast-client";
import { ALLOW_STANDBY } from "holdfast-protocol";
import { clusterIdAt, mayDial } from "./failover.js";
import { hasProxyPrefix, isPathCertain, PATH, TO_ROOT } from "./namespace.js";

/** The rest of the client is left out of the bundle; see scripts/bundle-page.js. */
type PageClient = Pick<Client, "call" | "state" | "onState" | "close"> & {
  queue(name: string): Pick<ReturnType<Client["queue"]>, "purge" | "requeue">;
};

export type Credentials =
  | { readonly token: string }
  | { readonly user: string; readonly password: string };

/** The key of the token in `sessionStorage`. A password is never stored. */
export const TOKEN = "holdfast-token";
/** The delay before failing over to another member. It is about as long as a node restart takes. */
const OTHERS_AFTER_MS = 1_500;

/** The message about a lost connection, or null while connected. */
export const trouble = signal<string | null>(null);
/** The client URLs of the other members, except for URLs that cannot refer to a member here. */
export const others = signal<readonly string[]>([]);
/** True if the node requires authentication. */
export const needsLogin = signal(false);
/** Incremented on each login and logout, so that the former user's data is dropped. */
export const logins = signal(0);
/** Incremented on each connection, because the node may now have another release or other data. */
export const connections = signal(0);
/** Whether the connected node knows a leader. */
export const hasLeader = signal(false);

/** The port must be explicit, because the client's default is 2379 and not the scheme's port. */
const OWN = `${location.protocol}//${location.hostname}:${location.port || (location.protocol === "https:" ? 443 : 80)}`;

/** The endpoint of the page's namespace. Null under a proxy's prefix, which no client supports. */
export const ENDPOINT = hasProxyPrefix ? null : OWN + PATH;

/**
 * A proxy may serve the node under a path prefix, so the socket's URL is relative to the page. The
 * page's own node may be a standby, but the page never fails over to a standby. A member that does
 * not support namespaces rejects the handshake, and is skipped like a member that is down.
 */
const socketOf = (node: string): string =>
  (node === OWN
    ? new URL(`v1/ws?${ALLOW_STANDBY}`, location.href).href
    : `${node}${PATH}/v1/ws`
  ).replace(/^http/, "ws");

const platformFor = (node: string): Platform => ({
  ...browserPlatform,
  sendsStoredNames: true,
  dial: (_url, events) => browserPlatform.dial(socketOf(node), events),
});

const stored = sessionStorage.getItem(TOKEN);
let credentials: Credentials | null = stored === null ? null : { token: stored };
let clusterId: string | null = null;
/** The node that is in use. */
let current = OWN;
let waiting: ReturnType<typeof setTimeout> | undefined;
let client = open();

/** The root of the node in use, for links that must still work after a failover. Often relative. */
export const nodeRoot = signal(TO_ROOT);

export const hf = (): PageClient => client;

function open(): PageClient {
  const opened = connectOver(platformFor(current), current, { ...credentials, quiet: true });
  opened.onState(state => {
    if (opened !== client) return;
    clearTimeout(waiting);
    if (state === "connecting") failOverSoon();
    else trouble.value = null;
    if (state === "ready" || state === "no-quorum") connections.value++;
  });
  return opened;
}

function failOverSoon(): void {
  clearTimeout(waiting);
  waiting = setTimeout(() => void failOver(client), OTHERS_AFTER_MS);
}

async function failOver(stuck: PageClient): Promise<void> {
  trouble.value = "The node is not responding. The data below may be out of date.";
  const found = await respondingNode();
  if (stuck !== client || stuck.state !== "connecting") return;
  if (found !== null && found !== current) replace(found);
  // On the login page, the client has no calls and does not reconnect until the user logs in.
  else if (found === null || !needsLogin.value) failOverSoon();
}

/** Returns the page's own node if it responds, or else another member of the same cluster. */
async function respondingNode(): Promise<string | null> {
  if ((await clusterIdAt(socketOf(OWN))) !== null) return OWN;
  const hasSecret = credentials !== null || needsLogin.value;
  for (const node of others.value.filter(url => mayDial(url, OWN, hasSecret)))
    if ((await clusterIdAt(socketOf(node))) === clusterId) return node;
  return null;
}

/** The node in use may have been chosen before the user had credentials to protect. */
const nodeForSecrets = (): string => (mayDial(current, OWN, true) ? current : OWN);

/** Creates a separate client for a login or a logout, which the caller must close. */
export function connectWith(as: Credentials | null): PageClient {
  const node = nodeForSecrets();
  return connectOver(platformFor(node), node, { ...as, quiet: true });
}

function replace(node: string): void {
  const former = client;
  // The new client reports no change of state if its node is unreachable too.
  if (former.state === "connecting" || node !== current) failOverSoon();
  current = node;
  nodeRoot.value = node === OWN ? TO_ROOT : `${node}/`;
  client = open();
  void former.close();
}

/** Reconnects with other credentials. */
export function reconnectWith(next: Credentials | null): void {
  credentials = next;
  replace(nodeForSecrets());
}

/** Records the cluster and its members' client URLs for failover. */
export function knowMembers(cluster: string, urls: readonly string[]): void {
  clusterId = cluster;
  if (isPathCertain) others.value = urls.filter(url => url !== OWN && mayDial(url, OWN, false));
}

export const codeOf = (error: unknown): string => (error as HoldfastError)?.code ?? "";

/** The web UI sends only the fields and the reads that its own release supports. */
const isFromOlderRelease = (error: unknown): boolean =>
  codeOf(error) === "UNKNOWN_FIELD" ||
  /^reads\[\d+\]\.operation$/.test(String((error as HoldfastError)?.details?.parameter));

/** Returns the error's message without its code prefix. */
export function messageOf(error: unknown): string {
  if (isFromOlderRelease(error))
    return "The connected member runs an older release than this web UI. Upgrade the member, or open the web UI of a running member.";
  return error instanceof Error ? error.message.replace(/^[A-Z_]+: /, "") : String(error);
}

addEventListener("pagehide", () => void client.close());
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) replace(OWN);
});
