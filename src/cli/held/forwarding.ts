/** Forwards the signals that `lock`, `elect` and `once` receive to CMD. */
import { isatty } from "node:tty";
import { isHangupIgnored } from "../signals.js";
import type { End } from "./child.js";
import { ProcessTable } from "./process-table.js";
import { ProcessTree, trySignal } from "./process-tree.js";
import type { Running } from "./runner.js";
import { SenderDetection, SHELL } from "./sender.js";

const PASSED_ON = ["SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGINT", "SIGQUIT"] as const;
/** A terminal sends these signals to the whole process group, including CMD. */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);
/**
 * How long signals are still caught after CMD exits. Ctrl-C reaches the processes of a group one at
 * a time, so CMD may exit before this process receives the signal. This process must survive the
 * late signal, because it still has to release the lock.
 */
const LATE_SIGNAL_MS = 1_000;

export const hasTerminal = (): boolean => [0, 1, 2].some(fd => isatty(fd));

/**
 * A terminal that closes sends SIGHUP directly to CMD. If this process was started with SIGHUP
 * ignored, CMD must therefore ignore it too. That takes a shell, because Node resets all signals to
 * their defaults in the programs that it starts.
 */
export const keepingHangupIgnored = (command: readonly string[]): readonly string[] =>
  isHangupIgnored() ? [SHELL, "-c", 'trap "" HUP; exec "$0" "$@"', ...command] : command;

export class Forwarding {
  readonly #isInTerminal: boolean;
  readonly #refused: (signal: NodeJS.Signals) => void;
  readonly #received = new Set<NodeJS.Signals>();
  #removals: readonly (() => void)[] = [];
  /** Detects signals that the terminal has also sent to CMD, which must not be forwarded. */
  #senders: SenderDetection | null = null;
  #to: Running | null = null;

  /** `refused` is called if a signal cannot be forwarded because CMD runs as another user. */
  constructor(isInTerminal: boolean, refused: (signal: NodeJS.Signals) => void) {
    this.#isInTerminal = isInTerminal;
    this.#refused = refused;
  }

  /**
   * Catches signals. Call this just before CMD starts, because another process can see CMD and
   * signal `holdfast` before `spawn` returns. The handlers run only after `to` has been called.
   */
  begin(): void {
    if (this.#isInTerminal && process.platform !== "win32") this.#senders = new SenderDetection();
    this.#removals = PASSED_ON.map(signal => {
      const handler = () => this.#pass(signal);
      process.on(signal, handler);
      return () => process.off(signal, handler);
    });
  }

  to(running: Running): void {
    this.#to = running;
  }

  /**
   * Called when CMD has exited. Returns whether a signal has interrupted CMD. A program may survive
   * SIGINT, SIGQUIT and SIGHUP, so those count only if CMD has not succeeded.
   */
  exited({ code }: End): boolean {
    this.#to = null;
    const hasReceived = (signal: NodeJS.Signals): boolean => this.#received.has(signal);
    if (hasReceived("SIGTERM")) return true;
    return code !== 0 && (["SIGINT", "SIGQUIT", "SIGHUP"] as const).some(hasReceived);
  }

  /** Ignores signals for LATE_SIGNAL_MS, after which they have their default effect again. */
  end(): void {
    this.#to = null;
    this.#senders?.end();
    setTimeout(() => {
      for (const remove of this.#removals) remove();
    }, LATE_SIGNAL_MS).unref();
  }

  async #pass(signal: (typeof PASSED_ON)[number]): Promise<void> {
    if (this.#to === null || (signal === "SIGHUP" && isHangupIgnored())) return;
    this.#received.add(signal);
    const { pid } = this.#to;
    if (signal === "SIGTERM") this.#to.terminate();
    else if (this.#senders === null) trySignal(-pid, signal);
    else if (!FROM_TERMINAL.has(signal)) signalDescendants(pid, signal);
    // Signal only CMD and not its children, because the original sender also signalled a single
    // process.
    else if (!(await this.#senders.isTerminal()) && this.#to !== null) trySignal(pid, signal);
    else return;
    if (trySignal(pid, 0) === "denied") this.#refused(signal);
  }
}

/** In a terminal, CMD has no process group of its own that could be signalled. */
function signalDescendants(pid: number, signal: NodeJS.Signals): void {
  const table = new ProcessTable();
  const tree = new ProcessTree(table, { mark: "", pipes: [], host: null });
  table.update();
  tree.started({ pid, ownGroup: false });
  tree.look(false);
  for (const member of tree.members) trySignal(member.pid, signal);
}
