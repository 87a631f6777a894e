/** `auth`, `user`, `role`, `token`: who may do what. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { formatDuration, type WireParamsOf, type WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { printable, table } from "../output/table.js";
import { newPassword } from "../password.js";
import { action, clusterCommand, durationMs, familyCommand } from "../program.js";
import type { MakeCommand } from "./table.js";

type Run<Options> = (
  context: Context,
  args: readonly string[],
  options: Options,
) => Promise<number>;

/** A command that talks to the cluster. */
const onCluster = <Options extends CommonOptions>(command: Command, run: Run<Options>): Command =>
  action<Options>(command, (args, options) =>
    withContext(options, context => run(context, args, options)),
  );

/** A busy node takes long to hash a password, so such a call has more time than others. */
const HASHED_WITHIN_MS = 30_000;
const hashing = ({ timeout }: CommonOptions): { readonly timeoutMs: number } => ({
  timeoutMs: timeout ?? HASHED_WITHIN_MS,
});

/** What a change answers: with exit code 1 where nothing changed. */
function reportChange({ json, print, printJson, say }: Context, changed: boolean, done: string) {
  if (json) printJson({ changed });
  else if (changed) print(done);
  else say("nothing changed");
  return changed ? EXIT.done : EXIT.negative;
}

/** The same of a change that takes rights. What it ends can still be prevented. */
async function reportRevocation(context: Context, changed: boolean, done: string): Promise<number> {
  const exitCode = reportChange(context, changed, done);
  if (!changed || context.json) return exitCode;
  const { mode } = await context.client.call("auth.status", {});
  if (mode === "on")
    context.say("locks that depend on it end in a minute, unless you give it back");
  return exitCode;
}

// auth

const ROOT = "root";

/** Makes the first administrator, if there is none. */
async function makeRoot({ client, say }: Context, options: CommonOptions): Promise<void> {
  say("the cluster has no administrator yet: a user called root is made");
  const password = await newPassword(ROOT);
  await client.call("user.add", { user: ROOT, password }, hashing(options));
}

const isAbsent = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === "NO_ADMIN";

interface EnableOptions extends CommonOptions {
  readonly report?: boolean;
}

async function enable(context: Context, options: EnableOptions): Promise<number> {
  const { client } = context;
  const mode = options.report === true ? "report" : "on";
  const configure = () => client.call("auth.configure", { mode });
  let changed: boolean;
  try {
    ({ changed } = await configure());
  } catch (error) {
    if (!isAbsent(error)) throw error;
    await makeRoot(context, options);
    ({ changed } = await configure());
  }
  const done =
    mode === "on"
      ? "rights are enforced: log in with --user, or give a token"
      : "everything is still allowed; the audit log has what would be refused";
  return reportChange(context, changed, done);
}

const authCommands: readonly MakeCommand[] = [
  () =>
    onCluster<EnableOptions>(
      clusterCommand("enable", "Enforce rights. Asks for root's password the first time.").option(
        "--report",
        "refuse nothing, and report what would be refused",
      ),
      (context, _args, options) => enable(context, options),
    ),
  () =>
    onCluster(
      clusterCommand("disable", "Stop enforcing rights: every client may do everything."),
      async context => {
        const { changed } = await context.client.call("auth.configure", { mode: "off" });
        return reportChange(context, changed, "everybody may do everything");
      },
    ),
  () =>
    onCluster(
      clusterCommand("status", "Show whether rights are enforced."),
      async ({ client, json, print, printJson }) => {
        const status = await client.call("auth.status", {});
        const { mode, users, roles, tokens } = status;
        const counts = `users: ${users}, roles: ${roles}, tokens: ${tokens}`;
        if (json) printJson(status);
        else print(`rights are ${MODES[mode]} (${counts})`);
        return EXIT.done;
      },
    ),
  () =>
    onCluster(
      clusterCommand("whoami", "Show who you are to the cluster."),
      async ({ client, json, print, printJson }) => {
        const who = await client.call("auth.whoami", {});
        const { user, by, roles, reason } = who;
        const known = `${user}, by ${by}, with the roles: ${roles.join(", ") || "none"}`;
        if (json) printJson(who);
        else print(user === undefined ? `not authenticated: ${reason}` : known);
        return user === undefined ? EXIT.negative : EXIT.done;
      },
    ),
];

const MODES = { off: "not enforced", report: "reported, not enforced", on: "enforced" } as const;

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
      clusterCommand("add", "Add a user. Its password is asked for, or read from standard input.")
        .argument("<name>")
        .option("--role <names>", "with these roles, separated by commas")
        .option("--no-password", "it logs in by tokens or certificates only"),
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
      clusterCommand("remove", "Remove a user with its tokens.").alias("delete").argument("<name>"),
      async (context, [user = ""]) => {
        const { changed } = await context.client.call("user.remove", { user });
        return reportRevocation(context, changed, `removed ${printable(user)}`);
      },
    ),
  () =>
    onCluster(
      clusterCommand("grant", "Give a role to a user.")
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
      clusterCommand("revoke", "Take a role from a user.")
        .alias("revoke-role")
        .argument("<name>")
        .argument("<role>"),
      async (context, [user = "", role = ""]) => {
        const { changed } = await context.client.call("user.revoke", { user, role });
        const done = `${printable(user)} has the role ${printable(role)} no more`;
        return reportRevocation(context, changed, done);
      },
    ),
  () =>
    onCluster(
      clusterCommand("get", "Show a user.").argument("<name>"),
      async ({ client, json, print, printJson }, [name = ""]) => {
        const user = await client.call("user.get", { user: name });
        if (json) printJson(user);
        else print(table(USER_HEAD, [userRow(user)], { isWhole: true }));
        return EXIT.done;
      },
    ),
  () =>
    onCluster(clusterCommand("list", "Show the users.").alias("ls"), async context => {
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

/** `read,lock`, and etcd's `readwrite`. */
const verbsOf = (text: string): Verbs =>
  text.split(",").flatMap(verb => (verb === "readwrite" ? ["read", "write"] : [verb])) as Verbs;

type Permission = WireResultOf<"role.get">["permissions"][number];
type KeyRange = Omit<Permission, "verbs">;

/** As `get` and etcdctl name ranges. */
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
    .argument("[end]", "the keys from KEY up to and without this one")
    .option("--prefix", "all keys that begin with KEY, and the locks and queues below it")
    .option("--from-key", "all keys from KEY on")
    .addHelpText(
      "after",
      "\nA lock, job, queue or sequence NAME is allowed where all keys below NAME/ are:" +
        "\nname its prefix, like jobs/ for jobs/42.",
    );

function rangeText({ key, rangeEnd, toEnd, prefix }: KeyRange): string {
  if (prefix !== undefined)
    return String(prefix) === "" ? "all keys" : `${printable(String(prefix))}*`;
  const from = printable(String(key));
  if (toEnd === true) return `${from} and all after it`;
  return rangeEnd === undefined ? from : `${from} up to ${printable(String(rangeEnd))}`;
}

const roleCommands: readonly MakeCommand[] = [
  () =>
    onCluster(
      clusterCommand("add", "Add a role, which allows nothing yet.").argument("<name>"),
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
        clusterCommand("grant", "Say what a role may do with a key or range.")
          .alias("grant-permission")
          .argument("<name>")
          .argument("<verbs>", "read, write, lock, break, append, work, configure; with commas"),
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
        clusterCommand("revoke", "Take back what a role may do with exactly this key or range.")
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
      clusterCommand("get", "Show what a role may do.").argument("<name>"),
      async ({ client, json, print, printJson }, [name = ""]) => {
        const role = await client.call("role.get", { role: name });
        const rows = role.permissions.map(one => [rangeText(one), one.verbs.join(", ")]);
        if (json) printJson(role);
        else if (name === ROOT) print("root may do everything");
        else if (rows.length > 0) print(table(["KEYS", "MAY"], rows));
        return EXIT.done;
      },
    ),
  () =>
    onCluster(clusterCommand("list", "Show the roles.").alias("ls"), async context => {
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

const FOR_USER = ["--for <name>", "of this user (default: your own)"] as const;
const ofUser = (user: string | undefined) => (user === undefined ? {} : { user });

const tokenCommands: readonly MakeCommand[] = [
  () =>
    onCluster<TokenOptions>(
      clusterCommand("create", "Make a token for a program, and print it: it is not shown again.")
        .option(...FOR_USER)
        .option("--label <text>", "what it is for")
        .option("--ttl <duration>", "how long it is valid (default 2160h)", durationMs),
      async ({ client, json, print, printJson, say }, _args, { for: user, label, ttl }) => {
        const made = await client.call("token.create", {
          ...ofUser(user),
          ...(label === undefined ? {} : { label }),
          ...(ttl === undefined ? {} : { ttlMs: ttl }),
        });
        if (json) printJson(made);
        else {
          print(made.token);
          say(`token ${made.id} of ${printable(made.user)}, for ${formatDuration(made.endsInMs)}`);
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
        const rows = found.tokens.map(({ id, label = "", isSession, endsInMs }) => [
          String(id),
          isSession === true ? "(login)" : printable(label),
          formatDuration(endsInMs),
        ]);
        if (json) printJson(found);
        else if (rows.length > 0) print(table(["ID", "LABEL", "VALID FOR"], rows));
        return EXIT.done;
      },
    ),
  () =>
    onCluster(
      clusterCommand("revoke", "Revoke a token. It is invalid at once.").argument("<id>"),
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
  family("auth", "Whether rights are enforced, and who you are.", authCommands),
  family("user", "Manage users.", userCommands),
  family("role", "Roles: what users may do.", roleCommands),
  family("token", "API tokens: how programs log in.", tokenCommands),
];
