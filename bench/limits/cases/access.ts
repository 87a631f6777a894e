/** The cases for users, roles and tokens. */
import { REMARK, TEXT, type World } from "../world.js";
import { type Cases, inState } from "./case.js";
import { page } from "./keys.js";

const AS_USER = { asUser: true } as const;
const HASHES = { hashes: true, oneTransport: true } as const;
const SPARE = { user: "spare" };
const ignore = (): void => {};
/** Creates the user `spare` with the most tokens, unless it exists. */
const spareUser = {
  prepare: (world: World) =>
    world
      .call("user.add", SPARE)
      .then(() => world.each("token.create", world.scaled(900), () => SPARE), ignore),
};
/** Creates the role `spare` if it is missing, and gives it to the most users. */
const spareRole = {
  async prepare(world: World): Promise<void> {
    await world.call("role.add", { role: "spare" }).catch(ignore);
    await world.call("role.grant", { role: "spare", verbs: ["lock"], prefix: "" });
    await world.each("user.grant", world.scaled(1_000), n => ({
      user: `u${n + 1}`,
      role: "spare",
    }));
  },
};
/** Removes the users that an earlier flood has added. */
export const fewUsers = {
  async prepare(world: World): Promise<void> {
    const { users } = await world.call("user.list", { limit: 10_000 });
    await world.each("user.remove", users.length, n => ({ user: users[n]?.user ?? "" }));
  },
};
const LAST_RANGE = { role: "r0", prefix: "z" };

export const ACCESS_CASES: Cases<"auth" | "user" | "role" | "token"> = {
  "auth.status": [inState("users", "most users", () => ({}))],
  "auth.whoami": [inState("users", "most permissions", () => ({}), AS_USER)],
  "auth.login": [
    inState("users", "wrong password", () => ({ user: TEXT, password: REMARK }), {
      ...HASHES,
      mayFail: true,
    }),
  ],
  "auth.logout": [inState("small", "no session", () => ({}))],
  "auth.configure": [
    inState("users", "alternating modes", (_, n) => ({ mode: n % 2 === 0 ? "on" : "report" })),
  ],
  "user.add": [
    inState(
      "small",
      "longest password",
      w => ({ user: `${w.unique()}`, password: REMARK }),
      HASHES,
    ),
    inState("small", "no password", w => ({ user: `${w.unique()}` }), fewUsers),
  ],
  "user.remove": [inState("users", "most tokens", () => SPARE, spareUser)],
  "user.password": [
    inState("users", "most tokens", () => ({ ...SPARE, password: REMARK }), {
      ...spareUser,
      ...HASHES,
    }),
  ],
  "user.grant": [inState("users", "one user each", (_, n) => ({ user: `u${n}`, role: "r1" }))],
  "user.revoke": [inState("users", "one user each", (_, n) => ({ user: `u${n + 1}`, role: "r0" }))],
  "user.get": [inState("users", "most roles", () => ({ user: "u0" }))],
  "user.list": [inState("users", "longest page", world => page(world))],
  "role.add": [
    inState("small", "longest name", () => ({ role: TEXT }), {
      prepare: world => world.call("role.remove", { role: TEXT }).catch(ignore),
    }),
  ],
  "role.remove": [inState("users", "most users", () => ({ role: "spare" }), spareRole)],
  "role.grant": [
    inState("users", "most permissions", (_, n) => ({
      ...LAST_RANGE,
      verbs: [n % 2 === 0 ? "lock" : "read"],
    })),
  ],
  "role.revoke": [
    inState("users", "most permissions", () => LAST_RANGE, {
      prepare: world => world.call("role.grant", { ...LAST_RANGE, verbs: ["lock"] }),
    }),
  ],
  "role.get": [inState("users", "most permissions", () => ({ role: "r0" }))],
  "role.list": [inState("users", "longest page", world => page(world))],
  "token.create": [
    inState("users", "longest label", w => ({ user: `u${200 + (w.unique() % 200)}`, label: TEXT })),
  ],
  "token.revoke": [
    inState("users", "one token each", (world, n) => ({ id: world.number(0) - n }), {
      async prepare(world) {
        world.numbers = [(await world.call("token.create", { user: "root" })).id];
      },
      oneTransport: true,
    }),
    inState("small", "unknown token", (_, n) => ({ id: n + 1 })),
  ],
  "token.list": [inState("users", "most tokens", () => ({ user: "u1" }))],
};
