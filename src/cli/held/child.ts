/**
 * Starts CMD with the grant in its environment, forwards signals to CMD, and reports CMD's exit
 * code.
 */
import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { HELD_EXIT } from "../output/exit-codes.js";
import { isHangupIgnored } from "../signals.js";
import { ProcessTree, type Target, trySignal } from "./process-tree.js";
import { problemOfCommand } from "./script-check.js";
import { SenderDetection, SHELL } from "./sender.js";

/** An error that explains why CMD could not be started, and carries the exit code to use. */
export class CannotStart extends Error {
  override readonly name = "CannotStart";
  readonly exitCode: number;
  constructor(message: string, exitCode: number) {
    super(message);
    this.exitCode = exitCode;
  }
}

/**
 * Replaces zero bytes with `%00`. Keys and groups may contain zero bytes, but environment variables
 * cannot.
 */
export const inEnvironment = (name: string): string => name.replaceAll("\0", "%00");

/** How CMD ended. */
export interface End {
  /** The exit code, or 128 + the signal number if CMD was killed, as in a shell. */
  readonly code: number;
  /** Whether a signal killed CMD. */
  readonly killed: boolean;
}

export interface Child {
  /** Null if CMD could not be started. */
  readonly target: Target | null;
  /** Resolves when CMD exits. Rejects with CannotStart if CMD could not be started. */
  readonly ended: Promise<End>;
}

const PASSED_ON = ["SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGINT", "SIGQUIT"] as const;
/** A terminal sends these signals to the whole process group, including CMD. */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);
/**
 * How long signals are still caught after CMD exits. Ctrl-C reaches the processes of a group one at
 * a time, so CMD may exit before this process receives the signal. This process must survive the
 * late signal, because it still has to release the lock.
 */
const LATE_SIGNAL_MS = 1_000;

export function cannotStart(command: string, error: NodeJS.ErrnoException): CannotStart {
  if (error.code === "ENOENT") {
    // The missing file may be the script's interpreter rather than the script. If the `#!` line
    // ends in CR, the CR becomes part of the interpreter's path.
    if (problemOfCommand(command) !== null) {
      const message = `${command}: the interpreter in the script's #! line was not found`;
      return new CannotStart(message, HELD_EXIT.notExecutable);
    }
    return new CannotStart(`${command}: command not found`, HELD_EXIT.notFound);
  }
  if (error.code === "EACCES") {
    return new CannotStart(`${command}: not executable`, HELD_EXIT.notExecutable);
  }
  return new CannotStart(`${command}: ${error.message}`, HELD_EXIT.notExecutable);
}

/**
 * Catches signals and forwards them to CMD. The handlers are installed before CMD starts, because
 * another process can see that CMD is running and signal `holdfast` before `spawn` returns. Node
 * delivers signals as events, so the handlers run only after `spawn` has returned CMD's process ID.
 */
class Passing {
  readonly #removals: readonly (() => void)[];
  /**
   * Detects signals from the terminal. If CMD is in this process group, the terminal signals CMD
   * directly, so those signals must not be forwarded as well.
   */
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
    // Signal only CMD and not its children, because the original sender also signalled a single
    // process.
    else if (!(await this.#senders.isTerminal()) && this.#to !== null) trySignal(pid, signal);
    else return;
    if (trySignal(pid, 0) === "denied") this.#refused(signal);
  }

  /** Stops catching signals. Called if CMD could not be started. */
  stop(): void {
    this.#finish();
    this.#stopCatching();
  }

  /**
   * Called when CMD has exited. Signals are ignored for LATE_SIGNAL_MS and then have their default
   * effect again.
   */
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

/**
 * Starts a process. Node reports some start failures by throwing and others by emitting an "error"
 * event. The thrown errors are converted to CannotStart.
 */
export function spawnCommand(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  try {
    return spawn(command, args, options);
  } catch (error) {
    throw error instanceof Error ? cannotStart(command, error) : error;
  }
}

/**
 * Shell arguments that run a command with SIGHUP ignored. The shell is needed because Node resets
 * all signals to their defaults in the programs that it starts.
 */
const HANGUP_IGNORED = ["-c", 'trap "" HUP; exec "$0" "$@"'] as const;

export const hasTerminal = (): boolean => [0, 1, 2].some(fd => isatty(fd));

/**
 * Starts CMD, or throws CannotStart. If there is a terminal, CMD stays in this process group so
 * that it can read from the terminal. Otherwise CMD leads its own process group. `refused` is
 * called if a signal cannot be forwarded because CMD runs as another user.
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
  // A terminal that closes sends SIGHUP directly to CMD, bypassing this process. If this process
  // was started with SIGHUP ignored, CMD must therefore be started with SIGHUP ignored too.
  const isWrapped = terminal && isHangupIgnored();
  const [program, words] = isWrapped
    ? [SHELL, [...HANGUP_IGNORED, command, ...args]]
    : [command, args];
  let child: ChildProcess;
  try {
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
