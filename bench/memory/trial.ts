/** Three nodes in containers, the writers, and a lock on the writers' connection. */
import { type Client, connect } from "holdfast-client";
import { randomStream, type SeededRandom } from "#src/base/random.js";
import { planHoldfast } from "../load/cluster.js";
import { until, workFolder } from "../processes.js";
import { ContainerNode, MIB } from "./container-node.js";
import { Keyspace } from "./keyspace.js";
import type { Task } from "./plan.js";
import { Values } from "./values.js";

export const CALL_TIMEOUT_MS = 60_000;
/** The state's limit follows the measured heap, so the fill reads it again after each step. */
const FILL_STEP_BYTES = 16 * MIB;

export class Trial {
  readonly task: Task;
  readonly nodes: readonly ContainerNode[];
  readonly endpoints: readonly string[];
  readonly limitBytes: number;
  /** How long a trial waits for a start, or for a member to fall behind or catch up. */
  readonly patienceS: number;
  readonly random: SeededRandom;
  readonly values: Values;
  readonly keyspace: Keyspace;
  readonly failures: string[] = [];
  /** The number of failed calls for each error code. */
  readonly failedCalls: Record<string, number> = {};
  stateBytes = 0;
  readonly #client: Client;

  static async plan(task: Task): Promise<Trial> {
    const directory = workFolder();
    const planned = await planHoldfast(directory);
    return new Trial(
      task,
      planned.map(node => new ContainerNode(node, directory, task)),
    );
  }

  private constructor(task: Task, nodes: readonly ContainerNode[]) {
    this.task = task;
    this.nodes = nodes;
    this.endpoints = nodes.map(({ url }) => url);
    this.limitBytes = task.containerMib * MIB;
    this.patienceS = 180 * Math.ceil(task.containerMib / 512);
    this.random = randomStream(task.seed, "stops");
    this.values = new Values(task.values, task.seed);
    // Without a cluster, the holder can keep its lock only for its TTL.
    const lease = task.scenario === "kills" ? { ttlMs: CALL_TIMEOUT_MS } : {};
    this.#client = connect(this.endpoints, { timeoutMs: CALL_TIMEOUT_MS, ...lease });
    this.keyspace = new Keyspace(this.#client, this.values, this.countFailure);
  }

  readonly countFailure = (error: unknown): void => {
    const { code } = error as { readonly code?: unknown };
    if (typeof code !== "string") this.failures.push(`a call failed with ${error}`);
    else this.failedCalls[code] = (this.failedCalls[code] ?? 0) + 1;
  };

  async startAll(): Promise<void> {
    await Promise.all(this.nodes.map(node => node.start(this.patienceS)));
  }

  /** Starts the nodes, acquires the lock, and fills the state to `share` of its limit. */
  async begin(share = 0.95): Promise<void> {
    await this.startAll();
    const { signal } = await this.#client.lock("held").acquire();
    signal.addEventListener("abort", () => this.failures.push(`lock lost: ${signal.reason}`));
    for (let isFull = false; ; ) {
      const metric = await (await this.leader()).metrics();
      this.stateBytes = metric("holdfast_state_state_bytes");
      const maxBytes = metric("holdfast_state_max_state_bytes");
      const roomBytes = share * maxBytes - this.stateBytes;
      if (Number.isNaN(roomBytes)) continue;
      if (isFull || roomBytes < MIB) {
        const [stored, allowed] = [this.stateBytes, maxBytes].map(bytes => Math.round(bytes / MIB));
        console.log(`  the state holds ${stored} of ${allowed} MiB`);
        return;
      }
      isFull = !(await this.keyspace.add(Math.min(roomBytes / 2, FILL_STEP_BYTES)));
    }
  }

  async leader(): Promise<ContainerNode> {
    let leader: ContainerNode | undefined;
    await until("a leader", async () => {
      const all = await Promise.all(this.nodes.map(node => node.metrics()));
      leader = this.nodes[all.findIndex(metric => metric("holdfast_is_leader") === 1)];
      return leader !== undefined;
    });
    return leader as ContainerNode;
  }

  /** Stops the writers, and checks that each of `nodes` returns every acknowledged write. */
  async verify(nodes = this.nodes): Promise<void> {
    await this.keyspace.stop();
    for (const { name, url } of nodes) {
      const reader = connect(url, { timeoutMs: CALL_TIMEOUT_MS });
      const wrong = await this.keyspace.wrongKeys(reader);
      await reader.close();
      if (wrong.length > 0)
        throw new Error(`${name} lost the writes of ${wrong.length} keys, such as ${wrong[0]}`);
    }
  }
}
