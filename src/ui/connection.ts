/**
 * The web UI's client. It connects to the node that served the web UI. If that node becomes
 * unreachable, the client fails over to another member, provided that the browser can reach that
 * member's client URL.
 */
import { signal } from "@preact/signals";
import {
  browserPlatform,
  type Client,
  connectOver,
  type HoldfastError,
  type Platform,
} from "holdfast-client";

export type Credentials =
  | { readonly token: string }
  | { readonly user: string; readonly password: string };

/** The key of the token in `sessionStorage`. A password is never stored. */
export const TOKEN = "holdfast-token";
/** The delay before failing over to another member. It is about as long as a node restart takes. */
const OTHERS_AFTER_MS = 1_500;

/** The message about a lost connection, or null while connected. */
export const trouble = signal<string | null>(null);
/** True if the node requires authentication. */
export const needsLogin = signal(false);
/** Incremented on each login and logout, so that the former user's data is dropped. */
export const logins = signal(0);
/** Whether the connected node knows a leader. */
export const hasLeader = signal(false);

/** The port must be explicit, because the client's default is 2379 and not the scheme's port. */
const OWN = `${location.protocol}//${location.hostname}:${location.port || (location.protocol === "https:" ? 443 : 80)}`;

/** A proxy may serve the node under a path prefix, so the socket's URL is relative to the page. */
const platform: Platform = {
  ...browserPlatform,
  dial: (url, events) => {
    const isOwn = url.replace(/^ws/, "http") === `${OWN}/v1/ws`;
    const own = new URL("v1/ws", location.href).href.replace(/^http/, "ws");
    return browserPlatform.dial(isOwn ? own : url, events);
  },
};

const stored = sessionStorage.getItem(TOKEN);
let credentials: Credentials | null = stored === null ? null : { token: stored };
let others: readonly string[] = [];
let waiting: ReturnType<typeof setTimeout> | undefined;
let client = open([OWN]);

export const hf = (): Client => client;

function open(endpoints: readonly string[]): Client {
  const opened = connectOver(platform, endpoints, { ...credentials });
  opened.onState(state => {
    if (opened !== client) return;
    clearTimeout(waiting);
    if (state !== "connecting") {
      trouble.value = null;
      return;
    }
    waiting = setTimeout(() => {
      trouble.value = "The node is not responding. The data below may be out of date.";
      if (others.length > 0) replace([...others, OWN]);
    }, OTHERS_AFTER_MS);
  });
  return opened;
}

/** Creates a separate client, which the caller must close. Its calls are attributed to `owner`. */
export const connectAs = (owner: string, as: Credentials | null = credentials): Client =>
  connectOver(platform, [OWN, ...others], { ...(owner === "" ? {} : { owner }), ...as });

function replace(endpoints: readonly string[]): void {
  const former = client;
  client = open(endpoints);
  void former.close();
}

/** Reconnects with other credentials. */
export function reconnectWith(next: Credentials | null): void {
  credentials = next;
  replace([OWN]);
}

/** Records the members' client URLs for failover. */
export function knowMembers(urls: readonly string[]): void {
  others = urls.filter(url => url.startsWith(location.protocol) && url !== OWN);
}

export const codeOf = (error: unknown): string => (error as HoldfastError)?.code ?? "";
/** Returns the error's message without its code prefix. */
export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message.replace(/^[A-Z_]+: /, "") : String(error);

addEventListener("pagehide", () => void client.close());
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) replace([OWN]);
});
