/**
 * CMD: starts it with the grant in its environment, forwards signals to it, and converts its end to
 * an exit code.
 */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { HELD_EXIT } from "../output/exit-codes.js";
import { isHangupIgnored } from "../signals.js";
import { ProcessTree, type Target, trySignal } from "./process-tree.js";
import { problemOfCommand } from "./script-check.js";
import { SenderDetection } from "./sender.js";

/** The reason why CMD was not started, with its exit code. */
export class CannotStart extends Error {
  override readonly name = "CannotStart";
  readonly exitCode: number;
  constructor(message: string, exitCode: number) {
    super(message);
    this.exitCode = exitCode;
  }
}

/**
 * Keys and groups are bytes, and a variable cannot have a zero byte: CMD finds `%00` in its place.
 */
export const inEnvironment = (name: string): string => name.replaceAll("\0", "%00");

/** How CMD ended. */
export interface End {
  /** As in a shell: 128 + signal if a signal killed it. */
  readonly code: number;
  /** A signal killed it. */
  readonly killed: boolean;
}

export interface Child {
  /** null: it could not be started. */
  readonly target: Target | null;
  /** Rejects with CannotStart. */
  readonly ended: Promise<End>;
}

const PASSED_ON = ["SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGINT", "SIGQUIT"] as const;
/** A terminal sends these to the whole group, CMD included. */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);
/**
 * Ctrl-C reaches the processes of a group one after the other. CMD may have ended from it before
 * this process gets it, which must not end then: it has a lock to release.
 */
const LATE_SIGNAL_MS = 1_000;

export function cannotStart(command: string, error: NodeJS.ErrnoException): CannotStart {
  if (error.code === "ENOENT") {
    return new CannotStart(`${command}: command not found`, HELD_EXIT.notFound);
  }
  if (error.code === "EACCES") {
    return new CannotStart(`${command}: not executable`, HELD_EXIT.notExecutable);
  }
  return new CannotStart(`${command}: ${error.message}`, HELD_EXIT.notExecutable);
}

/**
 * Catches signals for CMD. Begins before CMD is started, since others may see and signal it before
 * `spawn` returns. Signals are events here, and are forwarded when CMD's process is known.
 */
class Passing {
  readonly #removals: readonly (() => void)[];
  /** Used if CMD shares this process group, which a terminal signals as a whole. */
  readonly #senders: SenderDetection | null;
  readonly #refused: (signal: NodeJS.Signals) => void;
  #to: { readonly tree: ProcessTree; readonly pid: number } | null = null;

  constructor(terminal: boolean, refused: (signal: NodeJS.Signals) => void) {
    this.#refused = refused;
    this.#senders = terminal && process.platform !== "win32" ? new SenderDetection() : null;
    this.#removals = PASSED_ON.map(signal => {
      const handler = () => this.#pass(signal);
      process.on(signal, handler);
      return () => process.off(signal, handler);
    });
  }

  to(target: Target): void {
    this.#to = { tree: new ProcessTree(target), pid: target.pid };
  }

  async #pass(signal: (typeof PASSED_ON)[number]): Promise<void> {
    if (this.#to === null || (signal === "SIGHUP" && isHangupIgnored())) return;
    const { tree, pid } = this.#to;
    if (this.#senders === null || !FROM_TERMINAL.has(signal)) tree.signal(signal);
    // Only CMD itself gets it, as from the original sender.
    else if (!(await this.#senders.isTerminal()) && this.#to !== null) trySignal(pid, signal);
    else return;
    if (trySignal(pid, 0) === "denied") this.#refused(signal);
  }

  /** CMD could not be started. */
  stop(): void {
    this.#finish();
    this.#stopCatching();
  }

  /** CMD has ended: signals are ignored for LATE_SIGNAL_MS, and then end this process as usual. */
  stopSoon(): void {
    this.#finish();
    setTimeout(() => this.#stopCatching(), LATE_SIGNAL_MS).unref();
  }

  #finish(): void {
    this.#to = null;
    this.#senders?.end();
  }

  #stopCatching(): void {
    for (const remove of this.#removals) remove();
  }
}

function endOf(child: ChildProcess, command: string, passing: Passing): Promise<End> {
  return new Promise((resolve, reject) => {
    child.once("error", error => {
      passing.stop();
      reject(cannotStart(command, error));
    });
    child.once("exit", (code, signal) => {
      passing.stopSoon();
      if (signal === null) resolve({ code: code ?? 0, killed: false });
      else resolve({ code: 128 + constants.signals[signal], killed: true });
    });
  });
}

function checkScript(command: string): void {
  const problem = problemOfCommand(command);
  if (problem !== null)
    throw new CannotStart(`${command}: the script ${problem}`, HELD_EXIT.notExecutable);
}

/**
 * Some reasons why a command cannot be started are events, others are thrown: those as CannotStart.
 */
export function spawnCommand(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  checkScript(command);
  try {
    return spawn(command, args, options);
  } catch (error) {
    throw error instanceof Error ? cannotStart(command, error) : error;
  }
}

/** Node resets all signals to their defaults in the programs that it starts. */
const HANGUP_IGNORED = ["-c", 'trap "" HUP; exec "$0" "$@"'] as const;

export const hasTerminal = (): boolean => [0, 1, 2].some(fd => isatty(fd));

/**
 * Starts CMD; throws CannotStart. With a terminal it stays in this process group, so that it may
 * read from the terminal; without one it leads its own group. `refused`: a signal could not be
 * forwarded, since CMD runs as another user.
 */
export function startChild(
  command: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
  refused: (signal: NodeJS.Signals) => void = () => {},
): Child {
  const terminal = hasTerminal();
  const passing = new Passing(terminal, refused);
  const env = { ...process.env, ...environment };
  // When the terminal closes, CMD gets SIGHUP directly.
  const isWrapped = terminal && isHangupIgnored();
  const [program, words] = isWrapped
    ? ["sh", [...HANGUP_IGNORED, command, ...args]]
    : [command, args];
  let child: ChildProcess;
  try {
    if (isWrapped) checkScript(command);
    child = spawnCommand(program, words, { stdio: "inherit", detached: !terminal, env });
  } catch (error) {
    passing.stop();
    throw error;
  }
  const ended = endOf(child, command, passing);
  if (child.pid === undefined) return { target: null, ended };
  const target = { pid: child.pid, ownGroup: !terminal };
  passing.to(target);
  return { target, ended };
}
