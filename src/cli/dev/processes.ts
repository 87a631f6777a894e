/**
 * Supervises one node process of `holdfast dev`, and restarts the process if it dies. A node stops
 * when its IPC channel closes, so it also stops if `holdfast dev` is killed. Events are reported
 * through callbacks instead of being printed.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { appendFile, closeSync, openSync } from "node:fs";

const RESTART_DELAY_MS = 1_000;
const STOP_LIMIT_MS = 5_000;

export interface NodePlan {
  readonly name: string;
  /** The server's main file. */
  readonly program: string;
  readonly flags: readonly string[];
  readonly logFile: string;
}

export interface NodeEvents {
  /**
   * The node exited unexpectedly or was killed. `why` is the reason that the node printed on
   * stderr.
   */
  died(name: string, how: string, why: string): void;
  restarted(name: string, pid: number): void;
  /** The node was removed from the cluster and will not be restarted. */
  removed(name: string): void;
}

/**
 * Extracts from a node's stderr the reason why it exited. The reason is the error line of a stack
 * trace if there is one, and otherwise the last line.
 */
export function reasonIn(stderr: string): string {
  const lines = stderr.trim().split("\n");
  const last = lines.at(-1) ?? "";
  if (!last.startsWith("Node.js v")) return last;
  return lines.find(line => /^(?:Uncaught )?\w*Error\b/.test(line)) ?? last;
}

export class NodeProcess {
  readonly #plan: NodePlan;
  readonly #events: NodeEvents;
  #child: ChildProcess | null = null;
  #restart: NodeJS.Timeout | null = null;
  #stopping = false;

  constructor(plan: NodePlan, events: NodeEvents) {
    this.#plan = plan;
    this.#events = events;
  }

  get name(): string {
    return this.#plan.name;
  }

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  start(): void {
    const { flags, logFile, program } = this.#plan;
    const log = openSync(logFile, "a");
    const child = spawn(process.execPath, [program, ...flags, "--supervised"], {
      stdio: ["ignore", log, "pipe", "ipc"],
    });
    closeSync(log);
    this.#child = child;
    let last = "";
    child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      last = (last + text).slice(-10_000);
      // Ignore write errors, because a full disk must not stop the cluster.
      appendFile(logFile, text, () => {});
    });
    child.once("close", (code, signal) => {
      this.#child = null;
      if (this.#stopping) return;
      if (last.includes("MEMBER_REMOVED")) {
        this.#events.removed(this.name);
        return;
      }
      const how = signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
      this.#events.died(this.name, how, reasonIn(last));
      this.#restart = setTimeout(() => {
        this.start();
        this.#events.restarted(this.name, this.#child?.pid ?? 0);
      }, RESTART_DELAY_MS);
    });
  }

  /** Stops the process and resolves when it has exited. Kills it after 5 s. */
  stop(): Promise<void> {
    this.#stopping = true;
    if (this.#restart !== null) clearTimeout(this.#restart);
    const child = this.#child;
    // The process may have exited already, while another process keeps its stderr open. In that
    // case, no further "exit" event will be emitted.
    const isOver = child === null || child.exitCode !== null || child.signalCode !== null;
    if (isOver) return Promise.resolve();
    return new Promise(resolve => {
      const limit = setTimeout(() => child.kill("SIGKILL"), STOP_LIMIT_MS);
      // Wait for "exit", because "close" is not emitted once the channel is disconnected.
      child.once("exit", () => {
        clearTimeout(limit);
        resolve();
      });
      if (child.connected) child.disconnect();
      else child.kill("SIGTERM");
    });
  }
}
