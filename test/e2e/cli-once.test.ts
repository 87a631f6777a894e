/**
 * `holdfast once`: one of many hosts runs CMD for a scheduled time, and CMD's exit code decides the
 * run's outcome.
 */
import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { cronTimetable } from "../../src/cron/index.js";
import { STATE_LIMITS } from "../../src/state/index.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { MuteNode } from "./cli/mute-node.js";
import { unusedEndpoint } from "./cli/unused-endpoint.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

/** So rare that no further run becomes due during this test. */
const RARELY = "0 0 29 2 *";
const SCHEDULE = ["--cron", RARELY, "--tz", "UTC"];
const SLOT = cronTimetable(RARELY, "UTC").latest(Date.now()) ?? 0;

let cluster: Cluster;
const endpoint = (): string => cluster.endpoints[0] ?? "";
const start = (job: string, ...args: string[]) =>
  new Holdfast(["once", job, ...SCHEDULE, ...args], { endpoints: endpoint() });
const run = (job: string, ...args: string[]) => start(job, ...args).ended;
const shell = (script: string) => ["--", "sh", "-c", script];
const inspect = async (job: string) => {
  const name = `${job}/${String(SLOT).padStart(20, "0")}`;
  const answer = await cluster.nodes[0]?.post("/v1/lock/inspect", { name });
  return answer?.body as unknown as { readonly holders: readonly { readonly lease: string }[] };
};
/** The error for another host that wants the run. */
const claimed = async (job: string) => {
  const body = { job, slot: SLOT, ttlMs: 5_000 };
  const answer = await cluster.nodes[0]?.post("/v1/slot/claim", body);
  const error = answer?.body.error as { code: string; details: Record<string, unknown> };
  return answer?.status === 200 ? "granted" : { code: error.code, ...error.details };
};

beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(() => cluster.close());

test("of ten hosts with the same line one runs CMD; the others end with 0 without output", async () => {
  const all = await Promise.all(
    Array.from({ length: 10 }, () => run("report", ...shell("echo ran for $HOLDFAST_SLOT"))),
  );
  expect(all.map(({ code }) => code)).toEqual(all.map(() => 0));
  expect(all.map(({ out }) => out).join("")).toBe(`ran for ${SLOT}\n`);
  expect(all.map(({ err }) => err).join("")).toBe("");
  const late = await run("report", "--strict", "--", "echo", "never");
  expect(late).toMatchObject({ code: 120, out: "" });
  expect(late.err).toMatch(/^holdfast: report: not run: .+@.+ claimed the run for \S+ \(done\)$/m);
});

test("while another host runs it: 0, with --strict 120 and the name of the other", async () => {
  const first = start("busy", "--owner", "cron@web1", ...shell("echo runs; sleep 100"));
  await first.printed(/(runs)/);
  const second = await run("busy", "--", "echo", "never");
  expect(second).toMatchObject({ code: 0, out: "", err: "" });
  const third = await run("busy", "--strict", "--", "echo", "never");
  expect(third).toMatchObject({ code: 120, out: "" });
  expect(third.err).toMatch(/busy: not run: cron@web1 claimed the run for \S+ \(running\)/);
  const told = await run("busy", "--json", "--", "echo", "never");
  expect(told.code).toBe(0);
  expect(JSON.parse(told.err)).toMatchObject({ event: "not-acquired", name: "busy", slot: SLOT });
  first.signal("SIGTERM");
  expect((await first.ended).code).toBe(143);
});

describe("the outcome of the run", () => {
  test("is done if CMD ends with 0, forever", async () => {
    const script = "env | grep -c -e ^HOLDFAST_FENCING_TOKEN=[0-9] -e ^HOLDFAST_SLOT=[0-9]";
    expect(await run("done", ...shell(script))).toMatchObject({ code: 0, out: "2\n" });
    expect(await claimed("done")).toMatchObject({ code: "SLOT_CLOSED", outcome: "done" });
  });

  test("is failed with another code, with a note, and the code is passed on", async () => {
    expect((await run("failed", ...shell("exit 7"))).code).toBe(7);
    expect(await claimed("failed")).toMatchObject({
      code: "SLOT_CLOSED",
      outcome: "failed",
      note: "the command's exit code was 7",
    });
    expect(await run("failed", "--", "echo", "never")).toMatchObject({ code: 0, out: "" });
  });

  test("can be replaced by running it again with --retry, for the time in the list", async () => {
    expect((await run("again", ...shell("exit 7"))).code).toBe(7);
    const { out } = await holdfast(["job", "show", "again", "--json"], { endpoints: endpoint() });
    const tick = new Date(JSON.parse(out).lastRuns[0].slot).toISOString();
    const retry = ["--at", tick, "--retry", "--", "echo", "ran"];
    expect(await run("again", ...retry)).toMatchObject({ code: 0, out: "ran\n" });
    const third = await run("again", ...retry);
    expect(third).toMatchObject({ code: 0, out: "" });
    expect(third.err).toMatch(/^holdfast: again: not run: .+ claimed the run for \S+ \(done\)/);
  });

  test("is not mistaken for an earlier time by --retry after the schedule has changed", async () => {
    const once = (cron: string, ...args: string[]) =>
      holdfast(["once", "moved", "--cron", cron, "--tz", "UTC", ...args], {
        endpoints: endpoint(),
      });
    expect((await once("0 0 * * *", ...shell("exit 7"))).code).toBe(7);
    const { out } = await holdfast(["job", "show", "moved", "--json"], { endpoints: endpoint() });
    const at = new Date(JSON.parse(out).lastRuns.at(-1).slot).toISOString();
    const retry = ["--at", at, "--retry", "--", "echo", "ran"];
    expect(await once("0 3 * * *", ...retry)).toMatchObject({
      code: 125,
      out: "",
      err: expect.stringContaining("belongs to another schedule"),
    });
    expect(await once("0 0 * * *", ...retry)).toMatchObject({ code: 0, out: "ran\n" });
  });

  test.each([
    ["killed", ["--", "sh", "-c", "kill -9 $$"], 137],
    ["not found", ["--", "no-such-command"], 127],
    ["not executable", ["--", "/etc/passwd"], 126],
  ])("is abandoned if CMD was %s, and another host may run it", async (job, command, code) => {
    expect((await run(job, ...command)).code).toBe(code);
    expect(await run(job, "--", "echo", "again")).toMatchObject({ code: 0, out: "again\n" });
    expect(await claimed(job)).toMatchObject({ code: "SLOT_CLOSED", outcome: "done" });
  });

  test("is final if abandoned runs are closed", async () => {
    const close = ["--on-abandon", "close"];
    expect((await run("closes", ...close, ...shell("kill -9 $$"))).code).toBe(137);
    expect(await claimed("closes")).toMatchObject({ code: "SLOT_CLOSED", outcome: "abandoned" });
  });

  test("is open if the claim is lost: CMD is killed with 121, and another host may run it", async () => {
    const job = "lost";
    const trap = "trap 'echo cleaned; exit 0' TERM; echo runs; while :; do sleep 0.05; done";
    const first = start(job, "--ttl", "10s", ...shell(trap));
    await first.printed(/(runs)/);
    const [holder] = (await inspect(job)).holders;
    await cluster.nodes[0]?.post("/v1/lease/revoke", { lease: holder?.lease });
    expect(await first.ended).toMatchObject({ code: 121, out: "runs\ncleaned\n" });
    expect(await run(job, "--", "echo", "again")).toMatchObject({ code: 0, out: "again\n" });
  });

  test("is open if holdfast is killed: CMD ends before the claim, and another host may run it", async () => {
    const first = start("killed-itself", "--ttl", "1500ms", ...shell("echo runs; sleep 100"));
    await first.printed(/(runs)/);
    first.signal("SIGKILL");
    await first.ended;
    await until("the claim to end", async () => {
      const { holders } = await inspect("killed-itself");
      return holders.length === 0;
    });
    expect((await run("killed-itself", "--", "echo", "again")).out).toBe("again\n");
  });
});

test("a run that was due too long ago is skipped, with a message", async () => {
  const at = new Date(Date.now() - 3_600_000).toISOString();
  const schedule = ["--cron", "* * * * *", "--at", at];
  const late = (...args: string[]) =>
    holdfast(["once", "late", ...schedule, "--late", ...args], { endpoints: endpoint() });
  const missed = await late("30s", "--", "echo", "never");
  expect(missed).toMatchObject({ code: 0, out: "" });
  expect(missed.err).toContain(
    `holdfast: late: not run: it is too late to start the run for ${at.slice(0, 16)}:00Z`,
  );
  expect((await late("30s", "--strict", "--", "echo", "never")).code).toBe(120);
  expect(await late("2h", "--", "echo", "ran")).toMatchObject({ code: 0, out: "ran\n" });
});

test("a daily job runs on both sides of the start of summer time, within one day of UTC", async () => {
  // cron starts the job at 00:30 in London.
  for (const time of ["2026-03-29T00:30:00Z", "2026-03-29T23:30:00Z"]) {
    const print = shell("echo $HOLDFAST_SCHEDULED_AT");
    const ended = await holdfast(["once", "daily", "--cron", "30 0 * * *", ...print], {
      endpoints: endpoint(),
      environment: {
        NODE_OPTIONS: `--import=data:text/javascript,Date.now=()=>${Date.parse(time)}`,
        TZ: "Europe/London",
      },
    });
    expect(ended).toMatchObject({ code: 0, out: `${time}\n`, err: "" });
  }
});

test.each([[["--every", "1d"]], [["--every=1d", ...SCHEDULE]]])(
  "%j fails without running CMD, and the error names --cron",
  async options => {
    const args = ["once", "every", ...options, "--", "echo", "never"];
    expect(await holdfast(args, { endpoints: endpoint() })).toMatchObject({
      code: 125,
      out: "",
      err: expect.stringContaining("unknown option '--every': use --cron"),
    });
  },
);

test("the runs of a job are listed with their outcome, and who shows the last one", async () => {
  const owner = ["--owner", "cron@web1"];
  expect((await run("listed", ...owner, ...shell("exit 7"))).code).toBe(7);
  const job = (...args: string[]) => holdfast(["job", ...args], { endpoints: endpoint() });
  const { code, out } = await job("show", "listed");
  const tick = new Date(SLOT).toISOString().replace(".000Z", "Z");
  expect(code).toBe(0);
  expect(out).toMatch(/^SCHEDULED +OUTCOME +DURATION +HOST +NOTE$/m);
  expect(out).toMatch(
    new RegExp(
      `${tick.slice(0, 10)} .* failed +\\d+ m?s +cron@web1 +the command's exit code was 7\n$`,
    ),
  );
  const json = await job("show", "listed", "--json");
  expect(JSON.parse(json.out).lastRuns).toMatchObject([{ slot: SLOT, state: "failed" }]);
  const who = await holdfast(["who", "listed"], { endpoints: endpoint() });
  expect(who).toMatchObject({
    code: 1,
    out: expect.stringContaining(`${tick} by cron@web1: failed`),
  });
  expect((await job("show", "nothing")).code).toBe(1);

  expect((await job("list")).out).toMatch(/^listed .* failed/m);
  expect((await job("forget", "listed")).code).toBe(0);
  expect((await job("show", "listed")).code).toBe(1);
});

test("holdfast runs fails, and names the commands that list runs", async () => {
  expect(await holdfast(["runs", "listed"], { endpoints: endpoint() })).toMatchObject({
    code: 2,
    out: "",
    err: expect.stringContaining("unknown command 'runs': use holdfast job list"),
  });
});

test("a forgotten run is not repeated, and is reported", async () => {
  // The outcomes of this many later runs are remembered, so that of this one is forgotten.
  const later = Array.from({ length: STATE_LIMITS.slotsPerJob + 1 }, (_, at) => SLOT + at + 1);
  const client = connect(endpoint(), { timeoutMs: 60_000 });
  const finish = async (slot: number) => {
    const { key } = await client.call("slot.claim", { job: "forgotten", slot, ttlMs: 60_000 });
    await client.call("slot.finish", { key, outcome: "done" });
  };
  await Promise.all(later.map(finish));
  await client.close();
  const over = await run("forgotten", "--", "echo", "never");
  expect(over).toMatchObject({
    code: 0,
    out: "",
    err: expect.stringMatching(/^holdfast: forgotten: not run: it is too late to start the run /),
  });
});

test("an outcome that cannot be recorded keeps CMD's exit code, and is reported", async () => {
  const own = await Cluster.start(1);
  try {
    const script = `kill -9 ${own.nodes[0]?.pid}; exit 6`;
    const args = ["once", "x", ...SCHEDULE, "--timeout", "3s", "--", "sh", "-c", script];
    const { code, err } = await holdfast(args, { endpoints: own.endpoints[0] ?? "" });
    expect(code).toBe(6);
    expect(err).toMatch(/^holdfast: x: recording the outcome of the run failed \(.*abandoned$/m);
  } finally {
    await own.close();
  }
});

test("a cluster that is away when CMD ends has its outcome later, and the run is not repeated", async () => {
  const own = await Cluster.start(1);
  try {
    const [node] = own.nodes;
    const endpoints = own.endpoints[0] ?? "";
    const args = ["once", "x", ...SCHEDULE, "--", "sh", "-c", `kill -9 ${node?.pid}`];
    const first = new Holdfast(args, { endpoints });
    await first.said(/no node is responding .*; still waiting/);
    node?.start();
    expect(await first.ended).toMatchObject({ code: 0, err: expect.not.stringMatching(/failed/) });
    const again = await holdfast([...args.slice(0, -4), "--", "echo", "again"], { endpoints });
    expect(again).toMatchObject({ code: 0, out: "" });
    const runs = await holdfast(["job", "show", "x"], { endpoints });
    expect(runs.out).toMatch(/ done /);
  } finally {
    await own.close();
  }
});

test("without a cluster CMD is not started: 123 unreachable, 122 outcome unknown", async () => {
  const within = (limit: string) => [
    ...["once", "x", ...SCHEDULE, "--timeout", limit],
    ...["--", "echo", "never"],
  ];
  const unreachable = await holdfast(within("800ms"), { endpoints: await unusedEndpoint() });
  expect(unreachable).toMatchObject({ code: 123, out: "" });
  // The node's response for the lease arrives: without one, no run is requested.
  const mute = await MuteNode.before(endpoint(), 1);
  try {
    const unknown = await holdfast(within("3s"), { endpoints: mute.endpoint });
    expect(unknown).toMatchObject({ code: 122, out: "" });
  } finally {
    mute.close();
  }
});

test("its own failures are 125, with a hint", async () => {
  const wrong = [
    ["x", "--", "true"],
    ["x", ...SCHEDULE],
    ["x", "--cron", "", "--", "true"],
    ["x", "--cron", "often", "--", "true"],
    ["x", ...SCHEDULE, "--on-abandon", "weep", "--", "true"],
    ["x", "y", ...SCHEDULE, "--", "true"],
  ];
  const ends = await Promise.all(
    wrong.map(args => holdfast(["once", ...args], { endpoints: endpoint() })),
  );
  for (const [at, { code, out, err }] of ends.entries()) {
    expect({ args: wrong[at], code, out }).toEqual({ args: wrong[at], code: 125, out: "" });
    expect(err.length).toBeGreaterThan(10);
    expect(err).not.toMatch(/^ +at /m);
  }
});
