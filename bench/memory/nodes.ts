/** Three nodes as they are packaged, each with a heap of its own size, and what they measure. */
import type { ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";
import { type PlannedNode, planHoldfast } from "../load/cluster.js";
import { answers, stopProcess, until } from "../processes.js";

const MIB = 1024 * 1024;
const PATIENCE_S = 600;

export interface Measured {
  readonly term: number;
  readonly stateMib: number;
  readonly limitMib: number;
  readonly heapMib: number;
  /** The most memory that the process has had, of all kinds: what a container is killed for. */
  readonly mostMib: number;
}

export class MeasuredNode {
  readonly url: string;
  readonly name: string;
  readonly #node: PlannedNode;
  readonly #heapMib: number;
  #process: ChildProcess | null = null;
  /** How it ended, if nobody stopped it. */
  ended: string | null = null;

  constructor(node: PlannedNode, heapMib: number) {
    this.name = node.name;
    this.url = node.url;
    this.#node = node;
    this.#heapMib = heapMib;
  }

  start(): void {
    this.ended = null;
    const started = this.#node.start([`--max-old-space-size=${this.#heapMib}`]);
    this.#process = started;
    started.once("exit", (code, signal) => {
      if (this.#process === started) this.ended = `${this.name} has ended: ${signal ?? code}`;
    });
  }

  async stop(): Promise<void> {
    const running = this.#process;
    this.#process = null;
    if (running !== null) await stopProcess(running);
  }

  async ready(): Promise<void> {
    const isReady = async () => this.ended !== null || (await answers(`${this.url}/readyz`));
    await until(`${this.name} to be ready`, isReady, PATIENCE_S);
  }

  async measure(): Promise<Measured> {
    const response = await fetch(`${this.url}/metrics`);
    const text = await response.text();
    const value = (name: string): number =>
      Number(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)`, "m").exec(text)?.[1]);
    const mib = (name: string): number => Math.round(value(name) / MIB);
    const status = readFileSync(`/proc/${this.#process?.pid}/status`, "utf8");
    return {
      term: value("holdfast_term"),
      stateMib: mib("holdfast_state_state_bytes"),
      limitMib: mib("holdfast_state_max_state_bytes"),
      heapMib: mib("nodejs_heap_size_used_bytes"),
      mostMib: Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024),
    };
  }
}

/** Not started yet. Data and logs are below `directory`, which the caller removes. */
export async function planNodes(
  directory: string,
  heapsMib: readonly number[],
  program?: string,
): Promise<readonly MeasuredNode[]> {
  const planned = await planHoldfast(directory, "http", [], program);
  if (heapsMib.length !== planned.length)
    throw new Error(`there are ${planned.length} nodes, and heaps for ${heapsMib.length}`);
  return planned.map((node, i) => new MeasuredNode(node, heapsMib[i] as number));
}
