/** The watchdog's logic with real processes: which of them belong to a run, and how they stop. */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { afterEach, describe, expect, test, vi } from "vitest";
import { entryOf, ProcessTable } from "../../src/cli/held/process-table.js";
import { trySignal } from "../../src/cli/held/process-tree.js";
import { Streams } from "../../src/cli/held/streams.js";
import { Supervisor } from "../../src/cli/held/supervisor.js";
import type { WatchdogOrder, WatchdogReport } from "../../src/cli/held/watchdog-protocol.js";
import { lives } from "../e2e/cli/processes.js";
import { until } from "../e2e/harness/until.js";

/** Prints its process ID, and then ignores SIGTERM. */
const WORK = `sh -c 'trap "" TERM; echo $$; exec sleep 100'`;
/** The same without any of the run's pipes. */
const QUIET = `sh -c 'trap "" TERM; echo $$; exec sleep 100 <&- >&- 2>&-'`;

const inNs = (ms: number): string => String(process.hrtime.bigint() + BigInt(ms * 1e6));

const reports: WatchdogReport[] = [];
const supervisor = new Supervisor(report => reports.push(report));
const runs: Run[] = [];

class Run {
  readonly mark = randomUUID();
  out = "";
  child!: ChildProcess;
  exited!: Promise<void>;

  static async start(script: string, { ownGroup = true, tellsPid = true } = {}): Promise<Run> {
    const run = new Run();
    const streams = await Streams.open({
      input: "",
      readOutput(stdout, stderr) {
        stderr.resume();
        stdout.on("data", piece => {
          run.out += piece;
        });
      },
    });
    const origin = { mark: run.mark, pipes: streams.links, host: entryOf(process.pid) };
    run.order({ origin, softNs: inNs(60_000), hardNs: inNs(61_000) });
    const env = { PATH: process.env.PATH, HOLDFAST_RUN_ID: run.mark };
    run.child = spawn("sh", ["-c", script], { stdio: streams.stdio, detached: ownGroup, env });
    const { pid = 0 } = run.child;
    const entry = entryOf(pid);
    if (tellsPid)
      run.order({ root: { pid, ownGroup, ...(entry && { startedAt: entry.startedAt }) } });
    streams.connect(run.child);
    run.exited = new Promise(resolve => run.child.once("exit", () => resolve()));
    runs.push(run);
    await until("the first line", () => run.out.includes("\n"));
    return run;
  }

  get pids(): number[] {
    return (this.out.match(/^\d+$/gm) ?? []).map(Number);
  }

  order(order: Omit<WatchdogOrder, "mark">): void {
    supervisor.carryOut({ mark: this.mark, ...order });
  }

  reported<Key extends keyof WatchdogReport>(key: Key) {
    const find = () => reports.find(one => one.mark === this.mark && key in one)?.[key];
    return until(`the report "${key}"`, find, 10_000);
  }

  /** Stops the run, and returns the printed processes that are alive when it is reported as gone. */
  async stop(graceMs = 30): Promise<number[]> {
    this.order({ killNs: inNs(graceMs) });
    await this.exited;
    this.order({ exited: true });
    await this.reported("gone");
    return this.pids.filter(lives);
  }
}

/** Makes `fs.readdirSync("/proc")` call `instead`. */
function onListing(instead: (list: () => string[]) => string[]): void {
  const { readdirSync } = fs;
  const replaced = (path: string) =>
    path === "/proc" ? instead(() => readdirSync(path)) : readdirSync(path);
  vi.spyOn(fs, "readdirSync").mockImplementation(replaced as never);
  syncBuiltinESMExports();
}

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  for (const run of runs.splice(0)) {
    run.order({ released: true });
    trySignal(-(run.child.pid ?? Number.NaN), "SIGKILL");
    run.child.kill("SIGKILL");
    for (const pid of run.pids.filter(lives)) trySignal(pid, "SIGKILL");
  }
});

/** Starts `command` from a subshell, and prints a line only when that parent has exited. */
const orphan = (command: string): string => `echo $(${command} &); exec sleep 100`;
const THEN_QUIET = `sh -c 'trap "" TERM; echo $$; exec sleep 100 >&2'`;

describe.runIf(process.platform === "linux")("on Linux", () => {
  test.each([
    ["is a descendant", `env -i setsid ${QUIET} & wait`],
    ["is in CMD's session", orphan(`env -i timeout 100 sh -c '"$@" &' - ${QUIET}`)],
    ["has the mark", orphan(`setsid ${QUIET}`)],
    ["has one of the pipes", orphan(`env -i setsid ${THEN_QUIET}`)],
    [
      "shares a session with a process that has the mark",
      orphan(`setsid sh -c 'sleep 100 >&- & env -i "$@" &' - ${QUIET}`),
    ],
  ])("a process is killed if it only %s", async (_what, script) => {
    const run = await Run.start(script);
    expect(run.pids.filter(lives)).toHaveLength(1);
    expect(await run.stop()).toEqual([]);
  });

  test("a descendant that a census has seen is killed after it has lost every other tie", async () => {
    const run = await Run.start(`env -i setsid ${QUIET} & wait`);
    await new Promise<void>(resolve =>
      onListing(list => {
        resolve();
        return list();
      }),
    );
    run.child.kill("SIGKILL");
    await run.exited;
    expect(await run.stop()).toEqual([]);
  });

  test("CMD is found by its mark if its process ID never arrives", async () => {
    const run = await Run.start(`exec ${QUIET}`, { tellsPid: false });
    expect(await run.stop()).toEqual([]);
  });

  test("processes that are forked during the kill are killed, even without any tie", async () => {
    const child = `sh -c 'echo $$; exec sleep 100 <&- >&- 2>&-'`;
    const run = await Run.start(`trap '' TERM; while :; do env -i setsid ${child} & done`);
    expect(await run.stop(0)).toEqual([]);
  });

  test("a process that keeps replacing itself with its child is killed", async () => {
    const run = await Run.start(`trap '' TERM; hop() { hop & }; echo; hop; sleep 100`);
    await run.stop(0);
    await until(
      "the output to close",
      () => trySignal(-(run.child.pid ?? 0), 0) === "gone",
      10_000,
    );
  });

  test.each([true, false])(
    "a sibling run and a stranger that writes to the run's pipe survive (own group: %s)",
    async ownGroup => {
      const run = await Run.start(`timeout 100 ${WORK}; :`, { ownGroup });
      const sibling = await Run.start(orphan(`setsid ${QUIET}`), { ownGroup });
      const pipe = fs.openSync(`/proc/${run.child.pid}/fd/1`, "w");
      const stranger = spawn("sleep", ["100"], { stdio: ["ignore", pipe, "ignore"] });
      fs.closeSync(pipe);
      try {
        expect(await run.stop()).toEqual([]);
        const others = [...sibling.pids, sibling.child.pid ?? 0, stranger.pid ?? 0];
        expect(others.filter(lives)).toEqual(others);
      } finally {
        stranger.kill("SIGKILL");
      }
    },
  );

  test("a process that has reused CMD's ID is not signalled", async () => {
    const run = await Run.start(`exec ${WORK}`, { tellsPid: false });
    const [pid = 0] = run.pids;
    const mark = randomUUID();
    const root = { pid, ownGroup: true, startedAt: (entryOf(pid)?.startedAt ?? 0) - 1 };
    const origin = { mark, pipes: [], host: entryOf(process.pid) };
    supervisor.carryOut({ mark, origin, root, killNs: "0", exited: true });
    await until("the report", () => reports.some(one => one.mark === mark && one.gone));
    expect(lives(pid)).toBe(true);
  });

  test("a forwarded SIGTERM reaches other groups, but not the command of a nested holdfast", async () => {
    const traps = (name: string) =>
      `sh -c 'trap "echo ${name}" TERM; trap "echo ${name} is done; exit" USR1; echo $$; ` +
      "while :; do sleep 0.02; done'";
    const nested = "HOLDFAST_OUTER_RUN_IDS=$HOLDFAST_RUN_ID HOLDFAST_RUN_ID=inner";
    const run = await Run.start(
      `setsid ${traps("own")} & ${nested} setsid ${traps("inner")} & wait`,
    );
    await until("both processes", () => run.pids.length === 2);
    run.order({ terminate: true });
    for (const pid of run.pids) process.kill(pid, "SIGUSR1");
    await until("both to finish", () => run.pids.every(pid => !lives(pid)));
    await until("their output", () => run.out.match(/is done/g)?.length === 2);
    expect(run.out).not.toMatch(/^inner$/m);
    expect(run.child.signalCode).toBe("SIGTERM");
  });

  test("a process of another user is reported, and the run is not gone until it exits", async () => {
    const run = await Run.start(`exec ${WORK}`);
    const { kill } = process;
    vi.spyOn(process, "kill").mockImplementation(pid => {
      kill(pid, 0);
      throw Object.assign(new Error("kill EPERM"), { code: "EPERM" });
    });
    const members = [{ pid: run.child.pid, name: "sleep" }];
    expect(await run.reported("denied")).toEqual(members);
    run.order({ killNs: "0", exited: true });
    expect(await run.reported("left")).toEqual(members);
    expect(reports.filter(({ mark, gone }) => mark === run.mark && gone)).toEqual([]);
    run.child.kill("SIGKILL");
    await run.reported("gone");
  });

  test("an update of the process table reads only new processes", () => {
    const table = new ProcessTable();
    table.update();
    const own = table.entries.get(process.pid);
    table.update();
    expect(own).toMatchObject({ parent: process.ppid });
    expect(table.entries.get(process.pid)).toBe(own);
  });

  test("without /proc, descendants in other groups are found with ps", async () => {
    onListing(() => []);
    const run = await Run.start(`timeout 100 ${WORK}; :`, { tellsPid: false });
    const origin = { mark: run.mark, pipes: [], host: null };
    run.order({ released: true });
    run.order({ origin, root: { pid: run.child.pid ?? 0, ownGroup: true } });
    expect(await run.stop()).toEqual([]);
  });
});

test("SIGTERM comes once, and SIGKILL at the deadline even if the grace time is longer", async () => {
  const run = await Run.start("trap 'echo asked' TERM; echo $$; while :; do sleep 0.02; done");
  run.order({ killNs: inNs(60_000) });
  await until("the trap", () => run.out.includes("asked"));
  run.order({ softNs: inNs(0), hardNs: inNs(100) });
  await run.exited;
  expect(run.child.signalCode).toBe("SIGKILL");
  expect(run.out.match(/asked/g)).toHaveLength(1);
});
