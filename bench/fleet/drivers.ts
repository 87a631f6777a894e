/** Starts the processes that run the clients, and adds up their answers. See driver.ts. */
import { type ChildProcess, spawn } from "node:child_process";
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

export class Drivers {
  readonly processes: ChildProcess[] = [];
  readonly #answers: AsyncIterator<string>[] = [];

  /** Starts a driver with this many clients, which begin to acquire their locks immediately. */
  start({ nodes, driver, caFile }: FleetSystem, clients: number, ttlSeconds: number): void {
    const args = [...driver, nodes.map(({ url }) => url).join(), `${clients}`, `${ttlSeconds}`];
    const env = { ...process.env, HOLDFAST_CACERT: caFile, GOMAXPROCS: "1" };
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
    for (const { stdin } of this.processes) stdin?.write(`${command}\n`);
    const total: Record<string, number> = {};
    for (const { done, value } of await Promise.all(this.#answers.map(lines => lines.next()))) {
      if (done === true) throw new Error("a driver has exited");
      for (const [name, count] of Object.entries<number>(JSON.parse(value)))
        total[name] = (total[name] ?? 0) + count;
    }
    return total as unknown as Counts;
  }
}
