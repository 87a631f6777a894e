/**
 * The web UI's client. It connects to the node that served the web UI. If that node becomes
 * unreachable, the client fails over to another member, provided that the browser can reach that
 * member's client URL.
 */
import { signal } from "@preact/signals";
import { type Client, connect, type HoldfastError } from "holdfast-client";

const TOKEN = "holdfast-token";
/** The delay before failing over to another member. It is about as long as a node restart takes. */
const OTHERS_AFTER_MS = 1_500;
const AGAIN_MS = 1_000;

/** The message about a lost connection, or null while connected. */
export const trouble = signal<string | null>(null);
/** True if the node requires authentication. */
export const needsLogin = signal(false);
/** Incremented on each login and logout, so that permission-dependent data is reloaded. */
export const logins = signal(0);

let others: readonly string[] = [];
let waiting: ReturnType<typeof setTimeout> | undefined;
let client = open([location.origin]);

export const hf = (): Client => client;

function open(endpoints: readonly string[]): Client {
  const token = sessionStorage.getItem(TOKEN);
  const opened = connect(endpoints, token === null ? {} : { token });
  opened.onState(state => {
    if (opened !== client) return;
    clearTimeout(waiting);
    if (state !== "connecting") {
      trouble.value = null;
      return;
    }
    waiting = setTimeout(() => {
      trouble.value = "The node is not responding. The data below may be out of date.";
      const all = [...others, location.origin];
      if (others.length > 0) replace(all);
    }, OTHERS_AFTER_MS);
  });
  return opened;
}

/** Creates a separate client whose calls are attributed to `owner`. */
export function connectAs(owner: string): Client {
  const token = sessionStorage.getItem(TOKEN);
  return connect([...new Set([location.origin, ...others])], {
    ...(owner === "" ? {} : { owner }),
    ...(token === null ? {} : { token }),
  });
}

function replace(endpoints: readonly string[]): void {
  const former = client;
  client = open(endpoints);
  void former.close();
}

/** Records the members' client URLs for failover. */
export function knowMembers(urls: readonly string[]): void {
  const { protocol } = location;
  others = urls.filter(url => url.startsWith(protocol) && !url.startsWith(location.origin));
}

export async function login(user: string, password: string): Promise<void> {
  const ask = () => client.call("auth.login", { user, password });
  const { token } = await ask().catch(async error => {
    // After a wrong password, the node rejects logins for a while. That delay is short at first, so
    // wait and retry once.
    if (codeOf(error) !== "TOO_MANY_LOGINS") throw error;
    await new Promise(resolve => setTimeout(resolve, AGAIN_MS));
    return ask();
  });
  sessionStorage.setItem(TOKEN, token);
  enter();
}

export function logout(): void {
  sessionStorage.removeItem(TOKEN);
  enter();
}

function enter(): void {
  needsLogin.value = false;
  replace(others.length > 0 && trouble.value !== null ? others : [location.origin]);
  logins.value++;
}

export const codeOf = (error: unknown): string => (error as HoldfastError)?.code ?? "";
/** Returns the error's message without its code prefix. */
export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message.replace(/^[A-Z_]+: /, "") : String(error);

addEventListener("pagehide", () => void client.close());
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) replace([location.origin]);
});
