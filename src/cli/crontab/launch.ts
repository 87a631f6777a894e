/** Turns a line of a crontab into a process description, with cron's shell and directory. */
import { existsSync } from "node:fs";
import { userInfo } from "node:os";
import type { Launch } from "../job/run-command.js";
import type { Account } from "./accounts.js";
import type { CrontabJob } from "./parse.js";

const DEFAULT_SHELL = "/bin/sh";

/** Another user's command must not receive the cluster credentials of `holdfast`. */
const CREDENTIALS = /^HOLDFAST_(USER|PASSWORD|AUTH_TOKEN|AUTH_TOKEN_FILE|CERT|KEY)$/;

/** Cron always sets these variables, but a service manager or a container may not. */
function ownIdentity(): NodeJS.ProcessEnv {
  try {
    const { homedir, username } = userInfo();
    return { HOME: homedir, LOGNAME: username };
  } catch {
    return {}; // A container can run under a user ID that has no account.
  }
}

/**
 * Bash reads ~/.bashrc if it seems to have been started by a remote login: if its input is a
 * socket, as it is on systems other than Linux, or if it inherits the variables of sshd.
 */
function withoutRc(shell: string, env: NodeJS.ProcessEnv): readonly string[] {
  const seemsRemote = process.platform !== "linux" || "SSH_CLIENT" in env || "SSH2_CLIENT" in env;
  return seemsRemote && /(^|\/)bash$/.test(shell) ? ["--norc"] : [];
}

/** `account` is null unless the line names a user. */
export function launchOf(
  { command, input, environment }: CrontabJob,
  account: Account | null,
  inherited: NodeJS.ProcessEnv = process.env,
): Launch {
  const isHidden = (name: string): boolean => account?.isOther === true && CREDENTIALS.test(name);
  const shell = environment.SHELL || DEFAULT_SHELL;
  const env: NodeJS.ProcessEnv = {
    ...(account === null ? ownIdentity() : {}),
    ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !isHidden(name))),
    ...(account === null ? {} : { HOME: account.home, USER: account.name, LOGNAME: account.name }),
    ...environment,
    SHELL: shell,
  };
  // System accounts often have no home directory. A HOME in the file, however, must exist.
  const home = env.HOME ?? "/";
  const cwd = environment.HOME !== undefined || existsSync(home) ? home : "/";
  return {
    command: [...(account?.wrapper ?? []), shell, ...withoutRc(shell, env), "-c", command],
    isIsolated: true,
    input,
    options: { env, cwd, ...account?.ids },
  };
}
