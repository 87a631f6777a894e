/** A packaged node under the memory limit of a container, without a supervisor. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Metrics, readMetrics } from "../catch-up/sample.js";
import type { HoldfastNode } from "../load/cluster.js";
import { answers, startProcess, until } from "../processes.js";
import { type Cgroup, createCgroup } from "./cgroup.js";
import { containerVariables } from "./deployment.js";
import type { Task } from "./plan.js";

export const MIB = 1024 * 1024;
const SAMPLE_MS = 20;
/** Kubernetes' default for the time between SIGTERM and SIGKILL. */
const GRACE_MS = 30_000;
const SLOW_DISK = fileURLToPath(new URL("slow-disk.js", import.meta.url));

export type StopSignal = "SIGKILL" | "SIGTERM";

export class ContainerNode {
  readonly name: string;
  readonly url: string;
  readonly dataDirectory: string;
  /** Rejects if the node exits without being stopped, or exceeds its limit. It never resolves. */
  readonly crashed: Promise<never>;
  /** The highest `RssAnon` of the latest process, from its start until it was ready. */
  startPeakBytes = 0;
  /** The highest `RssAnon` of all processes once they were ready. */
  runningPeakBytes = 0;
  /** The highest `RssAnon` and `VmHWM` of all processes. */
  peakBytes = 0;
  highWaterBytes = 0;
  readonly #arguments: readonly string[];
  readonly #logFile: string;
  readonly #limitBytes: number;
  readonly #cgroup: Cgroup | null;
  #process: ChildProcess | null = null;
  #isStarting = false;
  #sent: StopSignal | null = null;
  #crash: (error: Error) => void = () => {};

  constructor({ name, url, flags }: HoldfastNode, directory: string, task: Task) {
    this.name = name;
    this.url = url;
    this.dataDirectory = join(directory, name);
    this.#logFile = join(directory, `${name}.log`);
    this.#limitBytes = task.containerMib * MIB;
    this.#cgroup = createCgroup(name, this.#limitBytes);
    this.#arguments = [
      ...containerVariables(task.containerMib),
      `BENCH_DISK_LATENCY_MS=${task.diskLatencyMs}`,
      process.execPath,
      ...(task.diskLatencyMs > 0 ? ["--require", SLOW_DISK] : []),
      task.program,
      "serve",
      ...flags,
    ];
    this.crashed = new Promise((_, reject) => {
      this.#crash = reject;
    });
  }

  get hasCgroup(): boolean {
    return this.#cgroup !== null;
  }

  /** Resolves once the node is ready. */
  async start(patienceS: number): Promise<void> {
    // The shell joins the cgroup first, so that all of the node's memory is charged to the cgroup.
    const script = 'echo $$ > "$0" && exec env "$@"';
    const args = ["-c", script, this.#cgroup?.joinFile ?? "/dev/null", ...this.#arguments];
    const child = startProcess("sh", args, this.#logFile);
    this.#process = child;
    this.#sent = null;
    this.#isStarting = true;
    this.startPeakBytes = 0;
    const sampler = setInterval(() => this.#sample(child), SAMPLE_MS);
    child.once("exit", (code, signal) => {
      clearInterval(sampler);
      this.#process = null;
      if (this.#sent === "SIGKILL" || (this.#sent === "SIGTERM" && code === 0)) return;
      const when = this.#isStarting ? "before it was ready" : "while it was running";
      this.#crash(new Error(`${this.name} exited ${when}: ${this.#cause() ?? signal ?? code}`));
    });
    await until(`${this.name} to be ready`, () => answers(`${this.url}/readyz`), patienceS);
    this.#isStarting = false;
  }

  async stop(signal: StopSignal): Promise<void> {
    const child = this.#process;
    if (child === null) return;
    const send = (sent: StopSignal): void => {
      this.#sent = sent;
      child.kill(sent);
    };
    send(signal);
    const grace = setTimeout(send, GRACE_MS, "SIGKILL");
    await once(child, "exit");
    clearTimeout(grace);
  }

  metrics(): Promise<Metrics> {
    return readMetrics(this.url);
  }

  log(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, "utf8") : "";
  }

  #cause(): string | undefined {
    if ((this.#cgroup?.oomKills() ?? 0) > 0) return "killed for exceeding the container's memory";
    return /heap out of memory|RESTART_NEEDED/.exec(this.log())?.[0];
  }

  #sample({ pid }: ChildProcess): void {
    // The file exists until this process has handled the child's exit, but may lack the fields.
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const bytes = (field: string): number =>
      1024 * Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0);
    const anonymous = bytes("RssAnon");
    if (this.#isStarting) this.startPeakBytes = Math.max(this.startPeakBytes, anonymous);
    else this.runningPeakBytes = Math.max(this.runningPeakBytes, anonymous);
    this.peakBytes = Math.max(this.peakBytes, anonymous);
    this.highWaterBytes = Math.max(this.highWaterBytes, bytes("VmHWM"));
    if (!this.hasCgroup && anonymous >= this.#limitBytes)
      this.#crash(new Error(`${this.name} exceeded the container's memory`));
  }
}
