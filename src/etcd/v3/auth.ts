/**
 * `etcdserverpb.Auth`, which presents users and roles in etcd's terms. etcd's permissions
 * correspond to the verbs `read` and `write`. A role's other verbs are not shown.
 */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import type { Method, RpcCall } from "../grpc/method.js";
import { RpcError } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { ERRORS } from "./errors.js";
import type { Message, MessageName, Reply } from "./messages.js";
import { unary } from "./service.js";
import { bytesOf, spanOf, textOf } from "./values.js";

const ROOT = "root";
const PAGE = 10_000;

type Permission = ResultOf<"role.get">["permissions"][number];
type Verbs = ParamsOf<"role.grant">["verbs"];

/** The verbs for each of etcd's permission types: READ, WRITE and READWRITE. */
const VERBS: readonly Verbs[] = [["read"], ["write"], ["read", "write"]];
const [READ, WRITE, READWRITE] = [0, 1, 2];

/** The whole keyspace, as etcd reports it for the root role. */
const EVERYTHING = { permType: READWRITE, key: bytesOf(""), range_end: bytesOf("\0") };

/** Returns null if the permission allows neither reading nor writing. */
function permissionOf({ verbs, ...range }: Permission): Reply<"Permission"> | null {
  const reads = verbs.includes("read");
  const writes = verbs.includes("write");
  if (!reads && !writes) return null;
  const permType = reads && writes ? READWRITE : reads ? READ : WRITE;
  return { permType, ...boundsOf(range) };
}

function boundsOf({ key = "", rangeEnd, toEnd, prefix }: Omit<Permission, "verbs">) {
  if (prefix === "") return { key: bytesOf("\0"), range_end: bytesOf("\0") };
  if (prefix !== undefined) return { key: bytesOf(prefix), range_end: bytesOf(after(prefix)) };
  if (toEnd === true) return { key: bytesOf(key), range_end: bytesOf("\0") };
  return rangeEnd === undefined
    ? { key: bytesOf(key) }
    : { key: bytesOf(key), range_end: bytesOf(rangeEnd) };
}

/** Returns the first key after all keys with this prefix. */
function after(prefix: string): string {
  const end = prefix.replace(/\xff+$/, "");
  return end === ""
    ? "\0"
    : end.slice(0, -1) + String.fromCharCode(end.charCodeAt(end.length - 1) + 1);
}

/** Creates a method that runs one operation and responds with only a header. */
const plain = <Request extends MessageName>(
  backend: Backend,
  request: Request,
  run: (message: Message<Request>, call: RpcCall) => Promise<unknown>,
): Method =>
  unary(request, "JustHeader", async (message, call) => {
    await run(message, call);
    return { header: backend.headerNow() };
  });

/** Replaces the error `from` with `to`, for methods where etcd reports a different error. */
async function instead<T>(
  result: Promise<T>,
  from: () => RpcError,
  to: () => RpcError,
): Promise<T> {
  try {
    return await result;
  } catch (error) {
    throw error instanceof RpcError && error.message === from().message ? to() : error;
  }
}

const named = (name: string): string => {
  if (name === "") throw ERRORS.userEmpty();
  return byteText(name);
};

/** Converts text to the byte string of its UTF-8 encoding. */
const byteText = (text: string): string => Buffer.from(text, "utf8").toString("latin1");

async function enable(backend: Backend, call: RpcCall): Promise<void> {
  try {
    await backend.ask(call, "auth.configure", { mode: "on" });
  } catch (error) {
    const isUnready = error instanceof RpcError && error.message === ERRORS.noRootUser().message;
    if (!isUnready) throw error;
    // etcd has separate errors for a missing root user and a root user without the root role. If
    // the user exists, report the missing role, which makes etcdctl grant the role.
    await backend.ask(call, "user.get", { user: ROOT }).catch(() => {
      throw error;
    });
    throw ERRORS.noRootRole();
  }
}

async function authenticate(
  backend: Backend,
  { name, password }: Message<"AuthenticateRequest">,
  call: RpcCall,
): Promise<Reply<"AuthenticateResponse">> {
  const { coordinator } = backend.context;
  // After `authNotEnabled`, clients continue without a token, so the mode must not be stale.
  const failure = await new Promise(resolve => coordinator.confirmAccessMode(resolve));
  if (failure !== null) throw ERRORS.nothingDone();
  if (!coordinator.enforcesPermissions) throw ERRORS.authNotEnabled();
  if (name === "" || password === "") throw ERRORS.authFailed();
  const login = { user: byteText(name), password: byteText(password) };
  const { token } = await backend.ask(call, "auth.login", login);
  return { header: backend.headerNow(), token };
}

async function listNames(
  backend: Backend,
  call: RpcCall,
  name: "user.list" | "role.list",
): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const page = await backend.ask(call, name, { afterName: names.at(-1) ?? "", limit: PAGE });
    names.push(...("users" in page ? page.users.map(({ user }) => user) : page.roles));
    if (!page.more || call.isOver) return names;
  }
}

export const authService = (backend: Backend): ReadonlyMap<string, Method> =>
  new Map<string, Method>([
    [
      "AuthStatus",
      unary("Empty", "AuthStatusResponse", async (_request, call) => {
        const header = backend.headerNow();
        const { coordinator } = backend.context;
        // As in etcd, this method works without a login, because scripts call it to find out
        // whether they need to log in.
        if (call.caller !== null && coordinator.refusalOf(call.caller) !== null)
          return { header, enabled: true };
        const { mode, authRevision } = await backend.ask(call, "auth.status", {});
        return { header, enabled: mode === "on", authRevision };
      }),
    ],
    ["AuthEnable", plain(backend, "Empty", (_request, call) => enable(backend, call))],
    [
      "AuthDisable",
      plain(backend, "Empty", (_request, call) =>
        backend.ask(call, "auth.configure", { mode: "off" }),
      ),
    ],
    [
      "Authenticate",
      unary("AuthenticateRequest", "AuthenticateResponse", (request, call) =>
        authenticate(backend, request, call),
      ),
    ],
    ...userMethods(backend),
    ...roleMethods(backend),
  ]);

const userMethods = (backend: Backend): [string, Method][] => [
  [
    "UserAdd",
    plain(backend, "AuthUserAddRequest", async ({ name, password, options }, call) => {
      const user = named(name);
      const hasPassword = options?.no_password !== true && password !== "";
      await backend.ask(
        call,
        "user.add",
        hasPassword ? { user, password: byteText(password) } : { user },
      );
    }),
  ],
  [
    "UserGet",
    unary("NameRequest", "UserGetResponse", async ({ name }, call) => {
      const { roles } = await backend.ask(call, "user.get", { user: named(name) });
      return { header: backend.headerNow(), roles: roles.map(textOf) };
    }),
  ],
  [
    "UserList",
    unary("Empty", "UserListResponse", async (_request, call) => {
      const users = await listNames(backend, call, "user.list");
      return { header: backend.headerNow(), users: users.map(textOf) };
    }),
  ],
  [
    "UserDelete",
    plain(backend, "NameRequest", ({ name }, call) =>
      instead(
        backend.ask(call, "user.remove", { user: named(name) }),
        ERRORS.noRootUser,
        ERRORS.badManagement,
      ),
    ),
  ],
  [
    "UserChangePassword",
    plain(backend, "AuthenticateRequest", ({ name, password }, call) => {
      const login = { user: named(name), password: byteText(password) };
      return backend.ask(call, "user.password", login);
    }),
  ],
  [
    "UserGrantRole",
    plain(backend, "UserGrantRequest", ({ user, role }, call) =>
      backend.ask(call, "user.grant", { user: named(user), role: byteText(role) }),
    ),
  ],
  [
    "UserRevokeRole",
    plain(backend, "UserRevokeRequest", async ({ name, role }, call) => {
      const wanted = { user: named(name), role: byteText(role) };
      const { changed } = await instead(
        backend.ask(call, "user.revoke", wanted),
        ERRORS.noRootUser,
        ERRORS.badManagement,
      );
      if (!changed) throw ERRORS.roleNotGranted();
    }),
  ],
];

/**
 * Rejects unless the caller is an administrator. Used for changes to the root role, which is built
 * in, has all permissions and cannot be removed. Setup scripts for etcd nevertheless add this role,
 * grant it permissions and delete it. If an administrator sends these requests, the requests
 * succeed but have no effect.
 */
async function administers(backend: Backend, call: RpcCall): Promise<void> {
  await backend.ask(call, "role.get", { role: ROOT });
}

const roleMethods = (backend: Backend): [string, Method][] => [
  [
    "RoleAdd",
    plain(backend, "NameRequest", async ({ name }, call) => {
      if (name === "") throw ERRORS.roleEmpty();
      if (name === ROOT) await administers(backend, call);
      else await backend.ask(call, "role.add", { role: byteText(name) });
    }),
  ],
  [
    "RoleGet",
    unary("RoleRequest", "RoleGetResponse", async ({ role }, call) => {
      const { permissions } = await backend.ask(call, "role.get", { role: byteText(role) });
      const perm =
        role === ROOT ? [EVERYTHING] : permissions.flatMap(one => permissionOf(one) ?? []);
      return { header: backend.headerNow(), perm };
    }),
  ],
  [
    "RoleList",
    unary("Empty", "RoleListResponse", async (_request, call) => {
      const roles = await listNames(backend, call, "role.list");
      return { header: backend.headerNow(), roles: [...roles.map(textOf), ROOT].sort() };
    }),
  ],
  [
    "RoleDelete",
    plain(backend, "RoleRequest", async ({ role }, call) => {
      if (role === ROOT) await administers(backend, call);
      else await backend.ask(call, "role.remove", { role: byteText(role) });
    }),
  ],
  [
    "RoleGrantPermission",
    plain(backend, "RoleGrantRequest", async ({ name, perm }, call) => {
      const verbs = VERBS[perm?.permType ?? READ];
      if (perm === null || verbs === undefined) throw ERRORS.permissionNotGiven();
      const range = spanOf({ key: perm.key, range_end: perm.range_end });
      if (name === ROOT) await administers(backend, call);
      else await backend.ask(call, "role.grant", { role: byteText(name), verbs, ...range });
    }),
  ],
  [
    "RoleRevokePermission",
    plain(backend, "RoleRevokeRequest", async ({ role, key, range_end }, call) => {
      if (role === ROOT) return administers(backend, call);
      const range = spanOf({ key, range_end });
      const wanted = { role: byteText(role), ...range };
      const { changed } = await backend.ask(call, "role.revoke", wanted);
      if (!changed) throw ERRORS.permissionNotGranted();
    }),
  ],
];
