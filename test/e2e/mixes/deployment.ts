/** The processes of one mix: the nodes, the proxies in front of them, and the workers. */
import { EventEmitter } from "node:events";
import { randomStream } from "../../../src/base/random.js";
import { Cluster, type Node } from "../harness/cluster.js";
import { TcpProxy } from "../harness/proxy.js";
import type { Build } from "./build.js";
import type { Disturbance, Language, Plan } from "./plan.js";
import { Worker } from "./worker.js";

/** The clients' TTL and timeout. An expiry or a timeout could resolve a deadlock and hide it. */
const TTL_SECONDS = 300;
const REQUEST_MS = 5_000;

/** Sends a GET, or a POST if there are `params`. A stalled node cannot block the caller. */
export const request = (node: Node, path: string, params?: object): Promise<Response> =>
  fetch(node.url + path, {
    signal: AbortSignal.timeout(REQUEST_MS),
    headers: { "content-type": "application/json" },
    ...(params && { method: "POST", body: JSON.stringify(params) }),
  });

export class Deployment {
  readonly cluster: Cluster;
  /** Every worker that was started, including those that have exited. */
  readonly workers: Worker[] = [];
  /** Emits the events that the workers' handlers report. */
  readonly events = new EventEmitter().setMaxListeners(0);
  readonly #plan: Plan;
  readonly #build: Build;
  readonly #proxies: TcpProxy[] = [];
  readonly #current: Worker[] = [];
  #killed: Node | null = null;
  #kills = Promise.resolve();
  #isClosed = false;

  private constructor(plan: Plan, build: Build, cluster: Cluster) {
    this.#plan = plan;
    this.#build = build;
    this.cluster = cluster;
  }

  static async plan(plan: Plan, build: Build): Promise<Deployment> {
    const { nodes, jitterMs, roundTripMs } = plan;
    // The manual asks for ten round trips above 50 ms.
    const flags = roundTripMs > 50 ? [`--election-timeout=${10 * roundTripMs}`] : [];
    const cluster = await Cluster.plan(nodes, flags, { proxied: jitterMs + roundTripMs > 0 });
    return new Deployment(plan, build, cluster);
  }

  async start(): Promise<void> {
    const { cluster } = this;
    const { seed, jitterMs: most, roundTripMs, distantNodes, clients } = this.#plan;
    const random = randomStream(seed, "delays");
    const distant = cluster.nodes.slice(0, distantNodes);
    for (const node of cluster.nodes) {
      node.start(this.#build.server);
      this.#proxies.push(await TcpProxy.open({ targetPort: Number(new URL(node.url).port) }));
      if (most + roundTripMs === 0) continue;
      for (const other of cluster.others(node)) {
        const isDistant = distant.includes(node) || distant.includes(other);
        const ms = (most === 0 ? 0 : random.below(6)) + (isDistant ? roundTripMs / 2 : 0);
        const jitterMs = random.below(most + 1);
        cluster.net.oneWay(node, other, { kind: "delay", ms, jitterMs });
      }
    }
    await cluster.ready();
    for (const client of clients.keys()) this.#startWorker(client);
  }

  workerOf(client: number): Worker {
    return this.#current[client] as Worker;
  }

  /** The names of the processes that have exited although the plan did not stop them. */
  get failed(): string[] {
    const nodes = this.cluster.nodes.filter(node => !node.running && node !== this.#killed);
    const workers = this.workers.filter(worker => worker.state === "failed");
    return [...nodes.map(node => node.name), ...workers.map(worker => worker.owner)];
  }

  async disturb({ kind, client }: Disturbance): Promise<void> {
    if (this.#isClosed) return;
    if (kind === "reconnect") {
      for (const proxy of this.#proxies) proxy.cut("reset");
    } else if (kind === "leader-kill") {
      this.#kills = this.#kills.then(() => this.#killLeader());
      await this.#kills;
    } else {
      const old = this.workerOf(client);
      this.#startWorker(client);
      await (kind === "restart" ? old.close() : old.kill());
    }
  }

  /**
   * Revokes the leases that would otherwise expire after their TTL, and returns their owners. The
   * leases of a client that closed without a warning remain, so that their waiters stall.
   */
  async expireLeases(node: Node): Promise<string[]> {
    const owners = this.workers.filter(worker => worker.mayLeaveLeases).map(({ owner }) => owner);
    if (owners.length === 0) return [];
    const response = await request(node, "/v1/lease/list", {});
    const body = (await response.json()) as { leases?: { lease: string; owner: string }[] };
    const left = (body.leases ?? []).filter(({ owner }) => owners.includes(owner));
    await Promise.all(
      left.map(async ({ lease }) => (await request(node, "/v1/lease/revoke", { lease })).text()),
    );
    return left.map(({ owner }) => owner);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.workers.map(worker => worker.kill()));
    // A kill that is in progress would start its node again.
    await Promise.allSettled([this.#kills]);
    await Promise.all(this.#proxies.map(proxy => proxy.close()));
    await this.cluster.close();
  }

  #startWorker(client: number): void {
    const language = this.#plan.clients[client] as Language;
    const urls = this.#proxies.map(proxy => proxy.url);
    const worker = new Worker(
      `${language}-${client}.${this.workers.length}`,
      [...this.#build.commands[language], urls.join()],
      {
        ...this.#build.env,
        MIX_TTL_SECONDS: String(TTL_SECONDS),
        MIX_PROGRAMS: [...new Set(this.#plan.tasks.map(task => task.program))].join(),
      },
      event => this.events.emit(event),
    );
    this.#current[client] = worker;
    this.workers.push(worker);
  }

  async #killLeader(): Promise<void> {
    const leader = await this.cluster.leader();
    this.#killed = leader;
    await leader.kill();
    leader.start(this.#build.server);
    this.#killed = null;
    await this.cluster.ready();
  }
}
