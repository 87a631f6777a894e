/**
 * What one caller may do. Each method answers null if it may, and else the refusal, which names the
 * missing right and nothing that the caller may not see.
 *
 * A lock, election, job, queue or sequence called NAME is judged as the keys below `NAME/`: those
 * of locks are there, and for the others it is a convention.
 */
import { prefixEnd } from "../../base/byte-string.js";
import type { Caller, GrantRef, KeySpan } from "../command/command.js";
import { type Refusal, refuse } from "../command/result.js";
import type { KvRecord } from "../kv/record.js";
import { lockNameOfNewKey } from "../kv/sequence.js";
import { findRequest, lockNameOf } from "../lock/grant-status.js";
import type { ReadonlyState } from "../replicated-state.js";
import type { ClaimRef } from "../work-queue/step-codec.js";
import { isAdmin, ROOT, type User } from "./access.js";
import { bypassesPermissions, NOBODY } from "./caller.js";
import { rangeOf } from "./role.js";
import { NEED, type Need } from "./verbs.js";

type Where = Readonly<Record<string, unknown>>;

export class Permissions {
  readonly #state: ReadonlyState;
  readonly #caller: Caller;
  /** null: all rights. */
  readonly #user: User | null;

  constructor(state: ReadonlyState, caller: Caller, user: User | null) {
    this.#state = state;
    this.#caller = caller;
    this.#user = user;
  }

  get hasAll(): boolean {
    return this.#user === null || isAdmin(this.#user);
  }

  admin(): Refusal | null {
    if (this.hasAll) return null;
    return refuse("PERMISSION_DENIED", { user: this.#user?.name, role: ROOT.name });
  }

  /** What a user may do with its own record, if it has shown more than a token of it. */
  self(name: string): Refusal | null {
    return this.#user?.name === name && !this.#hasToken ? null : this.admin();
  }

  /** Its own record is shown to each user. */
  sees(name: string): Refusal | null {
    return this.#user?.name === name ? null : this.admin();
  }

  /** So are the roles that it has. */
  has(role: string): Refusal | null {
    const own = this.#user === null ? [] : this.#state.access.rolesOf(this.#user);
    return own.some(({ name }) => name === role) ? null : this.admin();
  }

  key(need: Need, key: string): Refusal | null {
    return this.#allows(need, key, `${key}\0`) ? null : this.#denied(need, { key });
  }

  span(need: Need, span: KeySpan): Refusal | null {
    if ("key" in span) return this.key(need, span.key);
    const { from, to } = rangeOf(span);
    return this.#allows(need, from, to) ? null : this.#denied(need, shownRange(span));
  }

  name(need: Need, name: string): Refusal | null {
    return this.#allows(need, `${name}/`, `${name}0`) ? null : this.#denied(need, { name });
  }

  /** The first key of each of the caller's permissions that satisfy `need`, in no order. */
  rangeStarts({ bits }: Need): string[] {
    const roles = this.#user === null ? [] : this.#state.access.rolesOf(this.#user);
    const permissions = roles.flatMap(role => role.permissions);
    return permissions.filter(({ verbs }) => (verbs & bits) !== 0).map(({ from }) => from);
  }

  /** To keep a lease, to end it, or to put something on it: only for who made it. */
  lease(id: string): Refusal | null {
    const lease = this.#state.leases.get(id);
    if (lease === undefined || this.#isOwner(lease.user) || this.hasAll) return null;
    return refuse("PERMISSION_DENIED", { user: this.#user?.name, lease: id });
  }

  /** Something that belongs to a grant. One's own needs no right, another's needs `need`. */
  grant(need: Need, grant: GrantRef): Refusal | null {
    if (this.hasAll) return null;
    if (this.#state.entryFormat < 4) return this.#grantBefore4(need, grant);
    const record = findRequest(this.#state, grant);
    const name = record?.request.name ?? ("key" in grant ? lockNameOf(grant.key) : grant.name);
    const owner = record === undefined ? undefined : this.#ownerOf(record);
    if (owner !== undefined && owner === this.#caller.user) return null;
    // The error is the same whether there is such a grant or not.
    if (this.name(NEED.see, name) !== null) return this.#denied(need, { name });
    // Users who could have held it may see how it ended.
    if (record === undefined) return null;
    return this.name(owner === NOBODY.user ? NEED.lock : need, name);
  }

  #grantBefore4(need: Need, grant: GrantRef): Refusal | null {
    const record = findRequest(this.#state, grant);
    const name = record?.request.name ?? ("key" in grant ? lockNameOf(grant.key) : grant.name);
    // Users who could have held it may see how it ended.
    if (record === undefined) return this.name(NEED.see, name);
    const owner = this.#ownerOf(record);
    if (owner === this.#caller.user) return null;
    return this.name(owner === NOBODY.user ? NEED.lock : need, name);
  }

  /** To finish an item, or keep it: also for who has claimed it and lost the right since. */
  claim({ queue, token }: ClaimRef): Refusal | null {
    const { leases, workQueues } = this.#state;
    const lease = workQueues.claimedIn(queue, token)?.lease ?? "";
    const isOwn = leases.get(lease)?.user === this.#caller.user;
    return isOwn ? null : this.name(NEED.work, queue);
  }

  /** Keys that are read. One's own lock request tells nothing new. */
  read(span: KeySpan): Refusal | null {
    return "key" in span && this.ownsKey(span.key) ? null : this.span(NEED.read, span);
  }

  /** Whether the key is a lock request on a lease of the caller's. */
  ownsKey(key: string): boolean {
    const record = this.#state.kv.get(key);
    return record !== undefined && this.#ownerOf(record) === this.#caller.user;
  }

  /**
   * `lease`: the one that the key is to be attached to; "": none. `isFirst`: nothing is deleted
   * before, so that a lock request stays one.
   */
  put(key: string, lease: string, isFirst = true): Refusal | null {
    if (isFirst && this.ownsKey(key)) return null;
    const { kv, revision } = this.#state;
    const lock = kv.has(key) ? "" : lockNameOfNewKey(key, revision + 1, lease);
    const refused = lock === "" ? this.key(NEED.write, key) : this.name(NEED.lock, lock);
    return refused ?? this.lease(lease);
  }

  token(id: number): Refusal | null {
    const { user, credential } = this.#caller;
    const isOwn = this.#state.access.token(id)?.user === user;
    return credential === id || (isOwn && !this.#hasToken) ? null : this.admin();
  }

  /** Who may have done more: a token makes no tokens, which would outlive it. */
  get #hasToken(): boolean {
    return this.#state.access.token(this.#caller.credential) !== undefined;
  }

  /** Of a lock request; undefined: it is none, or has no lease any more. */
  #ownerOf({ request, lease }: KvRecord): number | undefined {
    return request === null ? undefined : this.#state.leases.get(lease)?.user;
  }

  /** Also of a lease that nobody made, as long as rights were not enforced. */
  #isOwner(user: number): boolean {
    return user === NOBODY.user || user === this.#caller.user;
  }

  #allows(need: Need, from: string, to: string | null): boolean {
    return this.#user === null || this.#state.access.allows(this.#user, need, from, to);
  }

  #denied({ verb }: Need, where: Where): Refusal {
    return refuse("PERMISSION_DENIED", { user: this.#user?.name, verb, ...where });
  }
}

function shownRange(span: Exclude<KeySpan, { readonly key: string }>): Where {
  const { from, to } = span;
  if (to === (from === "" ? null : prefixEnd(from))) return { prefix: from };
  return to === null ? { key: from, toEnd: true } : { key: from, rangeEnd: to };
}

/** The caller's rights, whether they are enforced or not; a refusal: it is nobody. */
export function permissionsOf(state: ReadonlyState, caller: Caller): Permissions | Refusal {
  if (bypassesPermissions(caller)) return new Permissions(state, caller, null);
  const user = state.access.userOf(caller);
  if (user !== undefined) return new Permissions(state, caller, user);
  return refuse("NOT_AUTHENTICATED", {
    reason: caller.user === NOBODY.user ? "missing" : "revoked",
  });
}
