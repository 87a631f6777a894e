/** The access control commands: `auth`, `user`, `role` and `token`. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { formatDuration, type WireParamsOf, type WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { printable, table } from "../output/table.js";
import { hintOfLogin, newPassword } from "../password.js";
import { action, clusterCommand, durationMs, familyCommand, wholeNumber } from "../program.js";
import type { MakeCommand } from "./table.js";

type Run<Options> = (
  context: Context,
  args: readonly string[],
  options: Options,
) => Promise<number>;

/** Sets an action that runs with a connected client. */
const onCluster = <Options extends CommonOptions>(command: Command, run: Run<Options>): Command =>
  action<Options>(command, (args, options) =>
    withContext(options, context => run(context, args, options)),
  );

/** Hashing a password is slow on a busy node, so these calls get a longer timeout. */
const HASHED_WITHIN_MS = 30_000;
const hashing = ({ timeout }: CommonOptions): { readonly timeoutMs: number } => ({
  timeoutMs: timeout ?? HASHED_WITHIN_MS,
});

/**
 * Prints the result of a change and returns the exit code. The exit code is 1 if nothing changed.
 */
function reportChange(
  { json, print, printJson, say }: Context,
  changed: boolean,
  done: string,
  details: object = {},
): number {
  if (json) printJson({ changed, ...details });
  else if (changed) print(done);
  else say("nothing changed");
  return changed ? EXIT.done : EXIT.negative;
}

/**
 * Like `reportChange`, but also warns that revoking a permission can make clients lose their locks.
 */
async function reportRevocation(context: Context, changed: boolean, done: string): Promise<number> {
  const exitCode = reportChange(context, changed, done);
  if (!changed || context.json) return exitCode;
  const { mode } = await context.client.call("auth.status", {});
  if (mode === "on")
    context.say(
      "locks that depend on the revoked permissions will be released in one minute, unless you " +
        "grant the permissions again",
    );
  return exitCode;
}

// auth

const ROOT = "root";

/** Creates the first administrator. */
async function makeRoot({ client, say }: Context, options: CommonOptions): Promise<void> {
  say("the cluster has no administrator yet; creating the user root");
  const password = await newPassword(ROOT);
  await client.call("user.add", { user: ROOT, password }, hashing(options));
}

const isAbsent = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === "NO_ADMIN";

interface EnableOptions extends CommonOptions {
  readonly report?: boolean;
}

/** Enabling must not wait for these members, because all others would stay open too. */
const unprotectedText = (members: readonly string[]): string =>
  `warning: not confirmed by ${members.map(printable).join(", ")}. A member that ` +
  "is down or cut off may serve its old data without a login until it finds a leader. Repeat " +
  "this command as root to check again. If the warning stays, start or restart the member with " +
  "--expect-access-control";

async function enable(context: Context, options: EnableOptions): Promise<number> {
  const { client } = context;
  const mode = options.report === true ? "report" : "on";
  const configure = () => client.call("auth.configure", { mode });
  const { changed, unconfirmedMembers } = await configure().catch(async error => {
    if (!isAbsent(error)) throw error;
    await makeRoot(context, options);
    return configure();
  });
  const done =
    mode === "on"
      ? "access control is enabled; log in with --user or use a token"
      : "all requests are still allowed; the audit log records those that would be denied";
  const exitCode = reportChange(context, changed, done, { unconfirmedMembers });
  if (unconfirmedMembers !== undefined) context.say(unprotectedText(unconfirmedMembers));
  return exitCode;
}

const authCommands: readonly MakeCommand[] = [
  () =>
    onCluster<EnableOptions>(
      clusterCommand(
        "enable",
        "Enable access control. Prompts for a root password the first time.",
      ).option("--report", "allow all requests, but log those that would be denied"),
      (context, _args, options) => enable(context, options),
    ),
  () =>
    onCluster(
      clusterCommand("disable", "Disable access control, which allows all requests."),
      async context => {
        const { changed } = await context.client.call("auth.configure", { mode: "off" });
        return reportChange(
          context,
          changed,
          "access control is disabled; all requests are allowed",
        );
      },
    ),
  () =>
    onCluster(
      clusterCommand("status", "Show whether access control is enabled.").alias("show"),
      async ({ client, json, print, printJson }) => {
        const status = await client.call("auth.status", {});
        const { mode, users, roles, tokens } = status;
        const counts = `users: ${users}, roles: ${roles}, tokens: ${tokens}`;
        if (json) printJson(status);
        else print(`access control is ${MODES[mode]} (${counts})`);
        return EXIT.done;
      },
    ),
  () =>
    onCluster(
      clusterCommand("whoami", "Show the user that you are authenticated as."),
      async ({ client, json, print, printJson }) => {
        const who = await client.call("auth.whoami", {});
        const { user, by, roles, reason } = who;
        const known = `${user}, authenticated by ${by}, roles: ${roles.join(", ") || "none"}`;
        const unknown = `not authenticated: ${reason}${hintOfLogin({ code: "NOT_AUTHENTICATED" })}`;
        if (json) printJson(who);
        else print(user === undefined ? unknown : known);
        return user === undefined ? EXIT.negative : EXIT.done;
      },
    ),
];

const MODES = { off: "disabled", report: "in report mode", on: "enabled" } as const;

// user

type UserView = WireResultOf<"user.get">;

const userRow = ({ user, roles, hasPassword, tokens }: UserView): string[] => [
  printable(user),
  roles.map(printable).join(", "),
  hasPassword ? "yes" : "no",
  String(tokens),
];

const USER_HEAD = ["USER", "ROLES", "PASSWORD", "TOKENS"];

async function allUsers({ client }: Context): Promise<UserView[]> {
  const found: UserView[] = [];
  for (;;) {
    const page = await client.call("user.list", { afterName: found.at(-1)?.user ?? "" });
    found.push(...page.users);
    if (!page.more) return found;
  }
}

async function allRoles({ client }: Context): Promise<string[]> {
  const found: string[] = [];
  for (;;) {
    const page = await client.call("role.list", { afterName: found.at(-1) ?? "" });
    found.push(...page.roles);
    if (!page.more) return found;
  }
}

interface AddOptions extends CommonOptions {
  readonly password?: string | boolean;
  readonly role?: string;
}

const userCommands: readonly MakeCommand[] = [
  () =>
    onCluster<AddOptions>(
      clusterCommand(
        "add",
        "Add a user. Prompts for the password, or reads it from standard input.",
      )
        .argument("<name>")
        .option("--role <names>", "comma-separated roles to grant")
        .option("--no-password", "allow the user to log in only with a token or certificate"),
      async (context, [user = ""], options) => {
        const { password, role = "" } = options;
        const { client } = context;
        const login = password === false ? { user } : { user, password: await newPassword(user) };
        const { changed } = await client.call("user.add", login, hashing(options));
        for (const one of role.split(",").filter(name => name !== ""))
          await client.call("user.grant", { user, role: one });
        return reportChange(context, changed, `added ${printable(user)}`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("password", "Set a user's password.").alias("passwd").argument("<name>"),
      async (context, [user = ""], options) => {
        const password = await newPassword(user);
        const params = { user, password };
        const { changed } = await context.client.call("user.password", params, hashing(options));
        return reportChange(context, changed, `the password of ${printable(user)} is set`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("remove", "Remove a user and the user's tokens.")
        .alias("delete")
        .argument("<name>"),
      async (context, [user = ""]) => {
        const { changed } = await context.client.call("user.remove", { user });
        return reportRevocation(context, changed, `removed ${printable(user)}`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("grant", "Grant a role to a user.")
        .alias("grant-role")
        .argument("<name>")
        .argument("<role>"),
      async (context, [user = "", role = ""]) => {
        const { changed } = await context.client.call("user.grant", { user, role });
        return reportChange(context, changed, `${printable(user)} has the role ${printable(role)}`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("revoke", "Revoke a role from a user.")
        .alias("revoke-role")
        .argument("<name>")
        .argument("<role>"),
      async (context, [user = "", role = ""]) => {
        const { changed } = await context.client.call("user.revoke", { user, role });
        const done = `${printable(user)} no longer has the role ${printable(role)}`;
        return reportRevocation(context, changed, done);
      },
    ),
  () =>
    onCluster(
      clusterCommand("get", "Show a user.").alias("show").argument("<name>"),
      async ({ client, json, print, printJson }, [name = ""]) => {
        const user = await client.call("user.get", { user: name });
        if (json) printJson(user);
        else print(table(USER_HEAD, [userRow(user)], { isWhole: true }));
        return EXIT.done;
      },
    ),
  () =>
    onCluster(clusterCommand("list", "List all users.").alias("ls"), async context => {
      const users = await allUsers(context);
      if (context.json) context.printJson(users);
      else if (users.length > 0)
        context.print(table(USER_HEAD, users.map(userRow), { isWhole: true }));
      return EXIT.done;
    }),
];

// role

type Verbs = WireParamsOf<"role.grant">["verbs"];

interface RangeOptions extends CommonOptions {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
}

/** Parses a list such as `read,lock`. etcd's `readwrite` is accepted too. */
const verbsOf = (text: string): Verbs =>
  text.split(",").flatMap(verb => (verb === "readwrite" ? ["read", "write"] : [verb])) as Verbs;

type Permission = WireResultOf<"role.get">["permissions"][number];
type KeyRange = Omit<Permission, "verbs">;

/** Builds a key range from the same arguments that etcdctl takes. */
function rangeOf(
  key: string,
  end: string | undefined,
  { prefix, fromKey }: RangeOptions,
): KeyRange {
  if (prefix === true) return { prefix: key };
  if (fromKey === true) return { key, toEnd: true };
  return end === undefined ? { key } : { key, rangeEnd: end };
}

const withRange = (command: Command): Command =>
  command
    .argument("<key>")
    .argument("[end]", "end of a range that starts at KEY (exclusive)")
    .option("--prefix", "apply to all keys, locks and queues that begin with KEY")
    .option("--from-key", "apply to KEY and all keys that sort after it")
    .addHelpText(
      "after",
      "\nAccess to a lock, job, queue or sequence NAME requires permission for all keys\n" +
        "under NAME/. Specify a prefix, such as jobs/ for the lock jobs/42.",
    );

function rangeText({ key, rangeEnd, toEnd, prefix }: KeyRange): string {
  if (prefix !== undefined)
    return String(prefix) === "" ? "all keys" : `${printable(String(prefix))}*`;
  const from = printable(String(key));
  if (toEnd === true) return `${from} and all later keys`;
  return rangeEnd === undefined ? from : `${from} up to ${printable(String(rangeEnd))}`;
}

const roleCommands: readonly MakeCommand[] = [
  () =>
    onCluster(
      clusterCommand("add", "Add a role without any permissions.").argument("<name>"),
      async (context, [role = ""]) => {
        const { changed } = await context.client.call("role.add", { role });
        return reportChange(context, changed, `added ${printable(role)}`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("remove", "Remove a role.").alias("delete").argument("<name>"),
      async (context, [role = ""]) => {
        const { changed } = await context.client.call("role.remove", { role });
        return reportRevocation(context, changed, `removed ${printable(role)}`);
      },
    ),
  () =>
    onCluster<RangeOptions>(
      withRange(
        clusterCommand("grant", "Grant a role permissions on a key or range.")
          .alias("grant-permission")
          .argument("<name>")
          .argument(
            "<verbs>",
            "comma-separated list of read, write, lock, break, append, work, configure",
          ),
      ),
      async (context, [role = "", verbs = "", key = "", end], options) => {
        const range = rangeOf(key, end, options);
        const params = { role, verbs: verbsOf(verbs), ...range };
        const { changed } = await context.client.call("role.grant", params);
        const what = `${printable(role)} may ${verbs}: ${rangeText(range)}`;
        return reportChange(context, changed, what);
      },
    ),
  () =>
    onCluster<RangeOptions>(
      withRange(
        clusterCommand("revoke", "Revoke a role's permissions on exactly this key or range.")
          .alias("revoke-permission")
          .argument("<name>"),
      ),
      async (context, [role = "", key = "", end], options) => {
        const params = { role, ...rangeOf(key, end, options) };
        const { changed } = await context.client.call("role.revoke", params);
        return reportRevocation(context, changed, "revoked");
      },
    ),
  () =>
    onCluster(
      clusterCommand("get", "Show the permissions of a role.").alias("show").argument("<name>"),
      async ({ client, json, print, printJson }, [name = ""]) => {
        const role = await client.call("role.get", { role: name });
        const rows = role.permissions.map(one => [rangeText(one), one.verbs.join(", ")]);
        if (json) printJson(role);
        else if (name === ROOT) print("root has all permissions");
        else if (rows.length > 0) print(table(["KEYS", "PERMISSIONS"], rows));
        return EXIT.done;
      },
    ),
  () =>
    onCluster(clusterCommand("list", "List all roles.").alias("ls"), async context => {
      const roles = await allRoles(context);
      if (context.json) context.printJson(roles);
      else for (const role of roles) context.print(printable(role));
      return EXIT.done;
    }),
];

// token

interface TokenOptions extends CommonOptions {
  readonly for?: string;
  readonly label?: string;
  readonly ttl?: number;
}

const FOR_USER = ["--for <name>", "the user who owns the token (default: you)"] as const;
const ofUser = (user: string | undefined) => (user === undefined ? {} : { user });

const tokensTable = (tokens: WireResultOf<"token.list">["tokens"]): string =>
  table(
    ["ID", "LABEL", "VALID FOR"],
    tokens.map(({ id, label = "", isSession, endsInMs }) => [
      String(id),
      isSession === true ? "(login)" : printable(label),
      formatDuration(endsInMs),
    ]),
  );

const tokenCommands: readonly MakeCommand[] = [
  () =>
    onCluster<TokenOptions>(
      clusterCommand("create", "Create an API token and print it. The token is shown only once.")
        .option(...FOR_USER)
        .option("--label <text>", "a description of the token's purpose")
        .option("--ttl <duration>", "how long the token is valid (default 2160h)", durationMs),
      async ({ client, json, print, printJson, say }, _args, { for: user, label, ttl }) => {
        const made = await client.call("token.create", {
          ...ofUser(user),
          ...(label === undefined ? {} : { label }),
          ...(ttl === undefined ? {} : { ttlMs: ttl }),
        });
        if (json) printJson(made);
        else {
          print(made.token);
          say(
            `created token ${made.id} for ${printable(made.user)}, valid for ` +
              `${formatDuration(made.endsInMs)}`,
          );
        }
        return EXIT.done;
      },
    ),
  () =>
    onCluster<TokenOptions>(
      clusterCommand("list", "Show the tokens of a user, without their secrets.")
        .alias("ls")
        .option(...FOR_USER),
      async ({ client, json, print, printJson }, _args, { for: user }) => {
        const found = await client.call("token.list", ofUser(user));
        if (json) printJson(found);
        else if (found.tokens.length > 0) print(tokensTable(found.tokens));
        return EXIT.done;
      },
    ),
  () =>
    onCluster<TokenOptions>(
      clusterCommand("show", "Show one token of a user, without its secret.")
        .argument("<id>", "the ID that token list shows", wholeNumber)
        .option(...FOR_USER),
      async ({ client, json, print, printJson, say }, [id = ""], options) => {
        const { user, tokens } = await client.call("token.list", ofUser(options.for));
        const token = tokens.find(one => one.id === Number(id));
        if (json) printJson(token === undefined ? null : { user, ...token });
        else if (token !== undefined) print(tokensTable([token]));
        if (token !== undefined) return EXIT.done;
        say(`${printable(user)} has no token ${id}; for another user's token, add --for NAME`);
        return EXIT.negative;
      },
    ),
  () =>
    onCluster(
      clusterCommand("revoke", "Revoke a token immediately.").argument("<id>"),
      async (context, [id = ""]) => {
        const { changed } = await context.client.call("token.revoke", { id: Number(id) });
        return reportChange(context, changed, `token ${id} is revoked`);
      },
    ),
];

const family =
  (name: string, description: string, members: readonly MakeCommand[]): MakeCommand =>
  () =>
    familyCommand(
      name,
      description,
      members.map(make => make([])),
    );

export const accessCommands: readonly MakeCommand[] = [
  family("auth", "Enable, disable or inspect access control.", authCommands),
  family("user", "Manage users.", userCommands),
  family("role", "Manage roles and their permissions.", roleCommands),
  family("token", "Manage API tokens for programs.", tokenCommands),
];
