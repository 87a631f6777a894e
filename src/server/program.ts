/**
 * The program started by main.ts: `node dist/server/main.js --name n1 …`. Reads the flags, runs a
 * node until a signal stops it, and sets the exit code (README.md).
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isatty } from "node:tty";
import { type Logger, pino } from "pino";
import { CommandFailure } from "../state/index.js";
import { IDENTITY_NAME } from "../storage/names.js";
import { ConfigurationError, configurationFrom } from "./configuration.js";
import { discovered } from "./discovery/index.js";
import type { Joining } from "./discovery/join.js";
import { describeIgnored } from "./etcd-flags.js";
import { etcdVariableOf } from "./etcd-variables.js";
import { type Flags, parseServe } from "./flags.js";
import { fileWriterTo, LogWriter, writerTo } from "./log-writer.js";
import { rejectLostSettings } from "./lost-settings.js";
import { NodeFailure, type RunningNode, startNode, VERSION } from "./node.js";
import { settingsOf } from "./settings.js";
import { failureText } from "./skipped-commands.js";
import { readSources, type Sources, withOrigin } from "./sources.js";
import { asError, isJournal, notifyStarted, withPriority } from "./systemd.js";
import { dropEmpty } from "./variables.js";

const EXIT = { stopped: 0, cannotGoOn: 1, refused: 4 } as const;

/** Restarting it unchanged would fail again. */
const REFUSED: readonly string[] = [
  "CONFIGURATION",
  "LISTEN_FAILED",
  "MEMBER_REMOVED",
  "SKIP_REJECTED",
];

/**
 * Slow readers get the last lines; readers that have stopped reading must not keep the process
 * here.
 */
const WRITTEN_WITHIN_MS = 100;

/** Set when the node cannot continue: the exit code, whatever else happens then. */
let failedWith: number | null = null;

/** Whether the reason for that has been printed. */
let hasSaidWhy = false;

let logger: Logger | null = null;

const errors = new LogWriter(writerTo(2), { failed: () => {}, dropped: () => {} });

const out = new LogWriter(
  writerTo(1),
  {
    failed: error => {
      if (hasSaidWhy) return; // the reason for an end stays the last line
      errors.write(`holdfast: the log cannot be written, and is tried again: ${error.message}\n`);
    },
    dropped: count => logger?.error({ dropped: count }, "lines of this log were dropped"),
  },
  fileWriterTo(1),
);
// An uncaught error must not lose the lines that wait for the thread pool.
process.on("exit", () => out.flush());

const log = isJournal(1) ? { write: (line: string) => out.write(withPriority(line)) } : out;

async function exit(code: number): Promise<never> {
  await Promise.all([out.written(WRITTEN_WITHIN_MS), errors.written(WRITTEN_WITHIN_MS)]);
  process.exit(failedWith ?? code);
}

/**
 * Prints the reason after everything logged, so that it is the last line if both streams have the
 * same target.
 */
async function exitSaying(line: string, code: number): Promise<never> {
  failedWith = code;
  await out.written(WRITTEN_WITHIN_MS);
  hasSaidWhy = true;
  const text = `holdfast: ${line}\n`;
  errors.write(isJournal(2) ? asError(text) : text);
  return exit(code);
}

async function exitWith(error: unknown): Promise<never> {
  if (error instanceof ConfigurationError) return exitSaying(error.message, EXIT.refused);
  if (error instanceof NodeFailure) {
    return exitSaying(`${error.code}: ${error.message}`, codeOf(error));
  }
  throw error; // a bug of ours: with its stack trace
}

const codeOf = ({ code }: NodeFailure): number =>
  REFUSED.includes(code) ? EXIT.refused : EXIT.cannotGoOn;

/**
 * `running` is null until the node has started: one that waits to join has no leadership to
 * transfer.
 */
function stopOnSignals(running: () => RunningNode | null, supervised: boolean): void {
  let isStopping = false;
  const stop = async (signal?: string): Promise<void> => {
    if (isStopping) process.exit(failedWith ?? EXIT.cannotGoOn); // a second signal does not wait
    isStopping = true;
    if (failedWith !== null) return; // it ends already, and says why
    const why = signal === undefined ? "the supervising process has ended" : `received ${signal}`;
    logger?.info({ signal }, `${why}, shutting down`);
    await running()?.stop();
    logger?.info("stopped");
    if (failedWith === null) await exit(EXIT.stopped);
  };
  // The first handler is removed last: without any, Node drops a signal that has just arrived.
  const first = process.listeners("SIGTERM");
  process.on("SIGTERM", stop);
  for (const listener of first) process.off("SIGTERM", listener);
  process.on("SIGINT", supervised ? () => {} : stop);
  // Closing the terminal stops the node, but not one started with `nohup … &`.
  const hasTerminal = [0, 1, 2].some(fd => isatty(fd));
  process.on("SIGHUP", supervised || !hasTerminal ? () => {} : stop);
  if (!supervised) return;
  process.on("disconnect", () => stop());
  if (!process.connected) stop(); // it went before the node was started
}

async function run(sources: Sources): Promise<void> {
  const { flags: given } = sources;
  let node: RunningNode | null = null;
  stopOnSignals(() => node, given.supervised === true);
  // Discovery waits until all members have registered.
  const early = pino({ base: { node: given.name ?? "default" } }, log);
  const note: Joining["note"] = (level, message) => early[level](message);
  const flags = await discovered(given, { holdsMember, note });
  const configuration = configurationFrom(flags, holdsMember);
  if (!holdsMember(configuration.dataDirectory)) rejectLostSettings(sources);
  const settings = settingsOf(flags, configuration);
  logger = pino({ level: configuration.logLevel, base: { node: configuration.name } }, log);
  logger.info(
    { version: VERSION, runtime: process.version, settings },
    "starting with these settings",
  );
  const variables = sources.fromEtcdVariables.map(etcdVariableOf);
  if (variables.length > 0) logger.info({ variables }, "read settings from ETCD_ variables");
  const ignored = describeIgnored(flags);
  if (ignored !== null) logger.warn(ignored);
  for (const variable of sources.unknownVariables)
    logger.warn({ variable }, `unknown environment variable ${variable}`);
  try {
    node = await startNode(configuration, logger);
  } catch (error) {
    if (error instanceof NodeFailure) logger.fatal({ code: error.code }, error.message);
    throw error;
  }
  logger.info({ clientUrls: node.clientUrls, data: configuration.dataDirectory }, "listening");
  notifyStarted(reason =>
    logger?.warn({ reason }, "cannot notify systemd that the node has started"),
  );
  const failure = await node.failed;
  failedWith = codeOf(failure);
  logger.fatal({ code: failure.code }, failure.message);
  // Its clients are notified that it stops; after other failures nothing is waited for.
  if (failure.code === "MEMBER_REMOVED") await node.stop();
  await exitWith(failure);
}

/**
 * Ends within the very call that failed: the state may be half changed, and nothing may be served
 * from it. Other uncaught errors end the process in Node's own way.
 */
function endOnCommandFailure(error: Error): void {
  if (!(error instanceof CommandFailure)) return;
  const { stack } = error.cause instanceof Error ? error.cause : error;
  logger?.fatal({ code: "COMMAND_FAILED", command: error.id, stack }, error.message);
  out.flush();
  const text = `holdfast: ${failureText(error)}\n`;
  errors.write(isJournal(2) ? asError(text) : text);
  process.exit(EXIT.cannotGoOn);
}

const holdsMember = (directory: string): boolean => existsSync(join(directory, IDENTITY_NAME));

async function main(given: Flags): Promise<void> {
  try {
    const sources = readSources(given);
    await run(sources).catch(error => Promise.reject(withOrigin(error, sources)));
  } catch (error) {
    await exitWith(error);
  }
}

process.on("uncaughtExceptionMonitor", endOnCommandFailure);
dropEmpty(process.env);
parseServe(process.argv.slice(2), flags => void main(flags));
