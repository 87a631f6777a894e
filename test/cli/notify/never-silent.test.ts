/** Whatever goes wrong causes a message or a missed heartbeat. */
import type { Item } from "holdfast-client";
import { expect, test } from "vitest";
import { Channel } from "../../../src/cli/notify/channel.js";
import { FORMATS } from "../../../src/cli/notify/formats.js";
import { HostProblems } from "../../../src/cli/notify/host-problems.js";
import { MINUTE, Rig } from "./rig.js";

const failuresOf = (rig: Rig) => rig.events.filter(({ code }) => code === "run-failed");

async function begin(notifiers = 1) {
  const rig = new Rig(1);
  const operator = await rig.operator();
  for (let count = 0; count < notifiers; count++) rig.start();
  await rig.advance(1_000);
  return { rig, operator };
}

test.each([
  ["note of first", "likely", "run-failed", MINUTE / 2],
  ["first", "likely", "message-rejected", MINUTE / 2],
  ["note of first", "possible", "run-failed", 7 * MINUTE],
] as const)(
  "a message that is rejected for %j (%s) blocks no other",
  async (word, rejection, code, withinMs) => {
    const { rig, operator } = await begin();
    rig.reply = (_, body) => (body.includes(word) ? { failure: { reason: "no", rejection } } : {});
    for (const end of ["failed", "done"] as const) await rig.runOnce(operator, "first", end);
    await rig.until(operator.call("job.pause", { job: "first" }));
    await rig.advance(withinMs, () => rig.received.length > 0);
    expect(rig.events[0]?.code).toBe(code);
    expect(rig.attemptsMs.length > 3).toBe(rejection === "possible");
    await rig.runOnce(operator, "second", "failed");
    await rig.advance(90_000);
    expect(rig.received.at(-1)?.text).toContain("the note of second");
  },
);

test("the heartbeat stops while the receiver or the cluster fails, and no message is lost", async () => {
  const { rig, operator } = await begin(2);
  const beatsInTwoMinutes = async (): Promise<number> => {
    await rig.advance(15_000);
    rig.heartbeatsMs.length = 0;
    await rig.advance(2 * MINUTE);
    return rig.heartbeatsMs.length;
  };
  expect(await beatsInTwoMinutes()).toBe(2);
  rig.reply = () => ({ failure: { reason: "status 403", rejection: "likely" } });
  await rig.runOnce(operator, "report", "failed");
  expect(await beatsInTwoMinutes()).toBe(0);
  rig.reply = () => ({});
  expect(await beatsInTwoMinutes()).toBeGreaterThan(0);
  expect(rig.received[0]?.text).toContain("the note of report");
  rig.nodes[0]?.kill();
  expect(await beatsInTwoMinutes()).toBe(0);
  const { clusterId, title } = rig.received.at(-1) ?? {};
  expect(title).toBe(`Cluster \`${clusterId} at n1:2379\``);
});

test("failed repetitions are reported with their errors, but further scheduled failures are not", async () => {
  const { rig, operator } = await begin();
  let error = "connection refused";
  void operator
    .schedule("backup", { cron: "* * * * *" })
    .work(() => Promise.reject(new Error(error)), { onError() {} });
  await rig.advance(3 * MINUTE);
  const slot = rig.events[0]?.slot ?? 0;
  for (let count = 1; count <= 4; count++) {
    error = `error ${count}`;
    await rig.until(operator.call("job.request", { job: "backup", slot }));
    await rig.advance(70_000);
  }
  expect(failuresOf(rig).map(({ cause }) => cause)).toEqual(
    ["connection refused", ...[1, 2, 3].map(count => `repetition.*error ${count}`)].map(text =>
      expect.stringMatching(text),
    ),
  );
});

test("a token that is in use is reported before and after its expiry, whatever the prefix", async () => {
  const { rig, operator } = await begin(0);
  rig.start({ only: ["app/"] }, await rig.enableAccessControl(operator, 8 * MINUTE));
  await rig.advance(5 * MINUTE);
  expect(rig.events).toEqual([]);
  await rig.advance(5 * MINUTE);
  expect(rig.events).toMatchObject([
    { severity: "warning", cause: expect.stringMatching(/^Token \d+ of the user root is in use/) },
    { severity: "critical", code: "token-expires" },
    { code: "unreachable", cause: expect.stringContaining("expired") },
  ]);
});

test("every node reports a token in use, but no unused token and no rotated token", async () => {
  const rig = new Rig(3);
  const { client } = rig.host(await rig.enableAccessControl(await rig.operator(), 60 * MINUTE));
  const create = () => rig.until(client.call("token.create", { ttlMs: 2 * MINUTE }));
  const observers = Array.from({ length: 6 }, () => rig.host({ user: "root", password: "secret" }));
  const codes = async (): Promise<string[]> => {
    await rig.advance(2_000);
    const lists = observers.map(host => host.client.call("diagnosis.list", {}));
    return (await rig.until(Promise.all(lists))).flatMap(list =>
      list.findings.map(one => one.code),
    );
  };
  const { token } = await create();
  await rig.advance(95_000);
  expect(await codes()).toEqual([]);
  await rig.until(rig.host({ token }).client.kv.get("a"));
  expect(await codes()).toEqual(observers.map(() => "token-expires"));
  await create();
  expect(await codes()).toEqual([]);
});

test("a standby repeats an outage daily", async () => {
  const rig = new Rig(1);
  rig.nodes[0]?.kill();
  rig.start({ unreachableMs: 1_000, remindMs: MINUTE });
  await rig.advance(3 * MINUTE);
  rig.loop.stall(24 * 60 * MINUTE);
  await rig.advance(MINUTE);
  expect(rig.events.map(({ event }) => event)).toEqual(["began", "reminder"]);
});

test("a host's problem is retried, updated, repeated and ended without a cluster", async () => {
  const rig = new Rig(0);
  const texts: string[] = [];
  const receiver = async (text: string) => (texts.push(text) === 1 ? { reason: "down" } : null);
  const problems = new HostProblems({
    channel: new Channel(receiver, FORMATS.ntfy, { address: "n1" }),
    clock: rig.loop,
    announce() {},
    owner: "web1",
    remindMs: 3.5 * MINUTE,
  });
  for (const cause of ["line 1", "line 2", "line 2", null]) {
    problems.set("crontab-not-loaded", cause === null ? null : { cause });
    for (let step = 0; step < 24; step++) await rig.advance(5_000);
  }
  expect(texts.map(text => text.split("\n")[1])).toEqual([
    ...Array(2).fill("Problem with host web1: line 1"),
    ...Array(2).fill("Continuing problem with host web1: line 2"),
    expect.stringMatching(/^Resolved: host web1 /),
  ]);
});

test("only its user and administrators learn which token expires", async () => {
  const { rig, operator } = await begin(0);
  const password = "a password";
  await rig.until(operator.call("role.add", { role: "app" }));
  await rig.until(operator.call("role.grant", { role: "app", prefix: "a", verbs: ["read"] }));
  for (const user of ["payroll", "guest"]) {
    await rig.until(operator.call("user.add", { user, password }));
    await rig.until(operator.call("user.grant", { user, role: "app" }));
  }
  const { client: root } = rig.host(await rig.enableAccessControl(operator, 60 * MINUTE));
  const created = root.call("token.create", { user: "payroll", ttlMs: 2 * MINUTE });
  const { token } = await rig.until(created);
  await rig.advance(95_000);
  const { client: owner } = rig.host({ token });
  const { client: guest } = rig.host({ user: "guest", password });
  const textOf = async (call: Promise<object>) => JSON.stringify(await rig.until(call));
  for (const client of [owner, root])
    expect(await textOf(client.call("diagnosis.list", {}))).toContain("of the user payroll");
  const seen = [
    await textOf(guest.call("diagnosis.list", {})),
    await textOf(guest.call("diagnosis.explain", { name: "a" })),
  ];
  await rig.advance(MINUTE);
  seen.push(await textOf(guest.call("diagnosis.history", {})));
  for (const text of seen) {
    expect(text).toContain("token-expires");
    expect(text).not.toMatch(/payroll|Token \d/);
  }
});

test.each([1, 3])("%i notifiers report lost data once, and a restart not at all", async count => {
  const { rig } = await begin(count);
  for (const losesData of [false, true]) {
    expect(rig.events).toEqual([]);
    rig.nodes[0]?.kill();
    if (losesData) rig.nodes[0]?.loseData();
    rig.nodes[0]?.start();
    await rig.advance(losesData ? 7 * MINUTE : MINUTE);
  }
  expect(rig.events).toMatchObject([{ code: "cluster-replaced", event: "began" }]);
  expect(rig.received[0]?.text).toMatch(/^Critical problem: .*\nIf this was not planned/);
});

test.each([
  ["queue-full", { maxItems: 1 }, { delayMs: 60 * MINUTE }],
  ["queue-paused", { paused: true }, {}],
])("%s is reported only if it lasts", async (code, settings, options) => {
  const { rig, operator } = await begin();
  await rig.until(operator.call("queue.configure", { name: "q", ...settings }));
  await rig.until(operator.queue("q").push(1, options));
  await rig.advance(4 * MINUTE);
  expect(rig.events).toEqual([]);
  await rig.advance(2 * MINUTE);
  expect(rig.events).toMatchObject([{ code, severity: "warning" }]);
});

test.each([
  ["worker-stuck", 60, false],
  ["backlog-old", 2, true],
])("a hanging handler causes %s after %i minutes", async (code, minutes, isDeclared) => {
  const { rig, operator } = await begin();
  const expectation = { kind: "queue", name: "q", waitMs: minutes * MINUTE } as const;
  if (isDeclared) await rig.until(operator.call("diagnosis.expect", expectation));
  const queue = operator.queue("q");
  for (const value of [1, 2, 3]) await rig.until(queue.push(value, { group: "g" }));
  void queue.work(() => new Promise(() => {}));
  await rig.advance((minutes - 1) * MINUTE);
  expect(rig.events).toEqual([]);
  await rig.advance(2 * MINUTE);
  expect(rig.events).toMatchObject([{ code }]);
});

test("a partition set causes one message when its last worker has stopped", async () => {
  const { rig, operator } = await begin();
  const set = operator.partitions("feeds", { count: 16 });
  const stops = [new AbortController(), new AbortController()];
  for (const { signal } of stops) void set.work(() => {}, { signal });
  for (const stop of stops) {
    await rig.advance(2 * MINUTE);
    expect(rig.events).toEqual([]);
    stop.abort();
  }
  await rig.advance(2 * MINUTE);
  expect(rig.events).toMatchObject([{ code: "no-owner", kind: "partitions", name: "feeds" }]);
});

test.for<[string, (item: Item<unknown>) => Promise<void>]>([
  ["keeps failing", () => Promise.reject(new Error("no database"))],
  ["is always returned", item => item.nack({ outcome: "return", delayMs: 20_000 })],
])("an item that %s is reported after the declared wait", async ([, handle]) => {
  const { rig, operator } = await begin();
  const queue = operator.queue("q");
  await rig.until(queue.expect({ waitMs: 2 * MINUTE }));
  await rig.until(queue.configure({ maxAttempts: 100 }));
  await rig.until(queue.push(1, { group: "g" }));
  void queue.work(handle, { onError() {} });
  await rig.advance(100_000);
  expect(rig.events).toEqual([]);
  await rig.advance(MINUTE);
  expect(rig.events).toMatchObject([
    { code: "backlog-old", cause: expect.stringContaining("retries") },
  ]);
});

test("a notifier that loses its permission reports that, and closes no problem", async () => {
  const { rig, operator } = await begin(0);
  const [role, user, password] = ["notifier", "notifier", "a password"];
  await rig.until(operator.call("role.add", { role }));
  const own = {
    role,
    prefix: ".holdfast/notify/team/notifier/",
    verbs: ["read", "write"],
  } as const;
  await rig.until(operator.call("role.grant", own));
  const grantAll = { role, prefix: "", verbs: ["read"] } as const;
  await rig.until(operator.call("role.grant", grantAll));
  await rig.until(operator.call("user.add", { user, password }));
  await rig.until(operator.call("user.grant", { user, role }));
  const { client: root } = rig.host(await rig.enableAccessControl(operator, 600 * MINUTE));
  rig.start({ settleMs: 30_000 }, { user, password });
  await rig.advance(5_000);
  await rig.runOnce(root, "report", "failed");
  await rig.advance(15_000);
  await rig.until(root.call("role.revoke", { role, prefix: "" }));
  await rig.advance(5_000);
  rig.heartbeatsMs.length = 0;
  await rig.advance(2 * MINUTE);
  expect(rig.heartbeatsMs).toEqual([]);
  expect(rig.events).toMatchObject([
    { code: "run-failed", event: "began" },
    { code: "unreachable", cause: expect.stringContaining("has lost the read permission") },
  ]);
  await rig.until(root.call("role.grant", grantAll));
  await rig.advance(2 * MINUTE);
  const ended = rig.events.filter(({ event }) => event === "ended");
  expect(ended).toMatchObject([{ code: "unreachable" }]);
  expect(rig.heartbeatsMs).not.toEqual([]);
});

test("a host whose own messages fail sends no heartbeat", async () => {
  const { rig } = await begin(0);
  const hostProblems = { isFailing: true };
  rig.start({ hostProblems });
  await rig.advance(MINUTE);
  expect(rig.heartbeatsMs).toEqual([]);
  hostProblems.isFailing = false;
  await rig.advance(10_000);
  expect(rig.heartbeatsMs).toHaveLength(1);
});
