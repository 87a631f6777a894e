/** Measures one partition set on a new cluster. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";
import { startHoldfast } from "../load/cluster.js";
import { until, workFolder } from "../processes.js";
import type { Change, HostTask } from "./host.js";

export interface Setting {
  readonly count: number;
  readonly workers: number;
  readonly settleMs: number;
  readonly ttlMs: number;
  readonly measureMs: number;
}

export interface TrialFigures extends Setting {
  /** The time until the first worker ran all partitions. */
  readonly aloneMs: number;
  readonly balance: {
    readonly afterSettlingMs: number;
    readonly moves: number;
    readonly minimumMoves: number;
  };
  readonly rest: { readonly entries: number; readonly revisions: number; readonly moves: number };
  readonly kill: { readonly recoveryMs: number; readonly owned: number; readonly moves: number };
}

const WORKERS_A_PROCESS = 250;

/** The worker processes, and the partitions that they report. */
class Hosts {
  readonly #setting: Setting;
  readonly #processes: ChildProcess[] = [];
  /** The latest change of each partition. Tokens order the reports of different processes. */
  readonly #latest = new Map<number, Change>();
  #starts = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
  }

  async start(endpoints: HostTask["endpoints"], workers: number[]): Promise<ChildProcess> {
    const { count, settleMs, ttlMs } = this.#setting;
    const task: HostTask = { endpoints, count, settleMs, ttlMs, workers };
    const host = fork(new URL("host.js", import.meta.url), [JSON.stringify(task)]);
    this.#processes.push(host);
    host.once("exit", code => {
      if (!host.killed) throw new Error(`a worker process exited with ${code}`);
    });
    await once(host, "message");
    return host.on("message", (change: Change) => {
      if (change.isRunning) this.#starts++;
      if (change.token >= (this.#latest.get(change.index)?.token ?? 0))
        this.#latest.set(change.index, change);
    });
  }

  /** Returns the number of functions that have started since the previous call. */
  takeMoves(): number {
    const moves = this.#starts;
    this.#starts = 0;
    return moves;
  }

  ownedBy(member: number): number {
    return [...this.#latest.values()].filter(({ worker }) => worker === member).length;
  }

  /** Waits until `members` run all partitions in even shares, and returns the last start time. */
  async balancedAmong(members: readonly number[]): Promise<number> {
    const { count, settleMs, ttlMs } = this.#setting;
    const isBalanced = async (): Promise<boolean> => {
      const shares = new Map(members.map(worker => [worker, 0]));
      for (const { worker, isRunning } of this.#latest.values()) {
        const share = shares.get(worker);
        if (share === undefined || !isRunning) return false;
        shares.set(worker, share + 1);
      }
      const spread = Math.max(...shares.values()) - Math.min(...shares.values());
      return this.#latest.size === count && spread <= 1;
    };
    await until(`${members.length} even shares`, isBalanced, 120 + (settleMs + ttlMs) / 1_000);
    return Math.max(...[...this.#latest.values()].map(({ atMs }) => atMs));
  }

  stop(): void {
    for (const host of this.#processes) host.kill("SIGKILL");
  }
}

/** Returns a time before the last join, so that a duration that starts there is an upper bound. */
async function join(client: Client, hosts: readonly ChildProcess[], all: number): Promise<number> {
  let joinedMs = Date.now();
  for (const host of hosts) host.send("work");
  await until("all workers to join", async () => {
    const readMs = Date.now();
    if ((await client.call("partition.list", {})).sets[0]?.workers === all) return true;
    joinedMs = readMs;
    return false;
  });
  return joinedMs;
}

async function writtenWithin(
  client: Client,
  ms: number,
): Promise<{ entries: number; revisions: number }> {
  const position = async (): Promise<{ revision: number; commitIndex: number }> => {
    const { revision } = await client.call("partition.list", {});
    return { revision, commitIndex: (await client.call("cluster.status", {})).commitIndex };
  };
  const before = await position();
  await pause(ms);
  const after = await position();
  return {
    entries: after.commitIndex - before.commitIndex,
    revisions: after.revision - before.revision,
  };
}

export async function measure(setting: Setting): Promise<TrialFigures> {
  const { count, workers, settleMs, measureMs } = setting;
  const cluster = await startHoldfast(workFolder());
  const client = connect(cluster.endpoints, { timeoutMs: 120_000 });
  const hosts = new Hosts(setting);
  try {
    const others = Array.from({ length: workers - 1 }, (_, at) => at + 1);
    const first = await hosts.start(cluster.endpoints, [0]);
    const joining: ChildProcess[] = [];
    for (let at = 0; at < others.length; at += WORKERS_A_PROCESS)
      joining.push(await hosts.start(cluster.endpoints, others.slice(at, at + WORKERS_A_PROCESS)));

    const beginMs = Date.now();
    first.send("work");
    const aloneMs = (await hosts.balancedAmong([0])) - beginMs;
    hosts.takeMoves();

    const joinedMs = await join(client, joining, workers);
    const balance = {
      afterSettlingMs: (await hosts.balancedAmong([0, ...others])) - joinedMs - settleMs,
      moves: hosts.takeMoves(),
      minimumMoves: count - Math.ceil(count / workers),
    };
    const rest = { ...(await writtenWithin(client, measureMs)), moves: hosts.takeMoves() };

    const [owned, killedMs] = [hosts.ownedBy(0), Date.now()];
    first.kill("SIGKILL");
    const recoveryMs = (await hosts.balancedAmong(others)) - killedMs;
    const kill = { recoveryMs, owned, moves: hosts.takeMoves() };
    return { ...setting, aloneMs, balance, rest, kill };
  } finally {
    hosts.stop();
    await client.close();
    await cluster.stop();
  }
}
