/** Forwarding of signals to CMD, and signals that cannot reach it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { preloading } from "./cli/preload.js";
import { lives } from "./cli/processes.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let directory: string;
let terminal: Terminal | undefined;
const endpoint = (): string => cluster.endpoints[0] ?? "";

beforeAll(async () => {
  cluster = await Cluster.start(1);
  directory = mkdtempSync(join(tmpdir(), "holdfast-signals-"));
});
afterEach(() => {
  terminal?.close();
  endAll();
});
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true, force: true });
});

/** A CMD that counts its signals, and prints the process id of holdfast. */
const COUNTING =
  "n=0; trap 'n=$((n+1)); echo int $n' INT; trap 'echo all $n; exit 3' QUIT; " +
  "echo parent $PPID; while :; do sleep 0.05; done";

test("in a terminal a SIGINT for holdfast alone reaches CMD", async () => {
  terminal = new Terminal(typed("lock", "alone", "--", "sh", "-c", COUNTING), endpoint());
  const pid = Number(await terminal.shows(/parent (\d+)/));
  process.kill(pid, "SIGINT");
  await terminal.shows(/(int 1)/);
  process.kill(pid, "SIGQUIT");
  expect(await terminal.ended()).toBe(3);
  expect(terminal.shown).toContain("all 1");
});

test("Ctrl-C reaches CMD once", async () => {
  terminal = new Terminal(typed("lock", "once", "--", "sh", "-c", COUNTING), endpoint());
  const pid = Number(await terminal.shows(/parent (\d+)/));
  terminal.type("\u0003");
  await terminal.shows(/(int 1)/);
  // If the first signal was forwarded, that happens before this one.
  process.kill(pid, "SIGQUIT");
  expect(await terminal.ended()).toBe(3);
  expect(terminal.shown).toContain("all 1");
});

test("Ctrl-C reaches a command that has left the foreground, and its daemon is then stopped", async () => {
  const script = "trap 'exit 3' INT; setsid sh -c 'echo daemon $$; exec sleep 100' & wait";
  terminal = new Terminal(
    typed("lock", "group", "--", "timeout", "100", "sh", "-c", script),
    endpoint(),
  );
  const pid = Number(await terminal.shows(/daemon (\d+)\s/));
  terminal.type("\u0003");
  expect(await terminal.ended()).toBe(3);
  expect(lives(pid)).toBe(false);
});

/** A CMD that SIGHUP would end, and that responds to the signal after it. */
const HANGS_ON = "trap 'echo lives; exit 0' USR1; echo parent $PPID; while :; do sleep 0.05; done";

test.each([
  ["after nohup", (command: string) => `nohup ${command}`],
  ["in a script that ignores it", (command: string) => `trap '' HUP; ${command}; exit $?`],
])("a SIGHUP ends neither holdfast nor CMD %s", async (what, started) => {
  const file = join(directory, what);
  const command = typed("lock", what, "--", "sh", "-c", HANGS_ON);
  terminal = new Terminal(`{ ${started(command)}; } > '${file}' 2>&1`, endpoint());
  const told = () => readFileSync(file, "utf8");
  const pid = Number(
    await until("CMD to run", () => {
      try {
        return /parent (\d+)/.exec(told())?.[1];
      } catch {
        return undefined;
      }
    }),
  );
  process.kill(pid, "SIGHUP");
  process.kill(pid, "SIGUSR1");
  expect(await terminal.ended()).toBe(0);
  expect(told()).toContain("lives");
});

/** As for a process of root: the kernel lets nobody else signal it. */
const NOT_PERMITTED = `
process.kill = () => { throw Object.assign(new Error("kill EPERM"), { code: "EPERM" }); };`;

test("a CMD of another user cannot be killed: that is reported at the start and at the loss", async () => {
  const mayEnd = join(directory, "may-end");
  const script = `echo runs; while [ ! -e '${mayEnd}' ]; do sleep 0.05; done`;
  const lock = new Holdfast(["lock", "sudo", "--ttl", "2s", "--", "sh", "-c", script], {
    endpoints: endpoint(),
    environment: preloading(NOT_PERMITTED, NOT_PERMITTED),
  });
  await lock.said(/^holdfast: sudo: sh \(process \d+\).* as another user.* cannot be stopped/m);
  lock.signal("SIGTERM");
  await lock.said(/SIGTERM could not be forwarded/);
  const looked = await cluster.nodes[0]?.post("/v1/lock/inspect", { name: "sudo" });
  const holders = looked?.body.holders as { lease: string }[] | undefined;
  await cluster.nodes[0]?.post("/v1/lease/revoke", { lease: holders?.[0]?.lease });
  await lock.said(
    /^holdfast: sudo: sh \(process \d+\).* could not be stopped and is still running/m,
  );
  writeFileSync(mayEnd, "");
  expect((await lock.ended).code).toBe(121);
});

test("a signal ends the wait for a process that cannot be killed, and the lock is not released", async () => {
  const script = "sleep 100 >&- 2>&- & echo pid $!; kill -KILL $$";
  const lock = new Holdfast(["lock", "kept", "--kill-after", "100ms", "--", "sh", "-c", script], {
    endpoints: endpoint(),
    environment: preloading("", NOT_PERMITTED),
  });
  const pid = Number(await lock.printed(/pid (\d+)/));
  onTestFinished(() => void process.kill(pid, "SIGKILL"));
  await lock.said(/holdfast keeps kept until it exits/);
  lock.signal("SIGINT");
  expect((await lock.ended).code).toBe(130);
  const looked = await cluster.nodes[0]?.post("/v1/lock/inspect", { name: "kept" });
  expect(looked?.body.holders).toHaveLength(1);
});

test.each([
  { command: [], code: 143 },
  { command: ["--", "echo", "first"], code: 0 },
])("as process 1, watch $command exits with $code on SIGTERM", async ({ command, code }) => {
  await cluster.nodes[0]?.post("/v1/kv/put", { key: "first", value: "1" });
  const watch = new Holdfast(["watch", "first", "--from", "1", ...command], {
    endpoints: endpoint(),
    environment: preloading('Object.defineProperty(process, "pid", { value: 1 })'),
  });
  await watch.printed(/(first)/);
  watch.signal("SIGTERM");
  // An exit code shows that the signal was handled. The real process 1 would not be terminated.
  expect((await watch.ended).code).toBe(code);
});
