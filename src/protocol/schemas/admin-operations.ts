/** The operations of administrators: members, users, roles and tokens. See registry.ts. */

import type { ErrorCode } from "../errors.js";
import * as access from "./access.js";
import * as cluster from "./cluster.js";
import { addMemberRule, spanRule, updateMemberRule } from "./rules.js";
import * as upgrade from "./upgrade.js";

const CHANGED = ["CHANGE_PENDING", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];
const REDUCED = ["WOULD_LOSE_QUORUM", "LAST_VOTER"] as const satisfies readonly ErrorCode[];

const OF_USER = ["NO_SUCH_USER", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];
const OF_ROLE = ["NO_SUCH_ROLE", "OUTCOME_UNKNOWN"] as const satisfies readonly ErrorCode[];

export const ADMIN_OPERATIONS = {
  "cluster.status": {
    description:
      "Returns the status of this node or of another member, including that member's view of the cluster.",
    params: cluster.ClusterStatusParams,
    result: cluster.ClusterStatusResult,
    errors: ["NO_SUCH_MEMBER"],
  },
  "cluster.members": {
    description: "Lists the members of the cluster, as seen by this node.",
    params: cluster.ClusterMembersParams,
    result: cluster.ClusterMembersResult,
    errors: [],
  },
  "cluster.add": {
    description: "Adds a member as a learner; start its process afterwards.",
    params: cluster.ClusterAddParams,
    rule: addMemberRule,
    result: cluster.ClusterAddResult,
    errors: ["MEMBER_EXISTS", "MEMBERS_FULL", ...CHANGED],
  },
  "cluster.promote": {
    description:
      "Promotes a learner that has caught up to a voter, optionally replacing another voter in the same step.",
    params: cluster.ClusterPromoteParams,
    result: cluster.ClusterPromoteResult,
    errors: ["NO_SUCH_MEMBER", "NOT_A_LEARNER", "LEARNER_BEHIND", ...REDUCED, ...CHANGED],
  },
  "cluster.remove": {
    description: "Removes a member. The member's process exits automatically.",
    params: cluster.ClusterRemoveParams,
    result: cluster.ClusterRemoveResult,
    errors: ["NO_SUCH_MEMBER", ...REDUCED, ...CHANGED],
  },
  "cluster.update": {
    description:
      "Changes the URLs at which the other members reach a member, or makes a learner a standby.",
    params: cluster.ClusterUpdateParams,
    rule: updateMemberRule,
    result: cluster.ClusterUpdateResult,
    errors: ["NO_SUCH_MEMBER", "MEMBER_EXISTS", "NOT_A_LEARNER", ...CHANGED],
  },
  "cluster.transfer": {
    description: "Transfers leadership to another voter.",
    params: cluster.ClusterTransferParams,
    result: cluster.ClusterTransferResult,
    errors: ["NO_SUCH_MEMBER", "NOT_A_VOTER", "NOT_TAKEN_OVER", "OUTCOME_UNKNOWN"],
  },
  "cluster.releases": {
    description:
      "Returns the members' releases, the log format, and the oldest release to which the cluster can return.",
    params: upgrade.UpgradeStatusParams,
    result: upgrade.UpgradeStatusResult,
    errors: [],
  },
  "cluster.finalize": {
    description:
      "Changes to the newest log format if all members support it, which ends the possibility of a rollback.",
    params: upgrade.FinalizeUpgradeParams,
    result: upgrade.FinalizeUpgradeResult,
    errors: ["MEMBERS_NOT_UPGRADED", "OUTCOME_UNKNOWN"],
  },
  "auth.status": {
    description:
      "Returns whether access control is enforced, and the number of users, roles and tokens.",
    params: access.AuthStatusParams,
    result: access.AuthStatusResult,
    errors: [],
  },
  "auth.whoami": {
    description: "Returns the identity of the caller.",
    params: access.AuthWhoamiParams,
    result: access.AuthWhoamiResult,
    errors: [],
  },
  "auth.login": {
    description: "Exchanges a password for a token that stays valid while it is in use.",
    params: access.AuthLoginParams,
    result: access.AuthLoginResult,
    errors: ["TOO_MANY_LOGINS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "auth.logout": {
    description:
      "Revokes the caller's session token, which other logins of the user may share unless the " +
      "login was exclusive. An API token is not revoked.",
    params: access.AuthLogoutParams,
    result: access.AuthLogoutResult,
    errors: ["OUTCOME_UNKNOWN"],
  },
  "auth.configure": {
    description: "Turns access control on or off, or sets it to report-only mode.",
    params: access.AuthConfigureParams,
    result: access.AuthConfigureResult,
    errors: ["NO_ADMIN", "MEMBERS_UNREACHABLE", "ENABLED_UNCONFIRMED", "OUTCOME_UNKNOWN"],
  },
  "user.add": {
    description: "Adds a user.",
    params: access.UserAddParams,
    result: access.Changed,
    errors: ["USER_EXISTS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "user.remove": {
    description: "Removes a user and the user's tokens.",
    params: access.UserParams,
    result: access.Changed,
    errors: ["NO_ADMIN", ...OF_USER],
  },
  "user.password": {
    description:
      "Sets a user's password and invalidates the sessions that were opened with the old password.",
    params: access.UserPasswordParams,
    result: access.Changed,
    errors: OF_USER,
  },
  "user.grant": {
    description: "Grants a role to a user.",
    params: access.UserRoleParams,
    result: access.Changed,
    errors: ["NO_SUCH_ROLE", "STATE_FULL", ...OF_USER],
  },
  "user.revoke": {
    description: "Revokes a role from a user.",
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
    description: "Adds a role with no permissions.",
    params: access.RoleParams,
    result: access.Changed,
    errors: ["ROLE_EXISTS", "STATE_FULL", "OUTCOME_UNKNOWN"],
  },
  "role.remove": {
    description: "Removes a role and revokes it from all users.",
    params: access.RoleParams,
    result: access.Changed,
    errors: OF_ROLE,
  },
  "role.grant": {
    description: "Sets a role's permissions for a range of keys and names.",
    params: access.RoleGrantParams,
    needsRoot: "roles have full names",
    rule: spanRule,
    result: access.Changed,
    errors: ["STATE_FULL", "KEY_TOO_LARGE", ...OF_ROLE],
  },
  "role.revoke": {
    description: "Revokes a role's permissions for exactly this range.",
    params: access.RoleRevokeParams,
    needsRoot: "roles have full names",
    rule: spanRule,
    result: access.Changed,
    errors: ["KEY_TOO_LARGE", ...OF_ROLE],
  },
  "role.get": {
    description: "Returns the permissions of a role.",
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
    description:
      "Creates a token with which a program authenticates as this user. The token is shown only once.",
    params: access.TokenCreateParams,
    result: access.TokenCreateResult,
    errors: ["STATE_FULL", ...OF_USER],
  },
  "token.revoke": {
    description: "Revokes a token immediately.",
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
