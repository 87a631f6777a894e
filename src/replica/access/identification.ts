/**
 * Identifies the caller by an API token, a session's token, a password, or a certificate. A client
 * without valid credentials is anonymous; judge.ts decides for each call whether that is enough. So
 * clients work without credentials, or with wrong ones, until rights are enforced.
 */
import { ERRORS } from "holdfast-protocol";
import type { Secrets } from "../../base/ports.js";
import type { ReplicatedLog } from "../../log/port/index.js";
import {
  type AccessChange,
  type ApiToken,
  bypassesPermissions,
  type Command,
  type StateMachine,
  type User,
} from "../../state/index.js";
import type { Caller, Failure, Proof } from "../coordinator/index.js";
import { isFailure, unavailable } from "../failure.js";
import type { Proposer } from "../proposals/proposal.js";
import type { Reads } from "../reads.js";
import type { NodeTime } from "../time.js";
import { localAdminAt, nobodyAt, OF_CLUSTER } from "./caller.js";
import { Passwords } from "./passwords.js";
import { Sessions } from "./sessions.js";

type Done = (caller: Caller) => void;

/** What it uses of the replica's core. */
export interface IdentificationCore {
  readonly machine: StateMachine;
  readonly secrets: Secrets;
  readonly time: NodeTime;
  readonly log: Pick<ReplicatedLog, "leadership">;
  readonly reads: Pick<Reads, "read">;
  clusterNowMs(): number;
  propose(command: Command, identity: null, proposer: Proposer, repeatable: true): Failure | null;
}

const unknown = (reason: string, message: string): Failure => ({
  code: "NOT_AUTHENTICATED",
  message,
  details: { reason },
});

const UNKNOWN_TOKEN = unknown(
  "token",
  "the token is unknown, has expired or was revoked; log in again or get a new token",
);

const noSuchName = (name: string): Failure =>
  unknown("certificate", `the client certificate names the user ${name}, which does not exist`);

export class Identification {
  readonly #core: IdentificationCore;
  /** Hash of the token in this node's data directory; "": there is none. */
  readonly #localAdmin: string;
  /** Once this node had all that was committed: that rights are off is no relic any more. */
  #hasCaughtUp = false;
  /** Sessions whose time is being renewed. */
  readonly #renewing = new Set<number>();
  readonly passwords: Passwords;
  readonly sessions: Sessions;

  constructor(core: IdentificationCore, localAdminToken: string | null) {
    const { secrets, time } = core;
    this.#core = core;
    this.#localAdmin = localAdminToken === null ? "" : secrets.digest(localAdminToken);
    const access = () => core.machine.access;
    this.sessions = new Sessions(access, () => core.clusterNowMs());
    this.passwords = new Passwords({
      secrets,
      nowMs: () => time.nowMs(),
      access,
      barrier: (run, fail) => this.#whenCaughtUp(run, fail),
    });
  }

  /** See `Coordinator.identify`. */
  identify(proof: Proof | null, address: string, found: Done): void {
    const done: Done = caller => found({ ...caller, revision: this.#core.machine.access.revision });
    if (proof === null) done(nobodyAt(address));
    else if ("token" in proof) this.#byToken(proof.token, address, done);
    else if ("certificate" in proof) this.#byCertificate(proof.certificate, address, done);
    else
      this.passwords.check({ ...proof, address }, result =>
        done(
          isFailure(result)
            ? nobodyAt(address, result)
            : callerOf(result, result.passwordId, address),
        ),
      );
  }

  /** See `Coordinator.isOutdated`. */
  isOutdated(caller: Caller): boolean {
    const { access } = this.#core.machine;
    if (caller.failure !== undefined && ERRORS[caller.failure.code].retryable) return true;
    if (caller.revision === access.revision || bypassesPermissions(caller)) return false;
    return access.userOf(caller) === undefined;
  }

  /** Somebody makes a call: a session lasts while it is used. */
  uses({ credential }: Caller): void {
    const { access } = this.#core.machine;
    const token = access.token(credential);
    const user = token === undefined ? undefined : access.user(token.user);
    if (token !== undefined && user !== undefined) this.#renew(token, user);
  }

  #byToken(token: string, address: string, done: Done): void {
    const hash = this.#core.secrets.digest(token);
    if (hash === this.#localAdmin) {
      done(localAdminAt(address));
      return;
    }
    const find = (): Caller | null => {
      const { access } = this.#core.machine;
      const found = access.tokens.get(hash);
      const user = found === undefined ? undefined : access.user(found.user);
      if (found === undefined || user === undefined) return null;
      return callerOf(user, found.id, address);
    };
    this.#find(find, nobodyAt(address, UNKNOWN_TOKEN), done);
  }

  #byCertificate(name: string, address: string, done: Done): void {
    const find = (): Caller | null => {
      const user = this.#core.machine.access.users.get(name);
      return user === undefined ? null : callerOf(user, 0, address);
    };
    this.#find(find, nobodyAt(address, noSuchName(name)), done);
  }

  /** What this node does not know may have been made a moment ago, on another one. */
  #find(find: () => Caller | null, nobody: Caller, done: Done): void {
    const core = this.#core;
    const found = find();
    if (found !== null || (core.machine.access.mode !== "on" && this.#hasCaughtUp)) {
      done(found ?? nobody);
      return;
    }
    const run = (): void => {
      this.#hasCaughtUp = true;
      done(find() ?? nobody);
    };
    this.#whenCaughtUp(run, failure => done({ ...nobody, failure }));
  }

  /**
   * Fails at once while there is no leader: the answer might take for ever, and the client would
   * not even get the node's status, which says why. It is identified again with its next call.
   */
  #whenCaughtUp(run: () => void, fail: (failure: Failure) => void): void {
    const { log, reads } = this.#core;
    if (log.leadership().leader === null) fail(unavailable("the login could not be checked", null));
    else reads.read({ run, fail });
  }

  #renew({ id, hash, label, ttlMs, endsMs, passwordId }: ApiToken, { name: user }: User): void {
    const isFresh = endsMs - this.#core.clusterNowMs() > ttlMs / 2;
    if (passwordId === 0 || isFresh || this.#renewing.has(id)) return;
    this.#renewing.add(id);
    const ended = (): void => void this.#renewing.delete(id);
    const change: AccessChange =
      this.#core.machine.entryFormat < 4
        ? { kind: "token.create", user, hash, label, ttlMs, passwordId }
        : { kind: "token.renew", id };
    const refused = this.#core.propose(
      { kind: "access.change", change },
      null,
      { caller: OF_CLUSTER, applied: ended, failed: ended },
      true,
    );
    if (refused !== null) ended();
  }
}

const callerOf = ({ id, name }: User, credential: number, address: string): Caller => ({
  user: id,
  credential,
  name,
  address,
  revision: 0,
});
