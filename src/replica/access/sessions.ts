/**
 * Sessions that this node has opened. Some clients log in for each of their connections and
 * streams: they get the same token again, while it has time left. Tokens are in this process's
 * memory alone.
 */
import type { Access, User } from "../../state/index.js";
import type { Failure } from "../coordinator/index.js";
import { isFailure } from "../failure.js";

const MAX_SESSIONS = 10_000;

export interface Opened {
  readonly token: string;
  readonly hash: string;
}

export class Sessions {
  readonly #access: () => Access;
  readonly #nowMs: () => number;
  /** By the password's number. */
  readonly #opened = new Map<number, Opened>();
  /** Who waits for a session that is being opened, by the password's number. */
  readonly #opening = new Map<number, ((result: Opened | Failure) => void)[]>();

  /** `nowMs`: in cluster time. */
  constructor(access: () => Access, nowMs: () => number) {
    this.#access = access;
    this.#nowMs = nowMs;
  }

  /** Gives the known session, or the one that `open` opens: once for all who ask meanwhile. */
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

  /** Null: none, or one that will soon end. */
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
