/** Scheduled runs: claimed, run and settled in one call. */
import { afterEach, expect, test } from "vitest";
import { type Claim, LockLostError } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function schedule() {
  cluster = new Cluster();
  cluster.scripts["slot.claim"] = request => {
    const { job, slot, lease } = request.params;
    request.ok({ name: `${job}/${slot}`, key: `${job}/${slot}/9`, token: 9, lease, revision: 9 });
  };
  cluster.scripts["slot.finish"] = request => request.ok({});
  return cluster.connect().schedule("nightly");
}

/** Requests a run and gives up before the response, which comes then. */
async function claimAndGiveUp(jobs: ReturnType<typeof schedule>): Promise<unknown> {
  const answer = cluster.scripts["slot.claim"];
  let request: Parameters<NonNullable<typeof answer>>[0] | null = null;
  cluster.scripts["slot.claim"] = asked => {
    request = asked;
  };
  const stop = new AbortController();
  const fate = watchFate(jobs.claim(5, { signal: stop.signal }));
  await cluster.settle();
  if (request === null) throw new Error("nobody asked");
  stop.abort("SIGTERM");
  await cluster.settle();
  answer?.(request);
  await cluster.settle();
  return fate.error;
}

const settled = () => cluster.node.of("slot.finish").map(({ params }) => params);

test("a run whose work returns is done", async () => {
  const fate = watchFate(schedule().run(5, claim => claim.token));
  await cluster.settle();
  expect(fate.value).toBe(9);
  expect(settled()).toEqual([{ key: "nightly/5/9", outcome: "done" }]);
  expect(cluster.node.of("lock.release")).toEqual([]);
});

test("a run whose outcome is rejected is released", async () => {
  const jobs = schedule();
  cluster.scripts["slot.finish"] = request => request.fail("PERMISSION_DENIED");
  const fate = watchFate(jobs.run(5, () => {}));
  await cluster.settle();
  expect(fate.error).toMatchObject({ code: "PERMISSION_DENIED" });
  expect(cluster.node.last("lock.release").params).toEqual({ key: "nightly/5/9" });
});

test("a run whose work throws has failed, with the reason", async () => {
  const error = new Error("the disk is full");
  const fate = watchFate(schedule().run(5, () => Promise.reject(error)));
  await cluster.settle();
  expect(fate.error).toBe(error);
  expect(settled()).toEqual([{ key: "nightly/5/9", outcome: "failed", note: "the disk is full" }]);
});

test("a run claimed by another client is not executed", async () => {
  const jobs = schedule();
  cluster.scripts["slot.claim"] = request => request.fail("SLOT_TAKEN");
  const fate = watchFate(jobs.run(5, () => expect.unreachable()));
  await cluster.settle();
  expect(fate).toEqual({ value: null });
});

test("a run that its work has settled is not changed", async () => {
  const fate = watchFate(schedule().run(5, claim => claim.done("42 tables")));
  await cluster.settle();
  expect(fate).toStrictEqual({ value: undefined });
  expect(settled()).toEqual([{ key: "nightly/5/9", outcome: "done", note: "42 tables" }]);
});

test("a run that was interrupted is released, not failed", async () => {
  const stop = new AbortController();
  const { signal } = stop;
  const work = (): Promise<void> =>
    new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const fate = watchFate(schedule().run(5, work, { signal }));
  await cluster.settle();
  stop.abort("SIGTERM");
  await cluster.settle();
  expect(fate.error).toBe("SIGTERM");
  expect(settled()).toEqual([]);
  expect(cluster.node.of("lock.release")).toHaveLength(1);
});

test("a run that was lost while its work threw nothing is reported as lost", async () => {
  let claimed: Claim | null = null;
  let finish = (): void => {};
  const work = (claim: Claim): Promise<void> => {
    claimed = claim;
    return new Promise(resolve => {
      finish = resolve;
    });
  };
  const fate = watchFate(schedule().run(5, work));
  await cluster.settle();
  const { lease } = cluster.node.last("slot.claim").params;
  cluster.node.connection.send({ event: "leaseEnded", lease, reason: "expired" });
  await cluster.settle();
  expect(claimed).not.toBeNull();
  finish();
  await cluster.settle();
  expect(fate.error).toBeInstanceOf(LockLostError);
  expect(settled()).toEqual([]);
});

test("a claim whose caller has gone is returned as unused, since its work never began", async () => {
  expect(await claimAndGiveUp(schedule())).toBe("SIGTERM");
  expect(settled()).toEqual([{ key: "nightly/5/9", outcome: "unused" }]);
  expect(cluster.node.of("lock.release")).toEqual([]);
});

/** A platform that notes its warnings, at this time. */
function warnedAt(time: string) {
  cluster = new Cluster();
  cluster.scripts["slot.claim"] = request => request.fail("SLOT_TAKEN");
  cluster.setClock(Date.parse(time) - cluster.loop.wallMs());
  const warnings: string[] = [];
  cluster.platform.warn = message => warnings.push(message);
  const slots = () =>
    cluster.node.of("slot.claim").map(({ params }) => new Date(Number(params.slot)).toISOString());
  return { client: cluster.connect(), warnings, slots };
}

test("with every, the slot is that of the present tick, by the clocks of the zone", async () => {
  const { client, warnings, slots } = warnedAt("2026-07-01T22:30:00.123Z");
  const work = (): void => expect.unreachable();
  const berlin = { every: "1d", tz: "Europe/Berlin" };
  expect(await cluster.outcome(client.schedule("a", berlin).run(work))).toBeNull();
  expect(await cluster.outcome(client.schedule("a", { every: 3_600_000 }).claim())).toBeNull();
  const earlier = new Date("2026-03-29T12:34:56.789Z");
  await cluster.outcome(client.schedule("a", berlin).run(earlier, work));
  expect(slots()).toEqual([
    "2026-07-01T22:00:00.000Z",
    "2026-07-01T22:00:00.000Z",
    "2026-03-28T23:00:00.000Z",
  ]);
  expect(warnings).toEqual([]);
});

test.each([
  ["1h", "10:59:59.999", "11:00:00.000"],
  ["1h", "10:59:59.000", "11:00:00.000"],
  ["10s", "10:59:59.900", "11:00:00.000"],
  ["1h", "10:59:58.999", "10:00:00.000"],
  ["10s", "10:59:59.899", "10:59:50.000"],
])(
  "with every %s, a call at %s claims the tick of %s, but not before that time",
  async (...row) => {
    const [every, calledAt, tick] = row;
    const { client, slots } = warnedAt(`2026-03-02T${calledAt}Z`);
    let claimedAtMs = 0;
    cluster.scripts["slot.claim"] = request => {
      claimedAtMs = cluster.platform.wallMs();
      request.fail("SLOT_TAKEN");
    };
    watchFate(client.schedule("a", { every }).claim());
    await cluster.advance(2000);
    expect(slots()).toEqual([`2026-03-02T${tick}Z`]);
    expect(claimedAtMs).toBeGreaterThanOrEqual(Date.parse(`2026-03-02T${tick}Z`));
  },
);

test("an explicit time shortly before a tick belongs to the earlier tick", async () => {
  const { client, slots } = warnedAt("2026-03-02T12:00:00Z");
  const time = new Date("2026-03-02T10:59:59.999Z");
  await cluster.outcome(client.schedule("a", { every: "1h" }).claim(time));
  expect(slots()).toEqual(["2026-03-02T10:00:00.000Z"]);
});

test.each([
  ["the current time", "2026-07-01T22:30:01.120Z"],
  ["an earlier time", "2026-06-30T22:30:01.123Z"],
  ["a later time", "2026-07-01T22:30:05.500Z"],
])("%s with a fraction of a second is rejected without every", async (_, time) => {
  const { client, slots } = warnedAt("2026-07-01T22:30:01.120Z");
  for (const slot of [new Date(time), Date.parse(time)]) {
    const fate = watchFate(client.schedule("nightly").run(slot, () => {}));
    await cluster.settle();
    expect(fate.error).toMatchObject({ code: "INVALID_PARAMETER", details: { parameter: "slot" } });
  }
  expect(slots()).toEqual([]);
});

test("the tick of an interval may have a fraction of a second", async () => {
  const { client, slots } = warnedAt("2026-07-01T22:30:01.623Z");
  await cluster.outcome(client.schedule("a", { every: 1500 }).claim());
  expect(slots()).toEqual(["2026-07-01T22:30:01.500Z"]);
});

test("ticks that cannot be are refused", async () => {
  const { client } = warnedAt("2026-07-01T22:30:00Z");
  const refused = expect.objectContaining({ code: "INVALID_PARAMETER" });
  for (const options of [{ every: "soon" }, { every: 10 }, { tz: "UTC" }, { every: "1d", tz: "x" }])
    expect(() => client.schedule("a", options)).toThrow(refused);
  await expect(client.schedule("a").claim()).rejects.toEqual(refused);
});

test("a run fails if its work returns after a rejected failure", async () => {
  const jobs = schedule();
  cluster.scripts["slot.finish"] = request =>
    request.params.note === "too long" ? request.fail("INVALID_PARAMETER") : request.ok({});
  const fate = watchFate(jobs.run(5, claim => claim.fail("too long").catch(() => {})));
  await cluster.settle();
  const message = "the function returned although its fail() had not succeeded";
  expect(fate).toMatchObject({ error: { message } });
  expect(settled().at(-1)).toEqual({ key: "nightly/5/9", outcome: "failed", note: message });
});

test("a run that its work has marked as failed returns the work's result", async () => {
  const fate = watchFate(schedule().run(5, claim => claim.fail("no rows").then(() => 7)));
  await cluster.settle();
  expect(fate).toEqual({ value: 7 });
});
