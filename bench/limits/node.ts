/** A packaged node with a capped heap and the probe. It is alone, so it also has the leader's work. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { PROGRAM } from "../load/cluster.js";
import { answers, freePorts, startProcess, until } from "../processes.js";
import { Holder } from "./holder.js";
import type { ProbeReading } from "./probe.js";

export interface Reading extends ProbeReading {
  /** The longest time for which the holder waited for a renewal. */
  readonly keepAliveMs: number;
}

export const HEAP_MIB = 256;
export const NOTHING: Reading = {
  keepAliveMs: 0,
  longestMs: 0,
  busyMs: 0,
  heapMib: 0,
  residentMib: 0,
};

export const combined = (a: Reading, b: Reading): Reading => ({
  keepAliveMs: Math.max(a.keepAliveMs, b.keepAliveMs),
  longestMs: Math.max(a.longestMs, b.longestMs),
  busyMs: a.busyMs + b.busyMs,
  heapMib: Math.max(a.heapMib, b.heapMib),
  residentMib: Math.max(a.residentMib, b.residentMib),
});

/** The node's process has exited, although the benchmark did not stop it. */
export class NodeExited extends Error {}

const POLL_MS = 4;
/** A node counts as idle if it used less CPU time than this between two polls. */
const IDLE_MS = 1.5;
/** No measurement needs this much CPU time. */
const STUCK_MS = 60_000;

/** Returns the CPU time of a process and of its children that have exited. */
function cpuSeconds(pid: number | undefined): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1)?.split(" ") ?? [];
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

export class ProbedNode {
  readonly url: string;
  readonly #folder: string;
  readonly #flags: readonly string[];
  #process: ChildProcess | null = null;
  #probe: Socket | null = null;
  #exited: Promise<unknown> = Promise.resolve();
  #holder: Holder | null = null;
  /** The token of the local administrator, which changes at each start. */
  token = "";

  private constructor(folder: string, [client, peer]: readonly number[]) {
    this.url = `http://127.0.0.1:${client}`;
    this.#folder = folder;
    this.#flags = [
      "--name=n1",
      `--data-dir=${join(folder, "data")}`,
      `--listen-client-urls=${this.url}`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      `--initial-cluster=n1=http://127.0.0.1:${peer}`,
      "--log-level=warn",
    ];
  }

  /** Returns a node that has not been started. Its files are below `folder`. */
  static async plan(folder: string): Promise<ProbedNode> {
    mkdirSync(folder, { recursive: true });
    return new ProbedNode(folder, await freePorts(2));
  }

  /** Starts the node, and returns the reading from when it listens until it is ready. */
  async start(): Promise<Reading> {
    const isNew = !existsSync(join(this.#folder, "data"));
    const probe = new URL("probe.js", import.meta.url);
    probe.searchParams.set("folder", this.#folder);
    const options = [`--max-old-space-size=${HEAP_MIB}`, `--import=${probe}`];
    const args = [...options, PROGRAM, ...this.#flags];
    const child = startProcess(process.execPath, args, join(this.#folder, "log"));
    this.#process = child;
    this.#probe = null;
    this.#exited = once(child, "exit");
    // Loading the program is one long iteration, during which the node has no clients yet.
    await this.#until("the listener", () => answers(`${this.url}/version`));
    this.#probe = connect(join(this.#folder, `${child.pid}.probe`)).on("error", () => {});
    await this.read();
    await this.#until("readiness", () => answers(`${this.url}/readyz`));
    this.token = readFileSync(join(this.#folder, "data/admin-token"), "utf8").trim();
    this.#holder = new Holder(this.url, this.token);
    await this.#holder.start(isNew);
    return this.read();
  }

  #until(what: string, condition: () => Promise<boolean>): Promise<void> {
    return until(what, () => (this.isRunning ? condition() : Promise.reject(this.#exit())), 600);
  }

  get isRunning(): boolean {
    return this.#process?.exitCode === null && this.#process.signalCode === null;
  }

  /** Returns the CPU time of the benchmark and of all nodes that it has started. */
  totalCpuSeconds(): number {
    return cpuSeconds(process.pid) + (this.isRunning ? cpuSeconds(this.#process?.pid) : 0);
  }

  #exit(): NodeExited {
    const log = readFileSync(join(this.#folder, "log"), "utf8");
    const isHeap = log.includes("heap out of memory");
    const how = this.#process?.signalCode ?? `code ${this.#process?.exitCode}`;
    const why = isHeap ? "out of memory" : JSON.stringify(log.slice(-1_000));
    return new NodeExited(`the node exited with ${how}: ${why}`);
  }

  /** Returns what the probe has measured since the previous reading. */
  read(): Promise<Reading> {
    const probe = this.#probe;
    return new Promise((resolve, reject) => {
      const closed = (): void => void this.#exited.then(() => reject(this.#exit()));
      if (probe === null)
        return this.isRunning ? reject(new Error("the node does not listen")) : closed();
      if (probe.destroyed) return closed();
      probe.once("close", closed).once("data", (data: Buffer) => {
        probe.off("close", closed);
        const keepAliveMs = this.#holder?.takeLongestMs() ?? 0;
        resolve({ ...(JSON.parse(data.toString()) as ProbeReading), keepAliveMs });
      });
      probe.write("?");
    });
  }

  /** Like `read`, but first waits for a keep-alive of the holder. */
  async readAfterKeepAlive(): Promise<Reading> {
    await this.#holder?.renew();
    return this.read();
  }

  /** Collects readings until `isDone` returns true. `idlePolls` counts consecutive idle polls. */
  async watch(isDone: (sum: Reading, idlePolls: number) => boolean): Promise<Reading> {
    let sum = NOTHING;
    let idlePolls = 0;
    do {
      await pause(POLL_MS);
      const reading = await this.read();
      idlePolls = reading.busyMs < IDLE_MS ? idlePolls + 1 : 0;
      sum = combined(sum, reading);
      if (sum.busyMs > STUCK_MS) throw new Error(`the node is still busy after ${STUCK_MS} ms`);
    } while (!isDone(sum, idlePolls));
    return sum;
  }

  async metric(name: string): Promise<number> {
    const headers = { authorization: `Bearer ${this.token}` };
    const text = await (await fetch(`${this.url}/metrics`, { headers })).text();
    return Number(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)`, "m").exec(text)?.[1]);
  }

  /** With SIGTERM, the node writes a snapshot before it exits. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await this.#holder?.stop();
    this.#holder = null;
    this.#process?.kill(signal);
    await this.#exited;
  }

  /** Copies the data directory. The node is frozen meanwhile, so that its files do not change. */
  save(name: string): void {
    const options = { recursive: true, filter: (path: string) => !lstatSync(path).isSocket() };
    this.#process?.kill("SIGSTOP");
    cpSync(join(this.#folder, "data"), join(this.#folder, name), options);
    this.#process?.kill("SIGCONT");
  }

  /** Puts a saved data directory in place of the erased directory, if the copy exists. */
  load(name: string): boolean {
    const saved = join(this.#folder, name);
    if (existsSync(saved)) cpSync(saved, join(this.#folder, "data"), { recursive: true });
    return existsSync(saved);
  }

  async erase(): Promise<void> {
    await this.stop("SIGKILL");
    for (const name of ["data", "log"])
      rmSync(join(this.#folder, name), { recursive: true, force: true });
  }
}
