/** How `cron`, `job work`, `queue work` and `lock` start a command, and stop all of its processes. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast, PROGRAM, type RunOptions } from "./cli/holdfast.js";
import { preloading } from "./cli/preload.js";
import { childOf, lives } from "./cli/processes.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

const RARELY = "0 0 29 2 *";
const WATCHDOG = "hf-watchdog";
const directory = mkdtempSync(join(tmpdir(), "holdfast-runner-"));
/** Prints its process ID, and then ignores SIGTERM. */
const WORK = `sh -c 'trap "" TERM; echo pid $$; exec sleep 100'`;

let cluster: Cluster;
let client: Client;
const start = (args: readonly string[], options: RunOptions = {}) =>
  new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "", ...options });
const pidsIn = (text: string): number[] => [...text.matchAll(/pid (\d+)/g)].map(m => Number(m[1]));

/** Starts `holdfast cron`. The keys of `lines` are the texts of the directives. */
async function cron(lines: Record<string, string>, args: string[] = [], options?: RunOptions) {
  const file = join(directory, "shop.crontab");
  const jobs = Object.entries(lines).map(
    ([name, line]) => `# holdfast: ${name}\n${RARELY} ${line}`,
  );
  writeFileSync(file, `HOME=${directory}\nSHELL=/bin/bash\n${jobs.join("\n")}\n`);
  const host = start(["cron", file, ...args], options);
  await until("the jobs", () => host.err.match(/waiting for runs/g)?.length === jobs.length);
  return host;
}

const lastRun = async (job: string) => (await client.call("job.runs", { job })).runs[0];

/** Starts a run, and returns its record when it has finished. */
async function runNow(job: string) {
  await client.call("job.run", { job });
  return until(`the run of ${job}`, async () => {
    const run = await lastRun(job);
    return run !== undefined && !/due|running|retrying/.test(run.state) && run;
  });
}

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect({ endpoints: cluster.endpoints });
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test("commands run as under cron, even with a deleted installation and noisy Node options", async () => {
  const release = join(directory, "release");
  cpSync(dirname(PROGRAM), join(release, "dist/cjs"), { recursive: true });
  cpSync(join(PROGRAM, "../../../package.json"), join(release, "package.json"));
  writeFileSync(join(directory, ".bashrc"), "exit 9");
  const node = [process.execPath, join(release, "dist/cjs/holdfast.cjs")];
  writeFileSync(join(directory, "crlf.sh"), "#!/bin/sh\r\ntrue\r\n", { mode: 0o755 });
  const host = await cron(
    {
      crlf: "./crlf.sh",
      "prompt max-run=1s": "sleep 3 &",
      streams: "cat /dev/stdin >> /dev/stdout && echo warned > /dev/stderr%typed",
      descriptors: "[ ! /dev/fd/200 -ef /etc/passwd ]",
      missing: "back\u200bup",
      // `timeout` passes on a second SIGTERM, which the trap ignores.
      "limited max-run=2s kill-after=20s": `timeout 100 sh -c 'clean() { trap "" TERM; sleep 1.6; echo cleaned; exit; }; trap clean TERM; sleep 100 & wait'; :`,
      daemon: `setsid sleep 100 >&- 2>&- & echo daemon $!`,
    },
    [],
    {
      command: ["bash", "-c", 'exec "$@" 200</etc/passwd', "-", ...node],
      environment: { ...preloading("console.log('preloaded')"), SSH_CLIENT: "::1", SHLVL: "0" },
    },
  );
  rmSync(release, { recursive: true });
  const first = await until("the watchdog", () => childOf(host.pid, WATCHDOG));
  process.kill(first, "SIGKILL");
  await until("the watchdog to die", () => !lives(first));

  const names = ["streams", "descriptors", "missing", "daemon"];
  const [streams, descriptors, missing, daemon] = await Promise.all(names.map(runNow));
  expect([streams, descriptors, daemon]).toMatchObject(Array(3).fill({ state: "done" }));
  expect(host.out).toContain("[streams] typed\n");
  expect(host.err).toContain("[streams] warned\n");
  expect(missing?.note).toContain("back\\u{200b}up");
  // This run comes later, because starting the new watchdog would use up its time limit.
  expect((await runNow("limited")).state).toBe("failed");
  await host.printed(/(cleaned)/);
  expect((await runNow("crlf")).note).toContain("./crlf.sh: the script has Windows (CRLF) line");
  // The background process keeps the output open until after the time limit.
  expect((await runNow("prompt")).state).toBe("done");

  const pid = Number(await host.printed(/daemon (\d+)/));
  host.signal("SIGTERM");
  expect((await host.ended).code).toBe(0);
  expect(lives(pid)).toBe(true);
  process.kill(pid, "SIGKILL");
});

test("a killed command starts again, but only after its other processes have exited", async () => {
  const first = `timeout 100 ${WORK} > pid & until [ -s pid ]; do sleep 0.02; done; sh -c 'kill -9 $$'`;
  const second = "! grep -s '^State:.[^Z]' /proc/$(cut -c5- pid)/status";
  const script = `cd ${directory}; if [ $HOLDFAST_ATTEMPT = 1 ]; then ${first}; else ${second}; fi`;
  const schedule = ["--cron", RARELY, "--kill-after", "1s"];
  await start(["job", "work", "again", ...schedule, "--", "sh", "-c", script]).said(/waiting for/);
  const { attempts } = await runNow("again");
  expect(attempts?.map(({ state }) => state)).toEqual(["abandoned", "done"]);
});

test.each(["SIGSTOP", "SIGKILL"] as const)(
  "after %s for a host, its one watchdog stops all work before the runs are taken over",
  async signal => {
    const lines = [
      `timeout 30m nice ${WORK}; :`,
      `(setsid ${WORK} &) | cat`,
      `flock ${directory} env -i setsid ${WORK} & wait`,
    ];
    const jobs = Object.fromEntries(lines.map((line, at) => [`${signal}-${at}`, line]));
    const host = await cron(jobs, ["--ttl", "3s"]);
    for (const job of Object.keys(jobs)) await client.call("job.run", { job });
    await until("the work", () => pidsIn(host.out).length === lines.length);
    const watchdog = childOf(host.pid, WATCHDOG) ?? 0;
    expect(childOf(host.pid, WATCHDOG, watchdog)).toBeUndefined();
    const stop = new AbortController();
    let living: number[] | undefined;
    const takeOver = (): void => {
      living = pidsIn(host.out).filter(lives);
      stop.abort();
    };
    const working = client
      .schedule(`${signal}-0`, { cron: RARELY })
      .work(takeOver, { signal: stop.signal });
    host.signal(signal);
    await working;
    expect(living).toEqual([]);
    host.signal("SIGKILL");
    await until("the watchdog to exit", () => !lives(watchdog));
  },
);

test("a host that cannot start commands gives its run back unused, and exits with 125", async () => {
  const environment = preloading("", "process.exit(1)");
  const host = await cron({ "broken on-abandon=close": "true" }, [], { environment });
  await client.call("job.run", { job: "broken" });
  expect(await host.ended).toMatchObject({
    code: 125,
    err: expect.stringContaining("watchdog cannot be started"),
  });
  expect(await lastRun("broken")).toMatchObject({ state: "due" });
});

test("a worker whose watchdog cannot be replaced stops its command, and exits with 125", async () => {
  const broken = join(directory, "broken");
  const environment = preloading("", `if (require("fs").existsSync("${broken}")) process.exit(1)`);
  await client.queue("items").push("one");
  const script = `cat /dev/stdin; timeout 100 ${WORK}; :`;
  const worker = start(["queue", "work", "items", "--ttl", "3s", "--", "sh", "-c", script], {
    environment,
  });
  const pid = Number(await worker.printed(/one"?pid (\d+)/));
  writeFileSync(broken, "");
  process.kill(childOf(worker.pid, WATCHDOG) ?? Number.NaN, "SIGKILL");
  expect((await worker.ended).code).toBe(125);
  expect(lives(pid)).toBe(false);
});

test("after SIGTERM, nested locks are kept until all of the work has stopped", async () => {
  const inner = [process.execPath, PROGRAM, "lock", "inner", "--kill-after", "300ms", "--"];
  const script = `timeout 30m ${WORK}; :`;
  const lock = start(["lock", "outer", "--", ...inner, "sh", "-c", script]);
  const pid = Number(await lock.printed(/pid (\d+)/));
  const next = client.lock("inner").acquire();
  lock.signal("SIGTERM");
  await next;
  expect(lives(pid)).toBe(false);
  expect((await lock.ended).code).toBe(143);
});

test("a nested worker does not acknowledge an item when the outer lock is broken", async () => {
  await client.queue("nested").push("one");
  const script = `trap 'exit 0' TERM; echo "outer $HOLDFAST_OUTER_RUN_IDS."; sleep 100 & wait`;
  const inner = [process.execPath, PROGRAM, "queue", "work", "nested", "--", "sh", "-c", script];
  const lock = start(["lock", "around", "--ttl", "5s", "--", ...inner]);
  expect(await lock.printed(/(outer .*)\./)).toMatch(/[0-9a-f-]{36}$/);
  const { holders } = await client.call("lock.inspect", { name: "around" });
  await client.call("lease.revoke", { lease: holders[0]?.lease ?? "" });
  expect((await lock.ended).code).toBe(121);
  expect(await client.call("queue.inspect", { name: "nested" })).toMatchObject({ claimed: 1 });
});

test("a command that exits with 0 after the watchdog's SIGTERM runs again, even if the claim is still held", async () => {
  const stoppedOnce = (name: string, args: readonly string[]): Holdfast => {
    const late = join(directory, `late-${name}`);
    // While the file exists, the watchdog reads every deadline for SIGTERM as passed.
    const inWatchdog = `const { parse } = JSON; JSON.parse = text =>
      ({ ...parse(text), ...(require("fs").existsSync("${late}") && { softNs: "0" }) });`;
    const script =
      `[ $HOLDFAST_ATTEMPT$HOLDFAST_ITEM_ATTEMPT = 1 ] || exit 0; ` +
      `trap 'rm ${late}; exit 0' TERM; sleep 100 & : > ${late}; wait`;
    const environment = preloading("", inWatchdog);
    return start([name, "work", "late", ...args, "--ttl", "5s", "--", "sh", "-c", script], {
      environment,
    });
  };
  await client.queue("late").push("one");
  const worker = stoppedOnce("queue", []);
  await stoppedOnce("job", ["--cron", RARELY]).said(/waiting for/);
  expect((await runNow("late")).attempts.map(({ state }) => state)).toEqual(["abandoned", "done"]);
  await worker.said(/CMD was stopped .* for item/);
});
