/** `npm run bench -- core`: every core operation through every interface, beside etcd. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { buildCommit, buildHere, checkOut } from "../compare/build.js";
import { startHoldfast } from "../load/cluster.js";
import { type Dialogue, startDialogue } from "../load/drive.js";
import { startEtcd } from "../peers/etcd/cluster.js";
import { buildEtcdServer } from "../peers/go-programs.js";
import type { Command } from "../peers/index.js";
import { type Cluster, workFolder } from "../processes.js";
import { commandOf, measured, REPOSITORY, writeResult } from "../result-file.js";
import { DRIVERS, type Drivers, inNode, type Subject } from "./drivers.js";
import { measure, type Side } from "./measure.js";
import { chosenRows, INTERFACES, type Interface, type Row } from "./rows.js";
import { type Core, HEAD, type Line, lineText } from "./table.js";

const USAGE = `Usage: npm run bench -- core [--interface LIST] [--operation LIST] [--variant LIST]
         [--commit COMMIT] [--alone] [--quick] [--output FILE]
         [--rounds 5] [--measure-ms 300] [--warm-up-ms 800]`;

/** A new driver warms up this many times as long, because none of its code is compiled yet. */
const COLD_FACTOR = 5;
/** The JVM needs the most calls before it compiles a method fully. */
const JAVA_FACTOR = 3;

function read() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      interface: text,
      operation: text,
      variant: text,
      commit: text,
      output: text,
      rounds: text,
      "measure-ms": text,
      "warm-up-ms": text,
      quick: { type: "boolean" },
      alone: { type: "boolean" },
    },
  });
  const number = (flag: "rounds" | "measure-ms" | "warm-up-ms", usual: number, quick: number) =>
    positive(flag, values[flag] ?? String(values.quick ? quick : usual));
  const times = {
    rounds: number("rounds", 5, 1),
    measureMs: number("measure-ms", 300, 50),
    warmUpMs: number("warm-up-ms", 800, 10),
  };
  return { flags: values, rows: chosenRows(values), times };
}

/** Ends the program if the command line is wrong. */
function options(): ReturnType<typeof read> {
  try {
    return read();
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`);
    process.exit(2);
  }
}

const { flags, rows, times } = options();
const about = measured(commandOf("core"), times.rounds);
const folder = workFolder();
const lines: Line[] = [];
const peers: Record<string, string> = {};
const leftOut: string[] = [];
const failures: string[] = [];

function note(list: string[], what: string, error: unknown): undefined {
  list.push(`${what}: ${(error as Error).message.trim()}`);
  console.error(list.at(-1));
}

async function subject(): Promise<Subject> {
  if (flags.commit === undefined)
    return { build: buildHere(join(folder, "here")), checkout: REPOSITORY, folder };
  const build = await buildCommit(flags.commit);
  return { build, checkout: await checkOut(build.name, join(folder, "checkout")), folder };
}

async function startRival(): Promise<Cluster> {
  const { program, version } = await buildEtcdServer();
  peers.etcd = version;
  return startEtcd(program, join(folder, "etcd"));
}

/** Measures the rows of one interface. A driver runs until its last row, or until a row fails. */
async function run(face: Interface, drivers: Drivers, ours: Cluster, etcd?: Cluster) {
  const theirs =
    etcd &&
    (await drivers.etcd().catch(error => note(leftOut, `${face} on etcd is left out`, error)));
  const running = new Map<string, Dialogue>();
  const stopAll = async (): Promise<void> => {
    await Promise.all([...running.values()].map(driver => driver.stop()));
    running.clear();
  };
  const side = (row: Row, name: string, cluster: Cluster, command: Command): Side => {
    const started = (key: string): Dialogue => {
      const driver = running.get(key) ?? startDialogue(key, command, drivers.environment);
      running.set(key, driver);
      return driver;
    };
    const hasReader = row.operation === "catch-up" && row.variant === "many";
    return {
      cluster,
      driver: started(name),
      ...(hasReader && { reader: started(`${name} reads`) }),
    };
  };
  for (const row of rows.filter(row => row.interface === face)) {
    const factor = (running.size === 0 ? COLD_FACTOR : 1) * (face === "java" ? JAVA_FACTOR : 1);
    const sides = [side(row, "Holdfast", ours, drivers.holdfast)];
    if (row.variant === "empty-node") sides.push(side(row, "Node", ours, inNode("empty")));
    else if (etcd && theirs) sides.push(side(row, "etcd", etcd, theirs));
    try {
      const rowTimes = { ...times, warmUpMs: factor * times.warmUpMs };
      const [holdfast = [], rival = []] = await measure(row, sides, rowTimes, folder);
      lines.push({ ...row, holdfast, rival });
      console.log(lineText({ ...row, holdfast, rival }));
    } catch (error) {
      note(failures, `${face} ${row.operation} (${row.variant}) failed`, error);
      await stopAll();
    }
  }
  await stopAll();
}

const tested = await subject();
const etcd = flags.alone
  ? undefined
  : await startRival().catch(error => note(leftOut, "etcd is left out", error));
const holdfast = await startHoldfast(join(folder, "holdfast"), tested.build.node);
console.log(HEAD);
for (const face of INTERFACES.filter(face => rows.some(row => row.interface === face))) {
  const drivers = await DRIVERS[face](tested).catch(error =>
    note(leftOut, `${face} is left out`, error),
  );
  if (drivers === undefined) continue;
  Object.assign(peers, drivers.versions);
  await run(face, drivers, holdfast, etcd);
}
await Promise.all([holdfast.stop(), etcd?.stop()]);

const commit = flags.commit === undefined ? about.commit : tested.build.name;
const result: Core = { ...about, commit, ...times, peers, lines, leftOut, failures };
console.log(`\nHoldfast ${commit}, after ${(process.uptime() / 60).toFixed(1)} minutes\n`);
console.log([HEAD, ...lines.map(lineText), "", ...leftOut, ...failures].join("\n"));
console.log(`written to ${writeResult("core.json", result, flags.output)}`);
process.exitCode = failures.length === 0 && lines.length > 0 ? 0 : 1;
