/** Operations on users, roles, tokens and the access control mode. */

import {
  enabledUnconfirmed,
  notEnabled,
  type OperationName,
  type ParamsOf,
  type ResultOf,
} from "holdfast-protocol";
import { prefixEnd } from "../../../base/byte-string.js";
import {
  type Access,
  type AccessChange,
  type AccessChangedResult,
  bitsOf,
  bypassesPermissions,
  type CommandResult,
  type Permission,
  type Role,
  type User,
  verbsOf,
} from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";
import {
  type Handler,
  linearizable,
  type PendingCall,
  reading,
  unexpectedResult,
} from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import { admin, anyUser } from "../../kernel/permissions/operation-permissions.js";
import { spanOf } from "../../kernel/permissions/spans.js";
import type { Proposer } from "../../kernel/proposals/proposal.js";
import { invalid, isFailure } from "../../kernel/results/failure.js";
import { failureOf } from "../../kernel/results/refusals.js";
import type { Opened } from "./sessions.js";

type AnyCall = Pick<
  PendingCall<"user.add">,
  "core" | "connection" | "caller" | "context" | "fail" | "answered" | "refuse"
> & { readonly operation: OperationName };

/**
 * Makes one change through the log. The response is not stored for retries, because each attempt
 * generates a new salt or token and is therefore a different command. `isRepeatable` means that the
 * change is idempotent.
 */
function change(
  call: AnyCall,
  wanted: AccessChange,
  isRepeatable: boolean,
  done: (result: AccessChangedResult) => void,
): void {
  const proposer: Proposer = {
    call,
    connection: call.connection,
    caller: call.caller,
    applied: (result: CommandResult) => {
      if (result.kind === "refused") call.refuse(result);
      else if (result.kind === "accessChanged") done(result);
      else call.fail(unexpectedResult(call.operation, result.kind));
    },
    failed: (failure: Failure) => call.fail(failure),
  };
  const command = { kind: "access.change", change: wanted } as const;
  const refused = call.core.propose(command, null, proposer, isRepeatable);
  if (refused !== null) call.fail(refused);
}

type PlainName = Exclude<
  OperationName & `${"user" | "role" | "token"}.${string}`,
  `${string}.${"get" | "list" | "create"}`
>;

/** An operation that makes one change and reports whether it changed anything. */
const changing =
  <Name extends PlainName>(
    changeOf: (params: ParamsOf<Name>) => AccessChange | Failure,
    isRepeatable = true,
  ): Handler<Name> =>
  (call, params) => {
    const wanted = changeOf(params);
    if (isFailure(wanted)) call.fail(wanted);
    else
      change(call, wanted, isRepeatable, ({ changed }) =>
        call.succeed({ changed } as ResultOf<Name>),
      );
  };

/**
 * A member that misses the change cannot know that it must require logins, so access control is
 * enabled only if all members keep up with the log. The call succeeds once they have confirmed it.
 */
export const configure: Handler<"auth.configure"> = (call, { mode, force = false }) => {
  const { core } = call;
  const confirm = ({ changed }: AccessChangedResult): void =>
    core.enforcementSurveys.confirm(missing => {
      if (missing.length === 0) call.succeed({ mode, changed });
      else if (force) call.succeed({ mode, changed, unconfirmedMembers: missing });
      else call.fail(enabledUnconfirmed(missing));
    });
  const enable = (): void => change(call, { kind: "auth.configure", mode }, true, confirm);
  if (mode === "on" && force) enable();
  else if (mode === "on") afterMemberCheck(call, enable);
  else if (force) call.fail(invalid("force", 'force applies only to the mode "on"'));
  else
    change(call, { kind: "auth.configure", mode }, true, ({ changed }) =>
      call.succeed({ mode, changed }),
    );
};

/** The barrier makes this node's mode and its list of members current. */
function afterMemberCheck(call: PendingCall<"auth.configure">, enable: () => void): void {
  const { core } = call;
  linearizable(call, () => {
    // A repeated call must not report that access control was not enabled.
    if (core.machine.access.mode === "on") enable();
    else
      core.enforcementSurveys.check(
        call.unlessLoading(missing => {
          if (missing.length === 0) enable();
          else call.fail(notEnabled(missing));
        }),
      );
  });
}

/** The password is hashed here, so that the log never contains the plain password. */
const withPassword =
  <Name extends "user.add" | "user.password">(kind: Name): Handler<Name> =>
  (call, params) => {
    const { user, password } = params as ParamsOf<"user.add">;
    const propose = (hash: string): void =>
      change(call, { kind, user, password: hash }, kind === "user.password", result =>
        call.succeed({ changed: result.changed } as ResultOf<Name>),
      );
    if (password === undefined) propose("");
    else call.core.secrets.hashPassword(password, call.unlessLoading(propose));
  };

export const addUser = withPassword("user.add");
export const setPassword = withPassword("user.password");
export const removeUser = changing<"user.remove">(
  ({ user }) => ({ kind: "user.remove", user }),
  false,
);
export const grantRole = changing<"user.grant">(({ user, role }) => ({
  kind: "user.grant",
  user,
  role,
}));
export const revokeRole = changing<"user.revoke">(({ user, role }) => ({
  kind: "user.revoke",
  user,
  role,
}));
export const addRole = changing<"role.add">(({ role }) => ({ kind: "role.add", role }), false);
export const removeRole = changing<"role.remove">(
  ({ role }) => ({ kind: "role.remove", role }),
  false,
);

export const permit = changing<"role.grant">(({ role, verbs, ...fields }) => {
  const span = spanOf(fields);
  if (isFailure(span)) return span;
  return { kind: "role.permit", role, span, verbs: bitsOf(verbs) };
});

export const forbid = changing<"role.revoke">(({ role, ...fields }) => {
  const span = spanOf(fields);
  return isFailure(span) ? span : { kind: "role.permit", role, span, verbs: 0 };
});

export const revokeToken = changing<"token.revoke">(({ id }) => ({ kind: "token.revoke", id }));

const TOKEN_TTL_MS = 90 * 86_400_000;
/** The prefix lets secret scanners find tokens, and distinguishes tokens from passwords. */
const TOKEN_PREFIX = "hfk_";
const SESSION_PREFIX = "hfs_";
const SESSION_TTL_MS = 3_600_000;

const noName = (): Failure =>
  invalid("user", "user is required, because the caller is not logged in as a user");

const ownName = ({ machine }: AnyCall["core"], caller: Caller): string | undefined =>
  machine.access.userOf(caller)?.name;

export const createToken: Handler<"token.create"> = (call, params) => {
  const { core, caller } = call;
  const { user = ownName(core, caller), label = "", ttlMs = TOKEN_TTL_MS } = params;
  if (user === undefined) {
    call.fail(noName());
    return;
  }
  const { secrets } = core;
  const token = TOKEN_PREFIX + secrets.draw();
  const hash = secrets.digest(token);
  const wanted = { kind: "token.create", user, hash, label, ttlMs, passwordId: 0 } as const;
  change(call, wanted, true, ({ id }) => call.succeed({ id, user, token, endsInMs: ttlMs }));
};

/**
 * Exchanges a password for a session. For a while, repeated logins receive the session of the first
 * login, unless they are `exclusive`.
 */
export const login: Handler<"auth.login"> = (call, { user, password, exclusive }) => {
  const { core, caller } = call;
  const { passwords, sessions } = core.identification;
  passwords.check({ user, password, address: caller.address }, found => {
    if (isFailure(found)) {
      call.fail(found);
      return;
    }
    const open = (opened: (result: Opened | Failure) => void): void =>
      openSession(core, found, opened);
    const respond = (result: Opened | Failure): void => {
      if (isFailure(result)) call.fail(result);
      else call.succeed({ user, token: result.token, ttlMs: SESSION_TTL_MS });
    };
    if (exclusive === true) open(respond);
    else sessions.get(found, open, respond);
  });
};

export const logout: Handler<"auth.logout"> = call => {
  const token = call.core.machine.access.token(call.caller.credential);
  if (token === undefined || token.passwordId === 0) call.succeed({ changed: false });
  else
    change(call, { kind: "token.revoke", id: token.id }, true, ({ changed }) =>
      call.succeed({ changed }),
    );
};

function openSession(
  core: AnyCall["core"],
  { name: user, passwordId }: User,
  done: (result: Opened | Failure) => void,
): void {
  const { secrets } = core;
  const token = SESSION_PREFIX + secrets.draw();
  const hash = secrets.digest(token);
  const fields = { user, hash, label: "", ttlMs: SESSION_TTL_MS, passwordId };
  const proposer: Proposer = {
    caller: OF_CLUSTER,
    applied: result => {
      if (result.kind === "refused") done(failureOf(result, core.clusterNowMs()));
      else done({ token, hash });
    },
    failed: done,
  };
  const command = { kind: "access.change", change: { kind: "token.create", ...fields } } as const;
  const refused = core.propose(command, null, proposer, true);
  if (refused !== null) done(refused);
}

const DEFAULT_SHOWN = 1000;

export const status = reading<"auth.status">(({ core }) => {
  const { mode, revision, users, roles, tokens } = core.machine.access;
  return {
    mode,
    authRevision: revision,
    users: users.size,
    roles: roles.size,
    tokens: tokens.size,
  };
});

export const whoami = reading<"auth.whoami">(({ core, caller }) => {
  const { access } = core.machine;
  const user = access.userOf(caller);
  if (user === undefined) {
    if (bypassesPermissions(caller)) return { roles: ["root"], reason: caller.name };
    return { roles: [], reason: caller.failure?.message ?? "no credentials were provided" };
  }
  const isToken = access.token(caller.credential) !== undefined;
  const by = isToken ? "token" : caller.credential === 0 ? "certificate" : "password";
  return { user: user.name, by, roles: roleNames(access, user) };
});

const roleNames = (access: Access, user: User): string[] =>
  access
    .rolesOf(user)
    .map(({ name }) => name)
    .sort();

const userView = (access: Access, user: User): ResultOf<"user.get"> => ({
  user: user.name,
  roles: roleNames(access, user),
  hasPassword: user.password !== "",
  tokens: access.tokenCount(user.id),
});

const noSuchUser = ({ core }: Pick<AnyCall, "core">, user: string): Failure =>
  failureOf({ kind: "refused", code: "NO_SUCH_USER", details: { user } }, core.clusterNowMs());

export const getUser = reading<"user.get">((call, { user: name }) => {
  const { access } = call.core.machine;
  const user = access.users.get(name);
  return user === undefined ? noSuchUser(call, name) : userView(access, user);
});

interface Page {
  readonly afterName?: string;
  readonly limit?: number;
}

/** Returns at most `limit` entries of a map, starting after a name. */
function pageOf<T>(
  map: { scan(from: string, to: null, visit: (key: string, value: T) => boolean): void },
  { afterName = "", limit = DEFAULT_SHOWN }: Page,
): { readonly found: readonly T[]; readonly more: boolean } {
  const found: T[] = [];
  let more = false;
  map.scan(afterName === "" ? "" : `${afterName}\0`, null, (_name, value) => {
    more = found.length >= limit;
    if (!more) found.push(value);
    return !more;
  });
  return { found, more };
}

export const listUsers = reading<"user.list">(({ core }, params) => {
  const { access } = core.machine;
  const { found, more } = pageOf(access.users, params);
  return { users: found.map(user => userView(access, user)), more };
});

export const listRoles = reading<"role.list">(({ core }, params) => {
  const { found, more } = pageOf(core.machine.access.roles, params);
  return { roles: found.map(({ name }) => name), more };
});

export const getRole = reading<"role.get">(({ core }, { role: name }) => {
  const role = core.machine.access.role(name);
  if (role === undefined)
    return { kind: "refused", code: "NO_SUCH_ROLE", details: { role: name } } as const;
  return { role: name, permissions: permissionsOf(role) };
});

const permissionsOf = ({ permissions }: Role): ResultOf<"role.get">["permissions"] =>
  permissions.map(one => ({ ...rangeFields(one), verbs: verbsOf(one.verbs) }));

/** Converts a range to the form that `role.grant` accepts. */
function rangeFields({ from, to }: Permission) {
  if (to === `${from}\0`) return { key: from };
  if (from === "\0" && to === null) return { prefix: "" };
  if (to === prefixEnd(from)) return { prefix: from };
  return to === null ? { key: from, toEnd: true } : { key: from, rangeEnd: to };
}

export const listTokens = reading<"token.list">((call, params) => {
  const { core, caller } = call;
  const { access } = core.machine;
  const name = params.user ?? ownName(core, caller);
  if (name === undefined) return noName();
  const user = access.users.get(name);
  if (user === undefined) return noSuchUser(call, name);
  const nowMs = core.clusterNowMs();
  const tokens = access.tokensOf(user.id).map(({ id, label, passwordId, endsMs }) => ({
    id,
    ...(label === "" ? {} : { label }),
    ...(passwordId === 0 ? {} : { isSession: true }),
    endsInMs: Math.max(0, endsMs - nowMs),
  }));
  return { user: name, tokens };
});

export const ACCESS_OPERATIONS: Operations<"auth" | "user" | "role" | "token"> = {
  "auth.status": needing(anyUser, status),
  "auth.whoami": needing(anyUser, whoami),
  "auth.login": needing(anyUser, login),
  "auth.logout": inLog(logout),
  "auth.configure": inLog(configure),
  "user.add": inLog(addUser),
  "user.remove": inLog(removeUser),
  "user.password": inLog(setPassword),
  "user.grant": inLog(grantRole),
  "user.revoke": inLog(revokeRole),
  "user.get": needing(({ user }, permissions) => permissions.sees(user), getUser),
  "user.list": needing(admin, listUsers),
  "role.add": inLog(addRole),
  "role.remove": inLog(removeRole),
  "role.grant": inLog(permit),
  "role.revoke": inLog(forbid),
  "role.get": needing(({ role }, permissions) => permissions.has(role), getRole),
  "role.list": needing(admin, listRoles),
  "token.create": inLog(createToken),
  "token.revoke": inLog(revokeToken),
  "token.list": needing(
    ({ user }, permissions) => (user === undefined ? null : permissions.sees(user)),
    listTokens,
  ),
};
