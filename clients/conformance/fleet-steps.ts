/** The steps that involve many writes, clients or processes. */
import { setTimeout as pause } from "node:timers/promises";
import type { Driver } from "./driver.js";
import type { ScriptedCluster } from "./scripted-node.js";

export interface Stage {
  readonly cluster: ScriptedCluster;
  readonly driver: Driver;
  /** The name of the scenario's client, with which the names of all its commands begin. */
  readonly prefix: string;
  until<T>(what: string, find: () => T | undefined | false): Promise<T>;
}

/** On a slow machine, a client may abandon a move, and tries again after 10, 30 and 70 s. */
const MOVE_WITHIN_MS = 100_000;
const WRITERS = 4;
const WRITE_EVERY_MS = 20;

/** Writes a key that is named like the command, and expects success. */
async function put({ driver, until }: Stage, client: string, key: string): Promise<void> {
  driver.send({ do: "put", as: key, client, key, value: "1" });
  const told = await until(`the result of ${key}`, () => driver.told(key)[0]);
  if (!("ok" in told)) throw new Error(`a write failed: ${JSON.stringify(told.error)}`);
}

/** Keeps the client busy until its writes arrive at the leader. Each must take effect once. */
export async function writeUntilAtLeader(stage: Stage): Promise<void> {
  const { cluster, prefix } = stage;
  const endMs = performance.now() + MOVE_WITHIN_MS;
  const writes = () => cluster.requests.filter(({ op }) => op === "kv.put");
  const keys: string[] = [];
  const write = async (): Promise<void> => {
    while (writes().at(-1)?.connection.node !== cluster.leader) {
      if (performance.now() > endMs) throw new Error("the client has not moved to the leader");
      const key = `${prefix}busy${keys.length}`;
      keys.push(key);
      await put(stage, prefix, key);
      await pause(WRITE_EVERY_MS);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  const ids = new Map(keys.map(key => [key, new Set<number>()]));
  for (const { id, params } of writes()) ids.get(String(params.key))?.add(id);
  for (const [key, { size }] of ids)
    if (size !== 1) throw new Error(`the write of ${key} took effect ${size} times`);
}

async function writeWithNewClient(stage: Stage, name: string): Promise<void> {
  const { cluster, driver } = stage;
  driver.send({ do: "connect", as: name, endpoints: cluster.endpoints, timeoutMs: 30_000 });
  try {
    await put(stage, name, `${name}put`);
  } finally {
    driver.send({ do: "close", as: `${name}close`, client: name });
  }
}

/** Writes a key with each of `count` new clients, and expects them to use all nodes. */
export async function connectClients(stage: Stage, count: number): Promise<void> {
  const { cluster, prefix } = stage;
  for (let i = 0; i < count; i++) await writeWithNewClient(stage, `${prefix}client${i}.`);
  const used = new Set(cluster.requests.map(({ connection }) => connection.node));
  if (used.size < cluster.nodes.length) throw new Error(`the clients used only ${used.size} node`);
}

/** Writes a key from each of `count` new driver processes. */
export async function connectProcesses(stage: Stage, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const driver = stage.driver.another();
    try {
      await writeWithNewClient({ ...stage, driver }, `${stage.prefix}process${i}.`);
    } finally {
      await driver.close();
    }
  }
}
