/** Starts the drivers of a trial, gives them tasks and records the tasks' events. */
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { REPOSITORY } from "../result-file.js";
import type { Trial } from "./cases.js";
import { type ClientFigures, longestStall, type Timeline, TTLS_S } from "./figures.js";
import {
  CLIENTS,
  type Command,
  connectionsOf,
  type Network,
  OBSERVER,
  type Program,
} from "./network.js";
import type { Task, TaskEvent } from "./task.js";

/** With these pauses, no client is busy enough to move to the leader. */
const PAUSES_MS = { write: 250, lock: 500, watch: 100, hold: 100, wait: 100, block: 100 };

export class Driver {
  readonly client: string;
  readonly tasks: Timeline[] = [];
  readonly ready: Promise<unknown>;
  readonly #program: Program;
  #beforeFault: ReturnType<typeof connectionsOf> = { open: [], dials: 0 };

  constructor(client: string, program: Program) {
    this.client = client;
    this.#program = program;
    const lines = createInterface({ input: program.stdout });
    this.ready = once(lines, "line");
    lines.on("line", line => {
      const [id, event] = line.split(" ");
      this.tasks[Number(id)]?.[event as TaskEvent].push(performance.now());
    });
  }

  start(given: Pick<Task, "kind" | "endpoints"> & Partial<Task>): Timeline {
    const { kind } = given;
    const id = this.tasks.length;
    const defaults = { node: "", ttlMs: 15_000, pauseMs: PAUSES_MS[kind], timeoutMs: 10_000 };
    const task: Task = { id, name: `${this.client}-${kind}-${id}`, ...defaults, ...given };
    const timeline = { ...task, connected: [], ok: [], lost: [] };
    this.tasks.push(timeline);
    this.#program.stdin.write(`${JSON.stringify(task)}\n`);
    return timeline;
  }

  get isConnecting(): boolean {
    return this.tasks.some(({ connected }) => connected.length === 0);
  }

  get isWorking(): boolean {
    return this.tasks.every(task => (task.kind === "wait" ? task.connected : task.ok).length > 0);
  }

  unblock(): void {
    this.#program.stdin.write('{"kind":"unblock"}\n');
  }

  faultBegins(): void {
    this.#beforeFault = connectionsOf(this.#program);
  }

  figures(fromMs: number, toMs: number): ClientFigures {
    const tasksOf = (kind: Task["kind"]): Timeline[] =>
      this.tasks.filter(task => task.kind === kind);
    const losers = tasksOf("hold").filter(({ lost }) => lost.length > 0);
    const [before, now] = [this.#beforeFault, connectionsOf(this.#program)];
    return {
      client: this.client,
      write: longestStall(tasksOf("write"), fromMs, toMs),
      lock: longestStall(tasksOf("lock"), fromMs, toMs),
      wait: longestStall(tasksOf("wait"), fromMs, toMs),
      watch: longestStall(tasksOf("watch"), fromMs, toMs),
      holdersPerTtl: tasksOf("hold").length / TTLS_S.length,
      lost: TTLS_S.map(ttlS => losers.filter(({ ttlMs }) => ttlMs === 1_000 * ttlS).length),
      connections: before.open.length,
      closed: before.open.filter(connection => !now.open.includes(connection)).length,
      dials: now.dials - before.dials,
    };
  }
}

export function startObserver(network: Network, { system, programs }: Trial): Driver {
  const library = system === "holdfast" ? "holdfast" : "etcd";
  return new Driver("observer", network.start(OBSERVER, [programs.goDriver, library]));
}

/** Returns the driver for each third of the clients. etcd's Go client runs all three. */
export function startDrivers(
  network: Network,
  { system, programs }: Trial,
  caFile: string | undefined,
): Driver[] {
  const variables = {
    HOLDFAST_CACERT: caFile,
    SSL_CERT_FILE: caFile,
    PYTHONPATH: join(REPOSITORY, "clients/python/src"),
  };
  const start = (client: string, host: number, ...command: Command): Driver =>
    new Driver(client, network.start(host, command, variables));
  if (system !== "holdfast") {
    const driver = start("Go", CLIENTS[0], programs.goDriver, "etcd");
    return CLIENTS.map(() => driver);
  }
  return [
    start(
      "TypeScript",
      CLIENTS[0],
      process.execPath,
      join(REPOSITORY, "dist/bench/silent-faults/driver.js"),
    ),
    start("Python", CLIENTS[1], programs.python, join(REPOSITORY, "bench/silent-faults/driver.py")),
    start("Go", CLIENTS[2], programs.goDriver, "holdfast"),
  ];
}
