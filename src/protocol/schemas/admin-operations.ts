/** The operations of administrators: members, users, roles and tokens. See registry.ts. */

import type { ErrorCode } from "../errors.js";
import * as access from "./access.js";
import * as cluster from "./cluster.js";
import { spanRule } from "./rules.js";

const CHANGED = ["CHANGE_PENDING", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];
const REDUCED = ["WOULD_LOSE_QUORUM", "LAST_VOTER"] as const satisfies readonly ErrorCode[];

const OF_USER = ["NO_SUCH_USER", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];
const OF_ROLE = ["NO_SUCH_ROLE", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];

export const ADMIN_OPERATIONS = {
  "cluster.status": {
    description: "Shows this node, or another member, and the cluster as that one knows it.",
    params: cluster.ClusterStatusParams,
    result: cluster.ClusterStatusResult,
    errors: ["NO_SUCH_MEMBER"],
  },
  "cluster.members": {
    description: "Lists the members of the cluster, as this node knows them.",
    params: cluster.ClusterMembersParams,
    result: cluster.ClusterMembersResult,
    errors: [],
  },
  "cluster.add": {
    description: "Adds a member as a learner; start its process afterwards.",
    params: cluster.ClusterAddParams,
    result: cluster.ClusterAddResult,
    errors: ["MEMBER_EXISTS", "MEMBERS_FULL", ...CHANGED],
  },
  "cluster.promote": {
    description:
      "Makes a learner that has caught up a voter; it may replace another voter in the same step.",
    params: cluster.ClusterPromoteParams,
    result: cluster.ClusterPromoteResult,
    errors: ["NO_SUCH_MEMBER", "NOT_A_LEARNER", "LEARNER_BEHIND", ...REDUCED, ...CHANGED],
  },
  "cluster.remove": {
    description: "Removes a member; its process stops by itself.",
    params: cluster.ClusterRemoveParams,
    result: cluster.ClusterRemoveResult,
    errors: ["NO_SUCH_MEMBER", ...REDUCED, ...CHANGED],
  },
  "cluster.update": {
    description: "Changes the URLs at which the other members reach a member.",
    params: cluster.ClusterUpdateParams,
    result: cluster.ClusterUpdateResult,
    errors: ["NO_SUCH_MEMBER", "MEMBER_EXISTS", ...CHANGED],
  },
  "cluster.transfer": {
    description: "Transfers leadership to another voter.",
    params: cluster.ClusterTransferParams,
    result: cluster.ClusterTransferResult,
    errors: ["NO_SUCH_MEMBER", "NOT_A_VOTER", "NOT_TAKEN_OVER", "OUTCOME_UNKNOWN"],
  },
  "auth.status": {
    description:
      "Shows whether rights are enforced, and how many users, roles and tokens there are.",
    params: access.AuthStatusParams,
    result: access.AuthStatusResult,
    errors: [],
  },
  "auth.whoami": {
    description: "Shows who the caller is to the cluster.",
    params: access.AuthWhoamiParams,
    result: access.AuthWhoamiResult,
    errors: [],
  },
  "auth.login": {
    description: "Exchanges a password for a token that lasts while it is used.",
    params: access.AuthLoginParams,
    result: access.AuthLoginResult,
    errors: ["TOO_MANY_LOGINS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "auth.configure": {
    description: "Switches the enforcement of rights on or off, or to reports only.",
    params: access.AuthConfigureParams,
    result: access.AuthConfigureResult,
    errors: ["NO_ADMIN", "OUTCOME_UNKNOWN"],
  },
  "user.add": {
    description: "Adds a user.",
    params: access.UserAddParams,
    result: access.Changed,
    errors: ["USER_EXISTS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "user.remove": {
    description: "Removes a user with its tokens.",
    params: access.UserParams,
    result: access.Changed,
    errors: ["NO_ADMIN", ...OF_USER],
  },
  "user.password": {
    description: "Sets a user's password, and ends the sessions of the former one.",
    params: access.UserPasswordParams,
    result: access.Changed,
    errors: OF_USER,
  },
  "user.grant": {
    description: "Gives a role to a user.",
    params: access.UserRoleParams,
    result: access.Changed,
    errors: ["NO_SUCH_ROLE", "STATE_FULL", ...OF_USER],
  },
  "user.revoke": {
    description: "Takes a role from a user.",
    params: access.UserRoleParams,
    result: access.Changed,
    errors: ["NO_ADMIN", "NO_SUCH_ROLE", ...OF_USER],
  },
  "user.get": {
    description: "Shows a user and its roles.",
    params: access.UserParams,
    result: access.UserView,
    errors: ["NO_SUCH_USER"],
  },
  "user.list": {
    description: "Lists the users, by name.",
    params: access.ListParams,
    result: access.UserListResult,
    errors: [],
  },
  "role.add": {
    description: "Adds a role, which allows nothing yet.",
    params: access.RoleParams,
    result: access.Changed,
    errors: ["ROLE_EXISTS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "role.remove": {
    description: "Removes a role, also from its users.",
    params: access.RoleParams,
    result: access.Changed,
    errors: OF_ROLE,
  },
  "role.grant": {
    description: "Says what a role may do in a range of keys and names.",
    params: access.RoleGrantParams,
    rule: spanRule,
    result: access.Changed,
    errors: ["STATE_FULL", "KEY_TOO_LARGE", ...OF_ROLE],
  },
  "role.revoke": {
    description: "Takes back what a role may do in exactly this range.",
    params: access.RoleRevokeParams,
    rule: spanRule,
    result: access.Changed,
    errors: ["KEY_TOO_LARGE", ...OF_ROLE],
  },
  "role.get": {
    description: "Shows what a role may do.",
    params: access.RoleParams,
    result: access.RoleView,
    errors: ["NO_SUCH_ROLE"],
  },
  "role.list": {
    description: "Lists the roles, by name.",
    params: access.ListParams,
    result: access.RoleListResult,
    errors: [],
  },
  "token.create": {
    description: "Makes a token by which a program is this user. It is shown once.",
    params: access.TokenCreateParams,
    result: access.TokenCreateResult,
    errors: ["STATE_FULL", ...OF_USER],
  },
  "token.revoke": {
    description: "Makes a token useless, at once.",
    params: access.TokenRevokeParams,
    result: access.Changed,
    errors: ["OUTCOME_UNKNOWN"],
  },
  "token.list": {
    description: "Lists the tokens of a user, without their secrets.",
    params: access.TokenListParams,
    result: access.TokenListResult,
    errors: ["NO_SUCH_USER"],
  },
} as const;
