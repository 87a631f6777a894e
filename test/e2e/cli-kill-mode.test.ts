/** `--kill-mode mixed`: a requested stop reaches only CMD, and a loss reaches all processes. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { trySignal } from "../../src/cli/frame/try-signal.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { lives } from "./cli/processes.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

const RARELY = "0 0 29 2 *";
const HOUR_MS = 3_600_000;
const MIXED = ["--kill-mode", "mixed"];
const directory = mkdtempSync(join(tmpdir(), "holdfast-kill-mode-"));
const PROGRAM = join(directory, "program");

/**
 * Both processes report their signals. A shell runs pending traps in the order of the signals'
 * numbers, so the answer to SIGWINCH follows the report of any earlier signal.
 */
const SCRIPT = `#!/bin/sh
name=\${1:-main}
for signal in HUP INT USR1 TERM; do trap "echo $name got $signal" $signal; done
trap "echo $name answers" WINCH
trap "exit 0" ALRM
if [ $name = main ]; then "$0" child & else trap "echo child got TERM; exit" TERM; fi
echo $name is $$ below $PPID.
while :; do sleep 0.02; done 2>&-
`;

let cluster: Cluster;
let client: Client;
const endpoints = (): string => cluster.endpoints[0] ?? "";
const start = (...args: string[]): Holdfast => new Holdfast(args, { endpoints: endpoints() });
const mixed = (...args: string[]): Holdfast => start(...args, ...MIXED, "--", PROGRAM);

beforeAll(async () => {
  writeFileSync(PROGRAM, SCRIPT, { mode: 0o755 });
  cluster = await Cluster.start(1);
  client = connect({ endpoints: cluster.endpoints });
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
  rmSync(directory, { recursive: true });
});

/** Waits until both processes of the program run. */
async function programIn(output: () => string) {
  const numberAfter = async (pattern: RegExp): Promise<number> =>
    Number(await until(`${pattern}`, () => pattern.exec(output())?.[1]));
  const main = await numberAfter(/main is (\d+) /);
  const host = await numberAfter(/main is \d+ below (\d+)\./);
  const child = await numberAfter(/child is (\d+) /);
  onTestFinished(() => void (lives(child) && trySignal(child, "SIGKILL")));
  const signals = (): string[] => output().match(/(main|child) got [A-Z1]+/g) ?? [];
  const answers = (): number => output().match(/answers/g)?.length ?? 0;
  /** Waits for `count` signals, and returns all signals that have been sent by then. */
  const received = async (count = 1): Promise<string[]> => {
    await until("the signals", () => signals().length >= count);
    const before = answers();
    for (const pid of [main, child]) process.kill(pid, "SIGWINCH");
    await until("the answers", () => answers() === before + 2);
    return signals();
  };
  const finish = (): void => void process.kill(main, "SIGALRM");
  const gone = () => until("both processes to exit", () => !lives(main) && !lives(child));
  const childAsked = () => until("the child's SIGTERM", () => signals().includes("child got TERM"));
  return { host, main, child, signals, received, finish, gone, childAsked };
}

async function runJob(host: Holdfast, job: string) {
  await host.said(/waiting for runs/);
  await client.call("job.run", { job });
  return programIn(() => host.out);
}

async function revokeLeasesOf(host: Holdfast): Promise<void> {
  const { leases } = await client.call("lease.list", {});
  for (const { lease, owner } of leases)
    if (owner?.endsWith(`:${host.pid}`)) await client.call("lease.revoke", { lease });
}

test.each([
  ["lock", "TERM", []],
  ["elect", "HUP", []],
  ["once", "INT", ["--cron", "0 0 29 2 *"]],
] as const)("%s forwards SIG%s only to CMD, and then stops the rest", async (verb, name, args) => {
  const host = mixed(verb, verb, ...args);
  const program = await programIn(() => host.out);
  host.signal(`SIG${name}`);
  expect(await program.received()).toEqual([`main got ${name}`]);
  host.signal(`SIG${name}`);
  expect(await program.received(2)).toEqual(Array(2).fill(`main got ${name}`));
  program.finish();
  expect((await host.ended).code).toBe(0);
  expect(lives(program.child)).toBe(false);
  expect(program.signals().slice(2)).toEqual(["child got TERM"]);
});

test("the yield signal is a requested stop, and the lock is held until the rest has stopped", async () => {
  const host = mixed("lock", "yield", "--yield-signal", "USR1");
  const program = await programIn(() => host.out);
  const next = client.lock("yield").acquire();
  await holdfast(["yield", "yield"], { endpoints: endpoints() });
  expect(await program.received()).toEqual(["main got USR1"]);
  program.finish();
  await next;
  expect(lives(program.child)).toBe(false);
});

test("a normal exit leaves the other processes alone, even after a forwarded SIGUSR1", async () => {
  const host = mixed("lock", "normal");
  const program = await programIn(() => host.out);
  host.signal("SIGUSR1");
  expect(await program.received()).toEqual(["main got USR1"]);
  program.finish();
  expect((await host.ended).code).toBe(0);
  expect(lives(program.child)).toBe(true);
});

test("by default, a normal exit after a SIGHUP leaves the other processes alone", async () => {
  const host = start("lock", "reload", "--", PROGRAM);
  const program = await programIn(() => host.out);
  host.signal("SIGHUP");
  expect((await program.received(2)).sort()).toEqual(["child got HUP", "main got HUP"]);
  program.finish();
  expect((await host.ended).code).toBe(0);
  expect(lives(program.child)).toBe(true);
});

test("a suspended CMD is continued, so that it can handle the stop", async () => {
  const host = mixed("lock", "suspended");
  const program = await programIn(() => host.out);
  process.kill(program.main, "SIGSTOP");
  host.signal("SIGTERM");
  expect(await program.received()).toEqual(["main got TERM"]);
  program.finish();
  await host.ended;
});

test.each([
  ["in the foreground", []],
  ["that has left the foreground", ["perl", "-e", "setpgrp; exec @ARGV"]],
])("in a terminal, a CMD %s receives each signal once", async (name, wrapper) => {
  const command = typed("lock", name, ...MIXED, "--", ...wrapper, PROGRAM);
  const terminal = new Terminal(command, endpoints());
  onTestFinished(() => terminal.close());
  const program = await programIn(() => terminal.shown);
  terminal.type("\u0003");
  await program.received();
  process.kill(program.host, "SIGHUP");
  expect(await program.received(2)).toEqual(["main got INT", "main got HUP"]);
  program.finish();
  expect(await terminal.ended()).toBe(0);
  expect(lives(program.child)).toBe(false);
});

test.each(["revoked", "killed"])(
  "during a requested stop, all processes are stopped if the holder is %s",
  async name => {
    const host = mixed("lock", name, "--ttl", name === "killed" ? "3s" : "10s");
    const program = await programIn(() => host.out);
    host.signal("SIGTERM");
    await program.received();
    if (name === "killed") host.signal("SIGKILL");
    else await revokeLeasesOf(host);
    await program.childAsked();
    await program.gone();
  },
);

test("a queue worker signals only CMD after the drain time, and then stops the rest", async () => {
  await client.queue("items").push("one");
  const host = mixed("queue", "work", "items", "--drain", "0");
  const program = await programIn(() => host.out);
  host.signal("SIGTERM");
  expect(await program.received()).toEqual(["main got TERM"]);
  program.finish();
  await host.ended;
  expect(program.signals()).toEqual(["main got TERM", "child got TERM"]);
});

test("a partition's CMD is killed with its child after the grace time", async () => {
  const host = mixed("partitions", "work", "set", "--count", "1", "--settle", "0", "--grace", "1s");
  const program = await programIn(() => host.out);
  host.signal("SIGTERM");
  expect((await host.ended).code).toBe(0);
  await program.gone();
  expect(program.signals()).toEqual(["main got TERM"]);
});

test("a run's CMD receives one SIGTERM for two requests, and the earlier limit applies", async () => {
  const limits = ["--kill-after", "1h", "--drain", "0", "--ttl", "5s"];
  const host = mixed("job", "work", "twice", "--cron", RARELY, ...limits);
  const program = await runJob(host, "twice");
  await client.call("job.stop", { job: "twice", graceMs: HOUR_MS });
  await program.received();
  host.signal("SIGTERM");
  await host.ended;
  await program.gone();
  expect(program.signals()).toEqual(["main got TERM"]);
});

test("a later request does not postpone SIGKILL", async () => {
  const limits = ["--kill-after", "1h", "--drain", "0", "--ttl", "10s"];
  const host = mixed("job", "work", "stopped", "--cron", RARELY, ...limits);
  const program = await runJob(host, "stopped");
  host.signal("SIGTERM");
  await until("the signal", () => program.signals().length > 0);
  // On a slow machine, the run may already have been killed.
  await client.call("job.stop", { job: "stopped", graceMs: HOUR_MS }).catch(() => null);
  await program.gone();
  expect(program.signals()).toEqual(["main got TERM"]);
});

test("a run that is lost during a requested stop stops all processes", async () => {
  const host = mixed("job", "work", "late", "--cron", RARELY, "--kill-after", "1h", "--ttl", "10s");
  const program = await runJob(host, "late");
  await client.call("job.stop", { job: "late", graceMs: HOUR_MS });
  await program.received();
  await revokeLeasesOf(host);
  await program.childAsked();
  await program.gone();
});

test("a run that is lost without a request stops all processes at once", async () => {
  const host = mixed("job", "work", "lost", "--cron", RARELY, "--ttl", "10s");
  const program = await runJob(host, "lost");
  await revokeLeasesOf(host);
  await program.gone();
  expect(program.signals().sort()).toEqual(["child got TERM", "main got TERM"]);
});

test.each([
  ["applies to a line without a mode", "", ["main got TERM"]],
  ["yields to a line's own mode", "kill-mode=all", ["child got TERM", "main got TERM"]],
])("the option of cron %s", async (_what, setting, signals) => {
  const job = `line-${signals.length}`;
  const file = join(directory, job);
  writeFileSync(file, `# holdfast: ${job} kill-after=1s ${setting}\n${RARELY} exec ${PROGRAM}\n`);
  const program = await runJob(start("cron", file, ...MIXED), job);
  await client.call("job.stop", { job });
  await program.gone();
  expect(program.signals().sort()).toEqual(signals);
});
