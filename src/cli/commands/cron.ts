/** `cron FILE` runs the jobs of a crontab, each on one of the hosts that have the same file. */
import { once } from "node:events";
import { basename } from "node:path";
import { type Command, InvalidArgumentError } from "commander";
import { cronTimetable } from "../../cron/index.js";
import { complain, print, printJson, say } from "../context.js";
import { type Account, accountOf } from "../crontab/accounts.js";
import { launchOf } from "../crontab/launch.js";
import { type Crontab, CrontabError } from "../crontab/parse.js";
import { readCrontab } from "../crontab/read.js";
import { CrontabWorkers, type Line } from "../crontab/workers.js";
import { announcer } from "../held/messages.js";
import { type HostOptions, type JobHost, withHost, withHostOptions } from "../job/host.js";
import { hostZone, isoTime, nextTimes, zonedTime } from "../job/times.js";
import { EXIT } from "../output/exit-codes.js";
import { printable } from "../output/table.js";
import { action, clusterCommand } from "../program.js";

interface CronOptions extends HostOptions {
  readonly check?: boolean;
  readonly system?: boolean;
  readonly name?: string;
}

const CHECKED_TIMES = 3;
const MAX_NAME_LENGTH = 200;
const RESUME_CHECK_MS = 60_000;

const HELP = `
Run this command with the same file on every host. Each run happens on one host,
and another host takes over if that host crashes. holdfast job list shows the jobs.

A job's name is derived from the file's name and the command. To choose the name
or change a setting, put a comment above the line:
  # holdfast: report overlap=wait retries=2 max-run=1h late=10m on-abandon=close
CRON_TZ=Europe/Berlin sets the time zone of the lines below it. The default is
this host's zone.

SIGHUP reloads the file. If a line is wrong, the previous version stays in use.
After SIGTERM or Ctrl-C, the runs in progress finish. A second signal stops them.`;

function crontabName(text: string): string {
  if (text !== "" && text.length <= MAX_NAME_LENGTH && printable(text) === text) return text;
  throw new InvalidArgumentError(`it must have 1 to ${MAX_NAME_LENGTH} printable characters.`);
}

function read(path: string, { name = basename(path), system = false }: CronOptions) {
  let zone: string | undefined;
  return readCrontab(path, { name, system, hostZone: () => (zone ??= hostZone()) });
}

function printCheck(path: string, { jobs, warnings }: Crontab, json: boolean): number {
  for (const warning of warnings) say(printable(`${path}: ${warning}`));
  const nowMs = Date.now();
  const checked = jobs.map(({ environment: _environment, hasGivenName: _given, ...job }) => ({
    ...job,
    next: nextTimes(cronTimetable(job.cron, job.tz), nowMs, CHECKED_TIMES),
  }));
  if (json) printJson(checked.map(job => ({ ...job, next: job.next.map(isoTime) })));
  else if (jobs.length === 0) say(printable(`${path}: the file has no jobs`));
  else {
    const blocks = checked.map(({ job, line, cron, tz, user, command, input, next }) => [
      `${job} (line ${line})`,
      `  Schedule  ${cron} in ${tz}`,
      ...(user === undefined ? [] : [`  User      ${user}`]),
      `  Command   ${command.replaceAll("\t", " ")}`,
      ...(input === "" ? [] : [`  Input     ${JSON.stringify(input)} (the text after %)`]),
      ...next.map((ms, at) => `  ${at === 0 ? "Next" : "    "}      ${zonedTime(ms, tz)}`),
    ]);
    print(blocks.map(lines => lines.map(printable).join("\n")).join("\n\n"));
  }
  return EXIT.done;
}

/** Reads the file and checks its users. Rejects with a `CrontabError`. */
async function load(path: string, options: CronOptions): Promise<readonly Line[]> {
  const { jobs, warnings } = await read(path, options);
  const accounts = new Map<string | undefined, Account>();
  for (const { user, line } of jobs) {
    if (user === undefined || accounts.has(user)) continue;
    const account = await accountOf(user).catch((error: Error) => {
      throw new CrontabError(`line ${line}: ${error.message}`);
    });
    accounts.set(user, account);
  }
  const announce = announcer([path], options.json === true);
  for (const warning of warnings) announce("warning", warning);
  if (jobs.length === 0) announce("warning", "the file has no jobs");
  return jobs.map(job => ({
    job: job.job,
    hasGivenName: job.hasGivenName,
    schedule: { cron: job.cron, tz: job.tz, ...job.settings },
    launch: launchOf(job, accounts.get(job.user) ?? null),
  }));
}

async function serve(
  host: JobHost,
  name: string,
  lines: readonly Line[],
  reread: () => Promise<readonly Line[]>,
): Promise<number> {
  let exitCode: number = EXIT.done;
  let isFirstVersion = true;
  const workers = new CrontabWorkers(host, (job, error, wasReady) => {
    host.announcerOf(job)("failed", error instanceof Error ? error.message : String(error));
    // A mistake in a reloaded file must not stop the jobs that were running before.
    if (!isFirstVersion && !wasReady) return;
    exitCode = EXIT.refused;
    host.stop();
  });
  const reload = async (): Promise<void> => {
    try {
      const newLines = await workers.withStoredNames(name, await reread());
      if (host.stopping.aborted) return;
      isFirstVersion = false;
      workers.apply(newLines);
      host.announce("reloaded", "reloaded", { jobs: newLines.length });
    } catch (error) {
      if (!(error instanceof CrontabError)) throw error;
      host.announce("not-reloaded", `${error.message}; the previous version stays in use`);
    }
  };
  const start = async (): Promise<void> => {
    const firstLines = await workers.withStoredNames(name, lines);
    if (host.stopping.aborted) return;
    workers.apply(firstLines);
    void workers.pauseLeftovers(name);
  };
  // Reloads run one at a time, so that the version that was read last is also applied last.
  let reloads = start();
  process.on("SIGHUP", () => {
    reloads = reloads.then(reload);
  });
  // The timer also keeps the process alive until the next reload if the file has no jobs.
  const timer = setInterval(() => void workers.resumeOwn(name), RESUME_CHECK_MS);
  await once(host.stopping, "abort");
  clearInterval(timer);
  await workers.stop();
  return exitCode;
}

export function cronCommand(): Command {
  const command = clusterCommand("cron", "Run a crontab on several hosts, each run on one of them.")
    .argument("<file>")
    .option("--check", "print each job's name and next times, without connecting to a cluster")
    .option("--system", "a user name precedes each command, as in /etc/crontab")
    .option("--name <name>", "prefix of derived job names (default: the file's name)", crontabName)
    .addHelpText("after", HELP);
  return action<CronOptions>(withHostOptions(command), async ([path = ""], options) => {
    try {
      if (options.check === true)
        return printCheck(path, await read(path, options), options.json === true);
      const reread = (): Promise<readonly Line[]> => load(path, options);
      const lines = await reread();
      return await withHost(path, options, ["SIGINT", "SIGTERM"], host =>
        serve(host, options.name ?? basename(path), lines, reread),
      );
    } catch (error) {
      if (!(error instanceof CrontabError)) throw error;
      return complain(printable(`${path}: ${error.message}`), options);
    }
  });
}
