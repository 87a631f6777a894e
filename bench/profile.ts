/**
 * `npm run bench -- profile lock-cycle/8`: what the main thread of each node does under that load,
 * by V8's profiler. Without the first seconds, in which it compiles.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { planHoldfast, untilReady } from "./load/cluster.js";
import { HOLDFAST_DRIVER, startDriver, WARM_UP_MS } from "./load/drive.js";
import { stopProcess, workFolder } from "./processes.js";
import { chosen, type Workload } from "./workloads.js";

const MEASURE_MS = 8_000;
/** The compiled modules, so that each function has its file. */
const PROGRAM = fileURLToPath(new URL("../server/main.js", import.meta.url));

/** By the function's file, or by its name if it has none. */
const KINDS: readonly (readonly [string, RegExp])[] = [
  ["waiting for the disk", /dist\/(storage|server\/disk)\/|^node:(internal\/)?fs/],
  ["requests and responses of clients", /dist\/(api|replica|protocol)\/|node_modules|plain-frames/],
  ["state machine", /dist\/state\//],
  ["replication: Raft, log, messages between nodes", /dist\/(raft|log|peer|server\/network)\//],
  ["sockets", /^(writev|write\w+String|read\w*)$|^node:(net|events|internal\/(stream|js_stream))/],
  ["garbage collection", /^\(garbage collector\)$/],
];

interface Profile {
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: { readonly functionName: string; readonly url: string };
    readonly children?: readonly number[];
  }[];
  /** In microseconds, by the clock of `nowUs`. */
  readonly startTime: number;
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

const nowUs = (): number => Number(process.hrtime.bigint() / 1_000n);

/** Microseconds by kind. */
function shares(
  { nodes, startTime, samples, timeDeltas }: Profile,
  fromUs: number,
  toUs: number,
): ReadonlyMap<string, number> {
  const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
  // Files and sockets have native functions of the same name, which only their callers tell apart.
  for (const { callFrame, children = [] } of nodes)
    for (const child of children)
      if (/^writeBuffers?$/.test(frames.get(child)?.functionName ?? ""))
        frames.set(child, callFrame);
  const found = new Map<string, number>();
  let atUs = startTime;
  for (const [at, id] of samples.entries()) {
    const us = timeDeltas[at] ?? 0;
    atUs += us;
    const { functionName = "", url = "" } = frames.get(id) ?? {};
    if (atUs < fromUs || atUs > toUs || functionName === "(idle)") continue;
    const [kind = "other"] = KINDS.find(([, of]) => of.test(url === "" ? functionName : url)) ?? [];
    found.set(kind, (found.get(kind) ?? 0) + us);
  }
  return found;
}

async function profile(workload: Workload): Promise<void> {
  const folder = workFolder();
  const options = ["--max-semi-space-size=64", "--cpu-prof", `--cpu-prof-dir=${folder}`];
  const planned = await planHoldfast(join(folder, "data"), "http", [], PROGRAM);
  const running = planned.map(node => node.start(options));
  const endpoints = planned.map(({ url }) => url);
  await untilReady(endpoints);
  const driver = startDriver([process.execPath, HOLDFAST_DRIVER], { ...workload, endpoints });
  await driver.turn(WARM_UP_MS);
  const fromUs = nowUs();
  const { perSecond } = await driver.turn(MEASURE_MS);
  const toUs = nowUs();
  await driver.stop();
  const pages = endpoints.map(async url => (await fetch(`${url}/metrics`)).text());
  const leader = (await Promise.all(pages)).findIndex(page => /^holdfast_is_leader 1$/m.test(page));
  await Promise.all(running.map(stopProcess));
  console.log(
    `${workload.workload}/${workload.connections}: ${Math.round(perSecond)} operations a second`,
  );
  for (const [at, { pid }] of running.entries()) {
    const file = readdirSync(folder).find(name => name.includes(`.${pid}.`));
    if (file === undefined) throw new Error(`node ${at + 1} left no profile`);
    const read = JSON.parse(readFileSync(join(folder, file), "utf8")) as Profile;
    const found = shares(read, fromUs, toUs);
    const busyUs = [...found.values()].reduce((sum, us) => sum + us, 0);
    const busy = Math.round((100 * busyUs) / (toUs - fromUs));
    console.log(`\n${at === leader ? "leader" : "follower"}, busy for ${busy} % of the time`);
    for (const [kind, us] of [...found].sort(([, a], [, b]) => b - a))
      console.log(`${((100 * us) / busyUs).toFixed(0).padStart(4)} %  ${kind}`);
  }
}

for (const workload of chosen(process.argv[2] ?? "lock-cycle/8")) {
  if (workload.by !== undefined)
    throw new Error(`${workload.workload} cannot be profiled, because its driver is written in Go`);
  await profile(workload);
}
