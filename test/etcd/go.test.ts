/**
 * Programs with etcd's Go client, as its users write them, on a cluster whose nodes are restarted.
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { TcpProxy } from "../e2e/harness/proxy.js";
import { until } from "../e2e/harness/until.js";
import { buildGoProgram, output, RARE_GO_COLLECTIONS } from "./programs.js";

const program = await buildGoProgram();
const PATIENCE_MS = 60_000;

/** A program that works until its input ends, and then prints a summary. */
class Work {
  readonly #child: ChildProcessWithoutNullStreams;
  #said = "";

  constructor(name: string, endpoints: string) {
    const env = { ...process.env, ...RARE_GO_COLLECTIONS };
    this.#child = spawn(program, [name, endpoints], { env });
    const hear = (text: string): void => {
      this.#said += text;
    };
    this.#child.stdout.setEncoding("utf8").on("data", hear);
    this.#child.stderr.setEncoding("utf8").on("data", hear);
    this.#child.stdin.on("error", () => {}); // its exit is reported instead
  }

  get lines(): string[] {
    return this.#said.split("\n").slice(0, -1);
  }

  async begun(): Promise<void> {
    await until("the program to work", () => this.lines[0] === "working", PATIENCE_MS);
  }

  /** Returns the line with which it answers a line of input. */
  async ask(): Promise<string> {
    const before = this.lines.length;
    this.#child.stdin.write("\n");
    return until("an answer", () => this.lines[before]);
  }

  /** Ends its input; returns all other lines of its output. */
  async end(): Promise<string[]> {
    const ended = new Promise(resolve => this.#child.once("close", resolve));
    this.#child.stdin.end();
    await ended;
    return this.lines.slice(1);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}

describe("etcd's Go client", () => {
  let cluster: Cluster;
  let endpoints: string;
  let work: Work | null = null;
  beforeAll(async () => {
    cluster = await Cluster.start(3);
    endpoints = cluster.endpoints.map(url => new URL(url).host).join(",");
  });
  afterAll(async () => {
    work?.kill();
    await cluster.close();
  });

  test("puts, reads, deletes and watches", async () => {
    expect((await output(program, ["notes", endpoints])).split("\n")).toEqual([
      "get name 28",
      "delete: etcdserver: key is not provided",
      "all: 1",
      "streamed: 1 1",
      "deleted: 1",
      "PUT name 28",
      "DELETE name ",
      "",
    ]);
  });

  test("gets no error while the nodes are restarted one after the other", async () => {
    work = new Work("steady", endpoints);
    await work.begun();
    for (const node of cluster.nodes) {
      await node.stop();
      node.start();
      await cluster.ready();
    }
    expect(await work.end()).toEqual([expect.stringMatching(/^puts: \d{2,}$/)]);
  });

  test("keeps its locks, elections, transactions and watches when leaders die", async () => {
    const recipes = new Work("recipes", endpoints);
    work = recipes;
    await recipes.begun();
    const locks = async (): Promise<number> => Number(await recipes.ask());
    const someLocks = async (): Promise<void> => {
      const before = await locks();
      await until("locks to be taken", async () => (await locks()) >= before + 20, PATIENCE_MS);
    };
    await someLocks();
    for (let round = 1; round <= 2; round += 1) {
      const leader = await cluster.leader();
      await leader.kill();
      await someLocks();
      leader.start();
      await cluster.ready();
    }
    const report = JSON.parse((await recipes.end()).at(-1) ?? "") as Record<string, number>;
    expect(report).toMatchObject({
      HeldTwice: 0,
      LedTwice: 0,
      Lost: 0,
      Doubled: 0,
      Disordered: 0,
      Missing: 0,
      SessionsEnd: 0,
    });
    for (const done of ["Locks", "Leaders", "Transfers", "Puts"])
      expect(report[done]).toBeGreaterThan(20);
  });
});

/** Runs a program that retries, and cuts off another node in each round of 1,000 grants. */
async function expectNoOverlap(name: string, rounds: number, whileCutOff: number): Promise<void> {
  const cluster = await Cluster.start(3, [], { proxied: true });
  const slow = await TcpProxy.open({ targetPort: Number(new URL(cluster.endpoints[0]!).port) });
  slow.set({ forth: { kind: "delay", ms: 40 } });
  const urls = [slow.url, ...cluster.endpoints];
  const work = new Work(name, urls.map(url => new URL(url).host).join(","));
  const counts = async () => JSON.parse(await work.ask());
  const grants = async (more: number): Promise<void> => {
    const from = (await counts()).Grants;
    // Each step has its own time limit, so a stall fails the test but a slow machine does not.
    for (let goal = from + 50; goal <= from + more; goal += 50)
      await until(`${goal} grants`, async () => (await counts()).Grants >= goal, PATIENCE_MS);
  };
  try {
    await work.begun();
    for (let round = 0; round < rounds; round++) {
      cluster.net.around(cluster.nodes[round % 3]!);
      await grants(whileCutOff);
      cluster.net.heal();
      await grants(1_000 - whileCutOff);
    }
    const total = await counts();
    expect(total).toEqual({ ...total, Overlaps: 0 });
    expect(total.Timeouts).toBeGreaterThan(100 * rounds);
    expect(total.FailedUnlocks).toBeGreaterThan(20 * rounds);
  } finally {
    work.kill();
    await slow.close();
    await cluster.close();
  }
}

test("the Lock service has one holder at a time under timeouts, retries and partitions", () =>
  expectNoOverlap("retries", 5, 300));

test("Go's Mutex and Election have one holder at a time under timeouts, retries and partitions", () =>
  expectNoOverlap("mutexes", 3, 50));
