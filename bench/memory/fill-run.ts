/**
 * The scenario `fill`, which `main.ts` runs as a process. It fills three nodes with small heaps
 * until writes fail with `STATE_FULL`, and fails if a node exits. Deleting must then make room,
 * each node must restart with the full state, and a stopped node must catch up from a snapshot.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { workFolder } from "../processes.js";
import { Connection } from "./connection.js";
import { FILLS, type Fill } from "./fills.js";
import { type MeasuredNode, planNodes } from "./nodes.js";

const { values: flags } = parseArgs({
  options: {
    /** MiB of each node's heap. */
    heaps: { type: "string", default: "256,256,256" },
    /** Names of `FILLS`, one after the other. */
    fill: { type: "string", default: "groups,keys" },
    /** Connections to each node that stay open meanwhile, each with a watch. */
    watches: { type: "string", default: "0" },
    /** The file `dist/cjs/node.cjs` of another build. */
    program: { type: "string" },
  },
});

/** Refusals in a row after which the state counts as full. */
const REFUSALS = 200;
const FULL = ["STATE_FULL", "QUEUE_FULL"];
/** For so long, and for so much log, the leader keeps entries for a follower that is away. */
const KEPT_MS = 35_000;
const REWRITES = 2_000;

const fills = flags.fill.split(",").map(name => {
  const fill = FILLS[name];
  if (fill === undefined) throw new Error(`no such fill; there are ${Object.keys(FILLS)}`);
  return [name, fill] as const;
});

const directory = workFolder();
const nodes = await planNodes(directory, flags.heaps.split(",").map(Number), flags.program);

async function show(what: string): Promise<void> {
  const ended = nodes.find(node => node.ended !== null)?.ended;
  if (ended !== undefined) throw new Error(`${what}: ${ended}`);
  const measured = await Promise.all(nodes.map(node => node.measure()));
  console.log(what);
  console.table(Object.fromEntries(nodes.map(({ name }, i) => [name, measured[i]])));
}

const READ = { op: "kv.get", params: { key: "one-more" } };

/** Sends requests to each of `to` until `isOver`, and counts their outcomes. */
async function send(
  to: readonly MeasuredNode[],
  fill: Omit<Fill, "release">,
  isOver: (outcomes: Readonly<Record<string, number>>) => boolean,
): Promise<void> {
  const outcomes: Record<string, number> = {};
  let sent = 0;
  const isEnded = () => nodes.some(({ ended }) => ended !== null) || isOver(outcomes);
  const call = async (connection: Connection): Promise<string> => {
    const { code } = await connection.call(fill.request(++sent));
    outcomes[code] = (outcomes[code] ?? 0) + 1;
    return code;
  };
  const useConnection = async (connection: Connection): Promise<void> => {
    let left = fill.perConnection ?? Number.POSITIVE_INFINITY;
    const worker = async (): Promise<void> => {
      while (!isEnded() && connection.isOpen && left-- > 0) {
        const response = call(connection);
        // A read sets the pace of requests that wait.
        if (fill.waits === true) await connection.call(READ);
        else if ((await response) !== "ok") await sleep(50);
      }
    };
    await Promise.all(Array.from({ length: fill.inFlight }, worker));
  };
  const useNode = async ({ url }: MeasuredNode): Promise<void> => {
    while (!isEnded()) {
      const connection = await Connection.open(url);
      if (connection === null) return;
      // It stays open, with its leases and waiting requests, until the node stops.
      await useConnection(connection);
    }
  };
  await Promise.all(to.map(useNode));
  console.log(JSON.stringify(outcomes));
}

/** Opens `flags.watches` connections to a node. They stay open until it stops. */
async function watch({ url }: MeasuredNode): Promise<void> {
  for (let opened = 0; opened < Number(flags.watches); opened++) {
    const connection = await Connection.open(url);
    const params = { key: `watched/${opened}` };
    const code = (await connection?.call({ op: "watch.start", params }))?.code;
    if (code !== "ok") throw new Error(`watch ${opened} at ${url}: ${code}`);
  }
}

const isFull = (outcomes: Readonly<Record<string, number>>): boolean =>
  FULL.some(code => (outcomes[code] ?? 0) >= REFUSALS);

/** Parts of the state are used and removed until a large value has room again. */
async function makeRoom({ release }: Fill): Promise<void> {
  const connection = await Connection.open(nodes[0]?.url ?? "");
  if (connection === null) throw new Error("n1 does not listen");
  const put = { op: "kv.put", params: { key: "one-more", value: "v".repeat(100_000) } };
  for (let pages = 0; (await connection.call(put)).code !== "ok"; pages++) {
    if (pages > 200) throw new Error("deleting makes no room");
    const { ok } = await connection.call(release.list);
    for (const requests of release.steps(ok)) {
      const outcomes = await Promise.all(requests.map(request => connection.call(request)));
      const refused = outcomes.find(({ code }) => code !== "ok");
      if (refused !== undefined) throw new Error(`${requests[0]?.op}: ${refused.code}`);
    }
  }
  connection.close();
}

try {
  for (const node of nodes) node.start();
  await Promise.all(nodes.map(node => node.ready()));
  await Promise.all(nodes.map(watch));
  for (const [name, fill] of fills) {
    await send(nodes, fill, isFull);
    await show(`full of ${name}`);
  }
  for (const [, fill] of fills.slice(-1)) await makeRoom(fill);
  await show("after deletions");
  for (const node of nodes) {
    const begunMs = performance.now();
    await node.stop();
    node.start();
    await node.ready();
    await show(`${node.name} was restarted in ${Math.round(performance.now() - begunMs)} ms`);
  }
  const [away, ...others] = nodes;
  if (away === undefined) throw new Error("there are no nodes");
  await away.stop();
  const awaySinceMs = performance.now();
  const rewrite = { op: "kv.put", params: { key: "one-more", value: "v".repeat(100_000) } };
  const again = { request: () => rewrite, inFlight: 8 };
  const isLong = () => performance.now() - awaySinceMs > KEPT_MS;
  await send(others, again, ({ ok = 0 }) => isLong() && ok > REWRITES);
  away.start();
  await away.ready();
  await show(`${away.name} was away`);
} catch (error) {
  for (const { name } of nodes) {
    const lines = readFileSync(join(directory, `${name}.log`), "utf8")
      .trimEnd()
      .split("\n");
    console.error(name, lines.slice(-5).join("\n   "));
  }
  console.error(error);
  process.exitCode = 1;
} finally {
  await Promise.all(nodes.map(node => node.stop()));
}
