/** Access control: users, roles, API tokens and the enforcement mode. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { count, flag, Key, marked, Prefix, RangeEnd, record, ToEnd, text } from "./fields.js";

const named = (description: string) =>
  Type.String({ "x-holdfast": "text", minLength: 1, maxLength: LIMITS.textBytes, description });

const User = named("A user's name.");
const RoleName = named("A role name. The role `root` has every permission.");
const Password = Type.String({
  "x-holdfast": "text",
  minLength: 1,
  maxLength: LIMITS.remarkBytes,
  description: "A password. Only its hash is stored.",
});

const Verb = Type.Union(
  [
    Type.Literal("read"),
    Type.Literal("write"),
    Type.Literal("lock"),
    Type.Literal("break"),
    Type.Literal("append"),
    Type.Literal("work"),
    Type.Literal("configure"),
  ],
  {
    description:
      "read: view keys, locks and queues. write: change keys; includes lock, break, append and work. lock: use locks, elections and scheduled runs. break: take them away from other clients. append: add to queues and sequences. work: claim items. configure: change settings.",
  },
);
const Verbs = Type.Array(Verb, { minItems: 1, maxItems: 7 });

const full = (schema: Type.TString) => Type.Optional(marked("plain", Type.String({ ...schema })));

/** Either `prefix`, or `key` with an optional `rangeEnd` or `toEnd`. Roles have full names. */
const span = {
  key: full(Key),
  rangeEnd: full(RangeEnd),
  toEnd: Type.Optional(ToEnd),
  prefix: full(Prefix),
};

export const Changed = record({
  changed: flag("False if the setting already had this value."),
});

const Mode = Type.Union([Type.Literal("off"), Type.Literal("report"), Type.Literal("on")], {
  description:
    "In `report` mode every request is allowed, and the audit log records the requests that would have been denied.",
});

export const AuthStatusParams = record({});
export const AuthStatusResult = record({
  mode: Mode,
  authRevision: count("Increases with every change to users, roles, tokens or the mode."),
  users: count("The number of users."),
  roles: count("The number of roles."),
  tokens: count("The number of tokens, including session tokens."),
});

export const AuthWhoamiParams = record({});
export const AuthWhoamiResult = record({
  user: Type.Optional(User),
  by: Type.Optional(
    Type.Union([Type.Literal("password"), Type.Literal("token"), Type.Literal("certificate")], {
      description: "How the caller authenticated.",
    }),
  ),
  roles: Type.Array(RoleName),
  reason: Type.Optional(text("Why the caller is not authenticated.")),
});

export const AuthLoginParams = record({
  user: User,
  password: Password,
  exclusive: Type.Optional(
    flag("Open a new session. By default, logins of the same user may share a session."),
  ),
});
export const AuthLogoutParams = record({});
export const AuthLogoutResult = record({
  changed: flag("False if the caller did not authenticate with a session token."),
});
export const AuthLoginResult = record({
  user: User,
  token: Type.String({
    description: "Send this token as `Authorization: Bearer`, or in the WebSocket hello message.",
  }),
  ttlMs: count("The token expires if it is not used for this long."),
});

export const AuthConfigureParams = record({
  mode: Mode,
  force: Type.Optional(
    flag("Enables access control even if members are unreachable. Requires the mode `on`."),
  ),
});
export const AuthConfigureResult = record({
  mode: Mode,
  changed: flag("False if the call had nothing to change."),
  unconfirmedMembers: Type.Optional(
    Type.Array(text("A member's name."), {
      description:
        "Only with `force`: the members that did not confirm within a second that access control is enabled. They may not enforce permissions until they reach a leader.",
    }),
  ),
});

export const UserParams = record({ user: User });
export const UserAddParams = record({ user: User, password: Type.Optional(Password) });
export const UserPasswordParams = record({ user: User, password: Password });
export const UserRoleParams = record({ user: User, role: RoleName });
export const UserView = record({
  user: User,
  roles: Type.Array(RoleName),
  hasPassword: flag("False if the user can authenticate only with tokens or certificates."),
  tokens: count("The number of tokens that the user has."),
});

export const ListParams = record({
  afterName: Type.Optional(text("Start after this name. Used for pagination.")),
  limit: Type.Optional(count("The maximum number to return.", 1, LIMITS.rangeRecords)),
});
export const UserListResult = record({
  users: Type.Array(UserView),
  more: flag("Whether more results are available."),
});

export const RoleParams = record({ role: RoleName });
export const RoleGrantParams = record({ role: RoleName, verbs: Verbs, ...span });
export const RoleRevokeParams = record({ role: RoleName, ...span });
const Permission = record({ ...span, verbs: Verbs });
export const RoleView = record({
  role: RoleName,
  permissions: Type.Array(Permission, { description: "Sorted by key." }),
});
export const RoleListResult = record({
  roles: Type.Array(RoleName),
  more: flag("Whether more results are available."),
});

const TokenId = count("The id of the token, which is not secret.", 1);
const Label = text("A human-readable note on what the token is for.");
export const TokenCreateParams = record({
  user: Type.Optional(named("The user who owns the token. Defaults to the caller.")),
  label: Type.Optional(Label),
  ttlMs: Type.Optional(
    count(
      "How long the token is valid. Defaults to 90 days.",
      LIMITS.ttlMinMs,
      LIMITS.tokenTtlMaxMs,
    ),
  ),
});
export const TokenCreateResult = record({
  id: TokenId,
  user: User,
  token: Type.String({ description: "The secret. It is not stored and cannot be shown again." }),
  endsInMs: count("The time until the token expires."),
});
export const TokenRevokeParams = record({ id: TokenId });
export const TokenListParams = record({
  user: Type.Optional(named("The user whose tokens are listed. Defaults to the caller.")),
});
export const TokenListResult = record({
  user: User,
  tokens: Type.Array(
    record({
      id: TokenId,
      label: Type.Optional(Label),
      isSession: Type.Optional(flag("Whether the token was created by a login.")),
      endsInMs: count("The time until the token expires."),
    }),
  ),
});
