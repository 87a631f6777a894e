/**
 * Login and logout. A password is exchanged for a session of this tab's own, which logout revokes.
 * Opening a session is a write, so without a leader the connection presents the password instead.
 * The password then stays in memory only, until a leader is back.
 */
import { signal } from "@preact/signals";
import {
  type Credentials,
  codeOf,
  connectWith,
  hasLeader,
  logins,
  needsLogin,
  reconnectWith,
  TOKEN,
} from "./connection.js";
import { go, OVERVIEW } from "./route.js";

/** The key of the user's name. It is present only if this tab opened the stored token's session. */
const SESSION_USER = "holdfast-user";
const CHECK_MS = 8_000;
const AGAIN_MS = 1_000;
/** An unused session expires after an hour, so there is no point in trying to revoke it longer. */
const REVOKE_MS = 3_600_000;

interface Password {
  readonly user: string;
  readonly password: string;
}

/** The name that was entered at login, "" after a login with a token, or null if logged out. */
export const loggedIn = signal(
  sessionStorage.getItem(TOKEN) === null ? null : (sessionStorage.getItem(SESSION_USER) ?? ""),
);
/** The number of sessions that were logged out but that the cluster has not revoked yet. */
export const revoking = signal(0);
/** The password that has yet to be exchanged for a session. */
let unexchanged: Password | null = null;

/** Verifies the credentials with a read that needs no leader. Returns whether a leader is known. */
async function check(credentials: Credentials): Promise<boolean> {
  const client = connectWith(credentials);
  try {
    const { cluster } = await client.call("diagnosis.list", { limit: 1 }, { timeoutMs: CHECK_MS });
    return cluster.hasLeader;
  } catch (error) {
    // The node has accepted the credentials, and a bug in its diagnosis must not prevent a login.
    if (codeOf(error) === "INTERNAL")
      return (await client.call("cluster.status", {})).leader !== undefined;
    if (codeOf(error) !== "UNAVAILABLE") throw error;
    throw new Error(
      "The login could not be verified. Check what you entered: a node without a majority reports wrong credentials in this way too.",
    );
  } finally {
    void client.close();
  }
}

async function openSession(password: Password): Promise<string> {
  const client = connectWith(null);
  const ask = () => client.call("auth.login", { ...password, exclusive: true });
  try {
    const { token } = await ask().catch(async error => {
      // After a wrong password, the node rejects logins for a while. That delay is short at first,
      // so wait and retry once.
      if (codeOf(error) !== "TOO_MANY_LOGINS") throw error;
      await new Promise(resolve => setTimeout(resolve, AGAIN_MS));
      return ask();
    });
    return token;
  } finally {
    void client.close();
  }
}

export async function loginWithPassword(password: Password): Promise<void> {
  // A connection cannot present a user name that contains a colon.
  const canOpenSession = password.user.includes(":") || (await check(password));
  enter(canOpenSession ? { token: await openSession(password) } : password, password.user);
}

export async function loginWithToken(token: string): Promise<void> {
  await check({ token });
  enter({ token }, "");
}

export function logout(): void {
  const token = sessionStorage.getItem(TOKEN);
  if (token !== null && sessionStorage.getItem(SESSION_USER) !== null) void revoke(token);
  // The URL may contain a name that the next user must not see.
  go(OVERVIEW, true);
  enter(null, null);
}

async function revoke(token: string): Promise<void> {
  revoking.value++;
  for (const endMs = Date.now() + REVOKE_MS; Date.now() < endMs; ) {
    // Each attempt uses a new client, because the web UI may have failed over in the meantime.
    const client = connectWith({ token });
    const isRevoked = await client.call("auth.logout", {}).then(
      () => true,
      error => codeOf(error) === "NOT_AUTHENTICATED",
    );
    void client.close();
    if (isRevoked) break;
    await new Promise(resolve => setTimeout(resolve, AGAIN_MS));
  }
  revoking.value--;
}

function adopt(credentials: Credentials | null, user: string | null): void {
  sessionStorage.removeItem(TOKEN);
  sessionStorage.removeItem(SESSION_USER);
  unexchanged = credentials !== null && "password" in credentials ? credentials : null;
  if (credentials !== null && "token" in credentials) {
    sessionStorage.setItem(TOKEN, credentials.token);
    if (user) sessionStorage.setItem(SESSION_USER, user);
  }
  loggedIn.value = user;
  reconnectWith(credentials);
}

function enter(credentials: Credentials | null, user: string | null): void {
  adopt(credentials, user);
  logins.value++;
  needsLogin.value = false;
}

hasLeader.subscribe(isKnown => {
  const password = unexchanged;
  if (!isKnown || password === null) return;
  openSession(password).then(
    token => (password === unexchanged ? adopt({ token }, password.user) : revoke(token)),
    // The password keeps working on the connection.
    () => {},
  );
});
