/** Finds out how to run a command as the user of a line in a system crontab. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { CrontabError } from "./parse.js";

export interface Account {
  readonly name: string;
  readonly home: string;
  /** Whether the account differs from the account of this process. */
  readonly isOther: boolean;
  /** The IDs to pass to `spawn`, if `spawn` changes the user. */
  readonly ids?: { readonly uid: number; readonly gid: number };
  /** The words that precede the command, if another program changes the user. */
  readonly wrapper: readonly string[];
}

const LOOKUP_TIMEOUT_MS = 10_000;
const SETPRIV = "/usr/bin/setpriv";

/** Returns a program's output, or null if it is missing or fails. */
async function outputOf(program: string, ...args: string[]): Promise<string | null> {
  const run = promisify(execFile)(program, args, { timeout: LOOKUP_TIMEOUT_MS });
  return run.then(
    ({ stdout }) => stdout.trim(),
    () => null,
  );
}

/** `getent` also knows the users of a directory service, but not every system has it. */
async function passwdEntry(name: string): Promise<readonly string[] | undefined> {
  const text =
    (await outputOf("getent", "passwd", name)) ??
    (await readFile("/etc/passwd", "utf8").catch(() => ""));
  return text
    .split("\n")
    .map(line => line.split(":"))
    .find(fields => fields[0] === name && fields.length >= 6);
}

/** Rejects with a `CrontabError` if this process cannot run commands as the user. */
export async function accountOf(name: string): Promise<Account> {
  const entry = await passwdEntry(name);
  if (entry === undefined) throw new CrontabError(`the user ${name} does not exist on this host`);
  const [, , uid, gid, , home = "/"] = entry;
  const ownUid = process.getuid?.();
  if (Number(uid) === ownUid) return { name, home, isOther: false, wrapper: [] };
  if (ownUid !== 0)
    throw new CrontabError(`holdfast must run as root to start a command as the user ${name}`);
  if ((await outputOf("id", "-G", name)) === gid)
    return { name, home, isOther: true, ids: { uid: Number(uid), gid: Number(gid) }, wrapper: [] };
  // `spawn` drops all supplementary groups, whereas cron gives a command its user's groups.
  const wrapper = [`--reuid=${uid}`, `--regid=${gid}`, "--init-groups", "--"];
  if ((await outputOf(SETPRIV, ...wrapper, "true")) === null)
    throw new CrontabError(
      `the user ${name} has supplementary groups, which requires ${SETPRIV} from util-linux`,
    );
  return { name, home, isOther: true, wrapper: [SETPRIV, ...wrapper] };
}
