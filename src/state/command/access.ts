/**
 * Changes of users, roles and API tokens. The log holds hashes only: passwords and tokens are
 * hashed on the node that receives them.
 */
import { applyAccessChange } from "../access/access-commands.js";
import type { Permissions } from "../access/permissions.js";
import { type Applied, Codec, command, type Declared } from "./declare.js";
import { count, type Field, oneOf, record, text } from "./field.js";
import { span } from "./parts.js";
import type { Refusal } from "./result.js";

/** `report`: as `off`, and nodes report what `on` would refuse. */
export const ACCESS_MODES = ["off", "report", "on"] as const;
export type AccessMode = (typeof ACCESS_MODES)[number];

const admin = (_change: unknown, rights: Permissions): Refusal | null => rights.admin();
/** Users may change their own password, and make and revoke their own tokens. */
const self = ({ user }: { readonly user: string }, rights: Permissions): Refusal | null =>
  rights.self(user);

/** `password`: its hash, in whatever form the nodes check; "": there is none. */
const password = record({ user: text, password: text });
const roleOfUser = record({ user: text, role: text });

const CHANGES = {
  "auth.configure": command(0, 3, record({ mode: oneOf(ACCESS_MODES) }), { right: admin }),
  "user.add": command(1, 3, password, { right: admin }),
  "user.password": command(2, 3, password, { right: self }),
  "user.remove": command(3, 3, record({ user: text }), { right: admin }),
  "user.grant": command(4, 3, roleOfUser, { right: admin }),
  "user.revoke": command(5, 3, roleOfUser, { right: admin }),
  "role.add": command(6, 3, record({ role: text }), { right: admin }),
  "role.remove": command(7, 3, record({ role: text }), { right: admin }),
  /** What the role may do in this range from now on. `verbs`: bits of `VERB_BIT`; 0: nothing. */
  "role.permit": command(8, 3, record({ role: text, span, verbs: count }), { right: admin }),
  /**
   * Of a token that is there already, the time begins anew. Sessions were renewed in this way
   * before format 4.
   */
  "token.create": command(
    9,
    3,
    record({
      user: text,
      /** SHA-256 of the token: 32 bytes. */
      hash: text,
      label: text,
      ttlMs: count,
      /** Of a session: the password by which it was opened, and with which it ends. 0: of none. */
      passwordId: count,
    }),
    { right: self },
  ),
  "token.revoke": command(10, 3, record({ id: count }), {
    right: ({ id }, rights) => rights.token(id),
  }),
  /** Its time begins anew, unless it has ended. Proposed only by nodes, for sessions in use. */
  "token.renew": command(11, 4, record({ id: count }), { right: admin }),
};

export type AccessChange = Declared<typeof CHANGES>;
export type TokenCreateChange = Declared<typeof CHANGES, "token.create">;

const codec = new Codec(CHANGES);
const change: Field<AccessChange> = {
  write: (into, one) => codec.write(into, one),
  read: (from, name, decoding) => codec.read(from, from.u8(name), decoding),
  newer: (one, format) => codec.newer(one, format),
};
const changeRight = (one: AccessChange, rights: Permissions): Refusal | null =>
  CHANGES[one.kind].right(one as never, rights);

export const ACCESS = {
  "access.change": command(64, 3, record({ change }), {
    right: ({ change }, rights) => changeRight(change, rights),
  }),
};

export const APPLY_ACCESS: Applied<typeof ACCESS> = {
  "access.change": (state, { change }) => applyAccessChange(state, change),
};
