/**
 * Checks passwords. Each check takes a fraction of a second of CPU time, so checks run one at a
 * time, round-robin between client addresses. Identical logins share one check, because a whole
 * fleet logs in at once after a node restarts. A correct password is cached in memory until it
 * has been unused for a few minutes. An HTTP client sends its password with every request, and its
 * keep-alives would otherwise regularly wait behind the checks of other clients.
 *
 * After a wrong password, the user must wait one second before trying again from the same address.
 * The delay doubles with each failure, and is dropped when the password changes. Failures from one
 * address never lock the user out at another address. A cached password is accepted during the
 * delay, so that a client with an outdated password does not lock out its neighbours. An address
 * that has tried several different passwords loses the use of the cache for further passwords,
 * because the cache would otherwise confirm a guess without any delay.
 *
 * One host can use all addresses of an IPv6 /64, so those addresses lose the cache together. They
 * do not share a delay, because a whole fleet can be in one /64, and a single client with an
 * outdated password would then lock out the others.
 */
import type { Secrets } from "../../../base/ports.js";
import type { Access, User } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";

const KNOWN_FOR_MS = 300_000;
/** A cached password that is in use gets a new expiry time this often. */
const EXTEND_AFTER_MS = 10_000;
const MAX_KNOWN = 10_000;
const MAX_OF_ADDRESS = 4;
/** Beyond this many queued checks, a login fails with `TOO_MANY_LOGINS`. */
const MAX_OPEN_CHECKS = 256;
/** The maximum number of logins that have joined the check of an identical login. */
const MAX_SHARING = 20_000;
const FIRST_BACKOFF_MS = 1_000;
const LONGEST_BACKOFF_MS = 60_000;
const FORGET_AFTER_MS = 600_000;
const MAX_BACKOFFS = 10_000;
/** The number of different uncached passwords after which an address cannot use the cache. */
const MAX_GUESSES = 4;

export interface PasswordPorts {
  readonly secrets: Secrets;
  readonly nowMs: () => number;
  readonly access: () => Access;
  /** Runs `next` once this node has applied every entry that was committed before the call. */
  readonly barrier: (next: () => void, fail: (failure: Failure) => void) => void;
}

export interface Login {
  readonly user: string;
  readonly password: string;
  readonly address: string;
}

type Done = (result: User | Failure) => void;

interface Asker {
  readonly address: string;
  readonly done: Done;
}

interface Check {
  readonly login: Login;
  /** Derived from the user and password, so identical logins have the same id. */
  readonly id: string;
  readonly askers: Asker[];
}

interface Backoff {
  readonly untilMs: number;
  readonly lengthMs: number;
  /** The stored password that the failed login was compared with. Undefined for an unknown user. */
  readonly passwordId: number | undefined;
}

/** The different uncached passwords that an address has recently tried for one user. */
interface Guesses {
  readonly ids: Set<string>;
  readonly untilMs: number;
}

const wrongPassword = (user: string): Failure => ({
  code: "NOT_AUTHENTICATED",
  message: `there is no user ${user} with this password`,
  details: { reason: "password" },
});

const tooMany = (message: string, retryAfterMs: number): Failure => ({
  code: "TOO_MANY_LOGINS",
  message,
  details: { retryAfterMs },
});

export class Passwords {
  readonly #ports: PasswordPorts;
  /**
   * Each process generates its own salt, so the cached digests are useless outside this process.
   */
  readonly #salt: string;
  /** The expiry time of each cached login, keyed by the digest of user, password and salt. */
  readonly #known = new Map<string, number>();
  readonly #backoffs = new Map<string, Backoff>();
  readonly #guesses = new Map<string, Guesses>();
  /** Pending checks by client address. The first address in the map is served next. */
  readonly #waiting = new Map<string, Check[]>();
  #count = 0;
  /** The checks that identical logins can still join, by id. */
  readonly #open = new Map<string, Check>();
  #sharing = 0;
  #isBusy = false;
  /** A counter for /metrics. */
  accepted = 0;
  wrong = 0;

  constructor(ports: PasswordPorts) {
    this.#ports = ports;
    this.#salt = ports.secrets.draw();
  }

  /** Calls `done` synchronously if the password is cached. */
  check(login: Login, done: Done): void {
    const { nowMs, access } = this.#ports;
    const user = access().users.get(login.user);
    const digest = user === undefined ? "" : this.#digest(user, login);
    const cachedForMs = (this.#known.get(digest) ?? 0) - nowMs();
    const id = this.#ports.secrets.digest(`${this.#salt} ${login.user}\0${login.password}`);
    const guesses = this.#recentGuesses(login);
    // A recorded password has been counted already, so repeating it is not a further guess.
    const isGuessing = guesses.size >= MAX_GUESSES && !guesses.has(id);
    if (user !== undefined && cachedForMs > 0 && !isGuessing) {
      if (cachedForMs < KNOWN_FOR_MS - EXTEND_AFTER_MS) this.#cache(digest);
      done(user);
      return;
    }
    // Unknown users are not recorded, so that made-up names cannot evict a record.
    if (user !== undefined) this.#guessed(login, id);
    // Joining another login's check would confirm a guess as cheaply as the cache does.
    const mayJoin = this.#sharing < MAX_SHARING && !isGuessing;
    const equal = mayJoin ? this.#open.get(id) : undefined;
    const refused = this.#backoffOf(login) ?? (equal === undefined ? this.#full(login) : null);
    const { address } = login;
    if (refused !== null) {
      done(refused);
    } else if (equal !== undefined) {
      equal.askers.push({ address, done });
      this.#sharing++;
    } else {
      this.#enter({ login, id, askers: [{ address, done }] });
    }
  }

  #recentGuesses({ user, address }: Login): Set<string> {
    const guesses = this.#guesses.get(pairOf(user, networkOf(address)));
    return guesses !== undefined && guesses.untilMs > this.#ports.nowMs() ? guesses.ids : new Set();
  }

  #guessed(login: Login, id: string): void {
    const ids = this.#recentGuesses(login);
    if (ids.has(id) || ids.size >= MAX_GUESSES) return;
    const pair = pairOf(login.user, networkOf(login.address));
    const untilMs = this.#ports.nowMs() + LONGEST_BACKOFF_MS;
    this.#guesses.delete(pair);
    putLast(this.#guesses, pair, { ids: ids.add(id), untilMs }, MAX_BACKOFFS);
  }

  #enter(check: Check): void {
    const { address } = check.login;
    const waiting = this.#waiting.get(address);
    if (waiting === undefined) this.#waiting.set(address, [check]);
    else waiting.push(check);
    this.#open.set(check.id, check);
    this.#count++;
    this.#next();
  }

  #backoffOf({ user, address }: Login): Failure | null {
    const backoff = this.#backoffs.get(pairOf(user, address));
    if (backoff?.passwordId !== this.#ports.access().users.get(user)?.passwordId) return null;
    const leftMs = Math.ceil((backoff?.untilMs ?? 0) - this.#ports.nowMs());
    if (leftMs <= 0) return null;
    return tooMany(`after a wrong password for ${user}, wait for ${leftMs} ms`, leftMs);
  }

  #full({ address }: Login): Failure | null {
    const ofAddress = this.#waiting.get(address)?.length ?? 0;
    if (ofAddress < MAX_OF_ADDRESS && this.#count < MAX_OPEN_CHECKS) return null;
    return tooMany("too many passwords wait to be checked on this node", FIRST_BACKOFF_MS);
  }

  #next(): void {
    if (this.#isBusy) return;
    const [first] = this.#waiting;
    if (first === undefined) return;
    const [address, checks] = first;
    const check = checks.shift();
    this.#waiting.delete(address);
    // Move this address to the back of the queue.
    if (checks.length > 0) this.#waiting.set(address, checks);
    if (check === undefined) return;
    this.#count--;
    this.#isBusy = true;
    this.#run(check, false);
  }

  /** `isAgain` is true for the second attempt, which runs after this node has caught up. */
  #run(check: Check, isAgain: boolean): void {
    const { secrets, access, barrier } = this.#ports;
    const { login } = check;
    const user = access().users.get(login.user);
    secrets.checkPassword(login.password, user?.password ?? "", fits => {
      const now = access().users.get(login.user);
      const tried = user?.passwordId;
      if (fits && now !== undefined && now.passwordId === tried) {
        this.#absorbQueued(check);
        this.#remember(now, check);
        this.#end(check, now);
      } else if (isAgain) {
        this.#failed(check, tried);
      } else {
        // Stop further logins from joining this check. Such a login could use a password that was
        // set after the barrier below, and the check would wrongly reject that password.
        this.#close(check);
        barrier(
          () => {
            // The password may have been set a moment ago, on another node.
            const isNew = access().users.get(login.user)?.passwordId !== tried;
            if (isNew) this.#run(check, true);
            else this.#failed(check, tried);
          },
          failure => {
            // A correct password needs no barrier, so this failure also answers a guess.
            this.#backOffAll(check, tried);
            this.#end(check, failure);
          },
        );
      }
    });
  }

  /**
   * Lets the queued checks of the same login share a successful check. This allows no additional
   * guesses, because each of those checks has taken a place in the queue.
   */
  #absorbQueued(check: Check): void {
    for (const [address, checks] of this.#waiting) {
      const others = checks.filter(queued => queued.id !== check.id);
      for (const equal of checks.filter(queued => queued.id === check.id)) {
        this.#close(equal);
        for (const asker of equal.askers) check.askers.push(asker);
        this.#sharing++;
        this.#count--;
      }
      if (others.length === 0) this.#waiting.delete(address);
      else this.#waiting.set(address, others);
    }
  }

  #failed(check: Check, passwordId: number | undefined): void {
    this.wrong++;
    this.#backOffAll(check, passwordId);
    this.#end(check, wrongPassword(check.login.user));
  }

  #backOffAll({ login, askers }: Check, passwordId: number | undefined): void {
    for (const address of new Set(askers.map(asker => asker.address)))
      this.#backOff(login.user, address, passwordId);
  }

  #backOff(user: string, address: string, passwordId: number | undefined): void {
    const nowMs = this.#ports.nowMs();
    const pair = pairOf(user, address);
    const before = this.#backoffs.get(pair);
    const isRecent =
      before !== undefined &&
      before.passwordId === passwordId &&
      before.untilMs + FORGET_AFTER_MS > nowMs;
    const lengthMs = isRecent
      ? Math.min(2 * before.lengthMs, LONGEST_BACKOFF_MS)
      : FIRST_BACKOFF_MS;
    this.#backoffs.delete(pair);
    putLast(
      this.#backoffs,
      pair,
      { untilMs: nowMs + lengthMs, lengthMs, passwordId },
      MAX_BACKOFFS,
    );
  }

  #remember(user: User, { login, askers }: Check): void {
    this.accepted++;
    for (const { address } of askers) {
      this.#backoffs.delete(pairOf(login.user, address));
      this.#guesses.delete(pairOf(login.user, networkOf(address)));
    }
    this.#cache(this.#digest(user, login));
  }

  #cache(digest: string): void {
    this.#known.delete(digest);
    putLast(this.#known, digest, this.#ports.nowMs() + KNOWN_FOR_MS, MAX_KNOWN);
  }

  #close(check: Check): void {
    if (this.#open.get(check.id) === check) this.#open.delete(check.id);
  }

  #end(check: Check, result: User | Failure): void {
    this.#close(check);
    this.#sharing -= check.askers.length - 1;
    this.#isBusy = false;
    this.#next();
    for (const { done } of check.askers) done(result);
  }

  #digest({ id, passwordId }: User, { password }: Login): string {
    return this.#ports.secrets.digest(`${this.#salt} ${id} ${passwordId} ${password}`);
  }
}

const pairOf = (user: string, address: string): string => `${address} ${user}`;

/** Returns the /64 of an IPv6 address in canonical form, and any other address unchanged. */
function networkOf(address: string): string {
  if (!address.includes(":")) return address;
  const [head = [], tail = []] = address.split("::").map(part => part.match(/[^:]+/g) ?? []);
  const zeros = new Array<string>(Math.max(8 - head.length - tail.length, 0)).fill("0");
  return [...head, ...zeros, ...tail].slice(0, 4).join(":");
}

/** Evicts the oldest entry if the map is full. */
function putLast<T>(map: Map<string, T>, key: string, value: T, most: number): void {
  const [oldest] = map.size < most ? [] : map.keys();
  if (oldest !== undefined) map.delete(oldest);
  map.set(key, value);
}
