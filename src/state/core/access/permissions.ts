/**
 * The permission checks for one caller. Each method returns null if the action is allowed.
 * Otherwise it returns a refusal that names the missing permission and reveals nothing that the
 * caller may not see.
 *
 * Permissions for a lock, election, job, queue or sequence called NAME are checked against the key
 * range below `NAME/`. A lock really stores its keys in that range. For the other kinds of objects,
 * the range is only a convention.
 */

import { prefixEnd } from "../../../base/byte-string.js";
import { bypassesPermissions, NOBODY } from "../../kernel/caller.js";
import type { Caller, GrantRef, KeySpan } from "../../kernel/command/command.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { appendPrefixOf } from "../kv/append-prefix.js";
import type { ClaimRef } from "../kv/queue-step-codec.js";
import type { KvRecord } from "../kv/record.js";
import { lockNameOfNewKey } from "../kv/sequence.js";
import { findRequest, lockNameOf } from "../lock/grant-status.js";
import { isAdmin, ROOT, type User } from "./access.js";
import { rangeOf } from "./role.js";
import { NEED, type Need } from "./verbs.js";

type Where = Readonly<Record<string, unknown>>;

export class Permissions {
  readonly #state: ReadonlyState;
  readonly #caller: Caller;
  /** Null if the caller bypasses all checks. */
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

  /** Users may change their own account, unless they authenticated with a token. */
  self(name: string): Refusal | null {
    return this.#user?.name === name && !this.#hasToken ? null : this.admin();
  }

  /** Users may see their own account. */
  sees(name: string): Refusal | null {
    return this.#user?.name === name ? null : this.admin();
  }

  /** Users may see their own roles. */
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

  /** Checks an append against the range in which its key is created. */
  append(prefix: string): Refusal | null {
    return this.name(NEED.append, appendPrefixOf(prefix, this.#state.entryFormat));
  }

  /**
   * Returns the first key of each range in which the caller has the permission `need`. The keys are
   * in no particular order.
   */
  rangeStarts({ bits }: Need): string[] {
    const roles = this.#user === null ? [] : this.#state.access.rolesOf(this.#user);
    const permissions = roles.flatMap(role => role.permissions);
    return permissions.filter(({ verbs }) => (verbs & bits) !== 0).map(({ from }) => from);
  }

  /** Only the creator of a lease may keep it alive, revoke it or attach something to it. */
  lease(id: string): Refusal | null {
    const lease = this.#state.leases.get(id);
    if (lease === undefined || this.#isOwner(lease.user) || this.hasAll) return null;
    return refuse("PERMISSION_DENIED", { user: this.#user?.name, lease: id });
  }

  /** Users may always act on their own grants. Acting on another user's grant requires `need`. */
  grant(need: Need, grant: GrantRef): Refusal | null {
    if (this.hasAll) return null;
    if (this.#state.entryFormat < SINCE.discreetPermissionErrors)
      return this.#grantBefore4(need, grant);
    const record = findRequest(this.#state, grant);
    const name = record?.request.name ?? ("key" in grant ? lockNameOf(grant.key) : grant.name);
    const owner = record === undefined ? undefined : this.#ownerOf(record);
    if (owner !== undefined && owner === this.#caller.user) return null;
    // The error is the same whether or not the grant exists, so it does not reveal whether the lock
    // is held.
    if (this.name(NEED.see, name) !== null) return this.#denied(need, { name });
    // The grant no longer exists. A user who may see the lock may also see how the grant ended.
    if (record === undefined) return null;
    return this.name(owner === NOBODY.user ? NEED.lock : need, name);
  }

  #grantBefore4(need: Need, grant: GrantRef): Refusal | null {
    const record = findRequest(this.#state, grant);
    const name = record?.request.name ?? ("key" in grant ? lockNameOf(grant.key) : grant.name);
    // If the grant no longer exists, a user who may see the lock may also see how the grant ended.
    if (record === undefined) return this.name(NEED.see, name);
    const owner = this.#ownerOf(record);
    if (owner === this.#caller.user) return null;
    return this.name(owner === NOBODY.user ? NEED.lock : need, name);
  }

  /** The user who claimed an item may finish or extend it, even after losing the permission. */
  claim({ queue, token }: ClaimRef): Refusal | null {
    const { leases, workQueues } = this.#state;
    const lease = workQueues.claimedIn(queue, token)?.lease ?? "";
    const isOwn = leases.get(lease)?.user === this.#caller.user;
    return isOwn ? null : this.name(NEED.work, queue);
  }

  /** Checks a read of keys. Users may always read their own lock requests. */
  read(span: KeySpan): Refusal | null {
    return "key" in span && this.ownsKey(span.key) ? null : this.span(NEED.read, span);
  }

  /** Whether the key is a lock request on one of the caller's leases. */
  ownsKey(key: string): boolean {
    const record = this.#state.kv.get(key);
    return record !== undefined && this.#ownerOf(record) === this.#caller.user;
  }

  /**
   * Checks a put that attaches the key to `lease`, or to no lease if `lease` is "".
   *
   * Users may always write to their own lock requests. That exception applies only if `isFirst` is
   * true, which means that no delete precedes the put in the command. After a delete, the key might
   * no longer be a lock request when the put runs.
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

  /**
   * Whether the caller authenticated with an API token. Such a caller may not create tokens,
   * because the new tokens could outlive the caller's token.
   */
  get #hasToken(): boolean {
    return this.#state.access.token(this.#caller.credential) !== undefined;
  }

  /**
   * Returns the user who owns a lock request. Returns undefined if the record is a plain key or has
   * lost its lease.
   */
  #ownerOf({ request, lease }: KvRecord): number | undefined {
    return request === null ? undefined : this.#state.leases.get(lease)?.user;
  }

  /**
   * A lease that was created anonymously, before access control was enforced, belongs to everyone.
   */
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

/**
 * Returns the caller's permissions, whether or not access control is enforced. Returns a refusal if
 * the caller is unauthenticated.
 */
export function permissionsOf(state: ReadonlyState, caller: Caller): Permissions | Refusal {
  if (bypassesPermissions(caller)) return new Permissions(state, caller, null);
  const user = state.access.userOf(caller);
  if (user !== undefined) return new Permissions(state, caller, user);
  return refuse("NOT_AUTHENTICATED", {
    reason: caller.user === NOBODY.user ? "missing" : "revoked",
  });
}
