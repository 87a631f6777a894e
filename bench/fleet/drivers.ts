/** Starts the processes that run the clients, and adds up their answers. See driver.ts. */
import { type ChildProcess, spawn } from "node:child_process";
import { totalmem } from "node:os";
import { createInterface } from "node:readline";
import type { FleetSystem } from "./systems.js";

export interface Counts {
  /** The clients that hold their lock now. */
  readonly holding: number;
  readonly lost: number;
  /** The clients that the last `spare` has marked. */
  readonly spared: number;
  readonly lostSpared: number;
  /** The writes in progress. */
  readonly writing: number;
  readonly failedWrites: number;
  /** Only the Go drivers count their connection attempts. */
  readonly dials?: number;
  readonly dialsSpared?: number;
}

type Command = "count" | "write" | "collect" | `spare ${string} ${string}`;

/** The share of the machine's memory at which the Go drivers begin to collect garbage. */
const MEMORY_SHARE = 0.6;

export class Drivers {
  readonly processes: ChildProcess[] = [];
  readonly #answers: AsyncIterator<string>[] = [];
  /**
   * The longest that a driver has taken to answer `count` since the caller last reset this figure.
   * A driver that answers late also delays its clients, which real clients would not suffer.
   */
  longestDelayMs = 0;

  /** Starts the drivers, whose clients begin to acquire their locks immediately. */
  start(system: FleetSystem, drivers: number, clients: number, ttlSeconds: number): void {
    const endpoints = system.nodes.map(({ url }) => url).join();
    const env = {
      ...process.env,
      HOLDFAST_CACERT: system.caFile,
      GOMAXPROCS: "1",
      GOMEMLIMIT: `${Math.floor((MEMORY_SHARE * totalmem()) / drivers)}`,
    };
    for (let at = 0; at < drivers; at++) {
      const share = Math.floor((clients + at) / drivers);
      this.#spawn([...system.driver, endpoints, `${share}`, `${ttlSeconds}`], env);
    }
  }

  #spawn(args: readonly string[], env: NodeJS.ProcessEnv): void {
    // In Linux's batch class, a driver does not preempt another process each time that it receives
    // a message. Real clients cannot do that either, because they run on other machines.
    const child = spawn("chrt", ["--batch", "0", ...args], {
      stdio: ["pipe", "pipe", "inherit"],
      env,
    });
    process.once("exit", () => child.kill("SIGKILL"));
    // `ask` reports a driver that has exited.
    child.stdin.on("error", () => {});
    this.processes.push(child);
    this.#answers.push(createInterface({ input: child.stdout })[Symbol.asyncIterator]());
  }

  async ask(command: Command): Promise<Counts> {
    const askedMs = performance.now();
    for (const { stdin } of this.processes) stdin?.write(`${command}\n`);
    const total: Record<string, number> = {};
    for (const { done, value } of await Promise.all(this.#answers.map(lines => lines.next()))) {
      if (done === true) throw new Error("a driver has exited");
      for (const [name, count] of Object.entries<number>(JSON.parse(value)))
        total[name] = (total[name] ?? 0) + count;
    }
    if (command === "count")
      this.longestDelayMs = Math.max(this.longestDelayMs, Math.round(performance.now() - askedMs));
    return total as unknown as Counts;
  }
}
