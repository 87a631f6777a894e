/**
 * Caches the sessions that this node has opened. Some clients log in for every connection and
 * stream. Such a client receives the cached token on each login, until the token is about to
 * expire. The tokens are kept in memory only.
 */
import type { Access, User } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { isFailure } from "../../kernel/results/failure.js";

const MAX_SESSIONS = 10_000;

export interface Opened {
  readonly token: string;
  readonly hash: string;
}

export class Sessions {
  readonly #access: () => Access;
  readonly #nowMs: () => number;
  /** Keyed by password id. */
  readonly #opened = new Map<number, Opened>();
  /** The callbacks that are waiting for a session to be opened, by password id. */
  readonly #opening = new Map<number, ((result: Opened | Failure) => void)[]>();

  /** `nowMs` returns cluster time. */
  constructor(access: () => Access, nowMs: () => number) {
    this.#access = access;
    this.#nowMs = nowMs;
  }

  /** Returns the cached session, or calls `open` once for all concurrent callers. */
  get(
    user: User,
    open: (opened: (result: Opened | Failure) => void) => void,
    done: (result: Opened | Failure) => void,
  ): void {
    const { passwordId } = user;
    const known = this.#find(user);
    const waiting = this.#opening.get(passwordId);
    if (known !== null) {
      done(known);
    } else if (waiting !== undefined) {
      waiting.push(done);
    } else {
      const all = [done];
      this.#opening.set(passwordId, all);
      open(result => {
        this.#opening.delete(passwordId);
        if (!isFailure(result)) this.#remember(passwordId, result);
        for (const one of all) one(result);
      });
    }
  }

  /** Returns null if there is no session, or if it is about to expire. */
  #find({ passwordId }: User): Opened | null {
    const opened = this.#opened.get(passwordId);
    const token = opened === undefined ? undefined : this.#access().tokens.get(opened.hash);
    if (opened === undefined || token === undefined) return null;
    return token.endsMs - this.#nowMs() > token.ttlMs / 2 ? opened : null;
  }

  #remember(passwordId: number, opened: Opened): void {
    this.#opened.delete(passwordId);
    const [oldest] = this.#opened.size < MAX_SESSIONS ? [] : this.#opened.keys();
    if (oldest !== undefined) this.#opened.delete(oldest);
    this.#opened.set(passwordId, opened);
  }
}
