/** The notifiers of several teams, and those that began under the common prefix. */
import { expect, onTestFinished, test } from "vitest";
import { teamPrefix } from "../../../src/cli/notify/home.js";
import { STATE_LIMITS } from "../../../src/state/index.js";
import { MINUTE, Rig } from "./rig.js";

const WIDE = ".holdfast/notify/";
const COMMON = ".holdfast/notify/test/";

/** The users may read the names under their first letter. Access control is still off. */
async function begin(...users: string[]) {
  const rig = new Rig(1);
  const operator = await rig.operator();
  const tokens: Record<string, { token: string }> = {};
  for (const user of ["root", ...users]) {
    await rig.until(operator.call("user.add", { user }));
    if (user !== "root") {
      await rig.until(operator.call("role.add", { role: user }));
      const prefix = `${user[0]}/`;
      await rig.until(operator.call("role.grant", { role: user, prefix, verbs: ["read"] }));
    }
    await rig.until(operator.call("user.grant", { user, role: user }));
    tokens[user] = { token: (await rig.until(operator.call("token.create", { user }))).token };
  }
  const { client: root } = rig.host(tokens.root);
  return {
    rig,
    root,
    tokens,
    enforce: () => rig.until(root.call("auth.configure", { mode: "on" })),
    grant: (role: string, prefix: string) =>
      rig.until(root.call("role.grant", { role, prefix, verbs: ["read", "write"] })),
    revoke: (role: string, prefix: string) => rig.until(root.call("role.revoke", { role, prefix })),
    told: () =>
      rig.events
        .filter(({ code }) => code !== "no-worker")
        .map(({ event, code, name }) => `${event} ${code} ${name}`),
  };
}

/** A notifier without a user writes the same keys as a notifier of release 0.6.0. */
async function withOldGroup(...users: string[]) {
  const world = await begin(...users);
  const { rig, root } = world;
  const old = rig.start();
  await rig.advance(5_000);
  await rig.runOnce(root, "a/report", "failed");
  await rig.advance(2 * MINUTE);
  expect(world.told()).toEqual(["began run-failed a/report"]);
  return { ...world, old };
}

test.each([
  ["its own prefix", (user: string) => teamPrefix(user)],
  ["all notifiers' keys", () => WIDE],
])("two teams with the same command each have a sender, if each may write %s", async (_, of) => {
  const { rig, root, tokens, grant, enforce } = await begin("a", "b");
  await enforce();
  for (const user of ["a", "b"]) await grant(user, of(user));
  for (const user of ["a", "b", "b"]) rig.start({}, tokens[user]);
  await rig.advance(5_000);
  for (const job of ["a/report", "b/report"]) await rig.runOnce(root, job, "failed");
  await rig.advance(3 * MINUTE);
  const sent = rig.received.flatMap(({ from, events }) =>
    events.filter(({ code }) => code === "run-failed").map(({ name }) => [from, name]),
  );
  expect(sent.sort()).toEqual([
    ["notifier1", "a/report"],
    ["notifier2", "b/report"],
  ]);
  expect(await rig.until(root.call("kv.range", { prefix: COMMON }))).toMatchObject({ count: 0 });
});

test("notifiers of different users elect one sender if they name a team", async () => {
  const { rig, root, tokens, grant, enforce, told } = await begin("a1", "a2");
  await enforce();
  for (const user of ["a1", "a2"]) await grant(user, teamPrefix("a"));
  for (const user of ["a1", "a2"]) rig.start({ team: "a" }, tokens[user]);
  await rig.advance(5_000);
  await rig.runOnce(root, "a/report", "failed");
  await rig.advance(3 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report"]);
});

test("a team's prefix covers no other team, and needs no quotes in a shell", () => {
  expect(teamPrefix("a/b").startsWith(teamPrefix("a"))).toBe(false);
  expect(teamPrefix("a%2Fb")).not.toBe(teamPrefix("a/b"));
  expect(teamPrefix("Zoë's $(team)")).toBe(`${WIDE}team/Zo%C3%AB%27s%20%24%28team%29/`);
});

test.each([WIDE, COMMON])(
  "upgraded notifiers that may write %s join the old group, and repeat nothing",
  async prefix => {
    const { rig, root, tokens, grant, enforce, told, old } = await withOldGroup("a1", "a2");
    for (const user of ["a1", "a2"]) await grant(user, prefix);
    const upgraded = ["a1", "a2"].map(user => rig.start({ only: ["a/"] }, tokens[user]));
    await rig.advance(2 * MINUTE);
    expect(rig.sender).toBe(old);
    old.stop.abort();
    await rig.advance(5_000);
    await enforce();
    await rig.runOnce(root, "a/second", "failed");
    await rig.advance(3 * MINUTE);
    expect(upgraded).toContain(rig.sender);
    expect(told()).toEqual(["began run-failed a/report", "began run-failed a/second"]);
  },
);

test.each([0, 3])(
  "an old group moves without a repetition when its permission is narrowed (phase %i)",
  async phase => {
    const { rig, root, tokens, grant, revoke, enforce, told, old } = await withOldGroup("a");
    old.stop.abort();
    await rig.advance(5_000);
    await grant("a", WIDE);
    await enforce();
    const { log } = rig.start({}, tokens.a);
    await rig.advance(2_500);
    rig.start({}, tokens.a);
    await rig.advance(MINUTE + phase * 1_000);
    expect(log.filter(line => line.includes("other teams"))).toEqual([
      expect.stringContaining(`read,write ${teamPrefix("a")} --prefix`),
    ]);
    await grant("a", teamPrefix("a"));
    await revoke("a", WIDE);
    await rig.runOnce(root, "a/second", "failed");
    await rig.advance(3 * MINUTE);
    // The wide permission does not lead a new process back to the old keys.
    await grant("a", WIDE);
    rig.start({}, tokens.a);
    await rig.runOnce(root, "a/third", "failed");
    await rig.advance(3 * MINUTE);
    expect(told()).toEqual(["report", "second", "third"].map(job => `began run-failed a/${job}`));
    expect(rig.notifiers.flatMap(one => one.log).join()).not.toContain("cannot be reported");
    const inherited = `${teamPrefix("a")}test/inherited`;
    expect(await rig.until(root.kv.get(inherited))).toBeNull();
  },
);

test("a team that takes over an old group's progress sends nothing of another team", async () => {
  const { rig, root, tokens, grant, revoke, enforce, old } = await withOldGroup("b");
  await rig.runOnce(root, "b/report", "failed");
  await rig.advance(2 * MINUTE);
  rig.reply = () => ({ failure: { reason: "down", isUncertain: false } });
  await rig.runOnce(root, "a/undelivered", "failed");
  await rig.advance(2 * MINUTE);
  old.stop.abort();
  await rig.advance(5_000);
  rig.reply = () => ({});
  rig.received.length = 0;
  for (const prefix of [WIDE, teamPrefix("b")]) await grant("b", prefix);
  await enforce();
  rig.start({ settleMs: 30_000 }, tokens.b);
  await rig.advance(MINUTE);
  await revoke("b", WIDE);
  await rig.runOnce(root, "b/second", "failed");
  await rig.advance(8 * MINUTE);
  const failed = rig.events.filter(({ code }) => code === "run-failed").map(({ name }) => name);
  expect(failed).toEqual(["b/second"]);
  const keys = await rig.until(root.call("kv.range", { prefix: teamPrefix("b") }));
  expect(JSON.stringify([rig.received, keys])).not.toMatch(/a\/(report|undelivered)/);
});

test("an old group stays together if its permission is revoked by mistake", async () => {
  const { rig, root, tokens, grant, revoke, enforce, told, old } = await withOldGroup("a");
  old.stop.abort();
  await rig.advance(5_000);
  await grant("a", WIDE);
  await enforce();
  rig.start({}, tokens.a);
  await rig.advance(MINUTE);
  await revoke("a", WIDE);
  await rig.advance(20_000);
  await grant("a", WIDE);
  rig.start({}, tokens.a);
  await rig.runOnce(root, "a/second", "failed");
  await rig.advance(3 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report", "began run-failed a/second"]);
});

test("a user who may only read the old group's keys does not join that group", async () => {
  const { rig, root, tokens, grant, enforce, old } = await withOldGroup("b");
  old.stop.abort();
  await rig.advance(5_000);
  await rig.until(root.call("role.grant", { role: "b", prefix: WIDE, verbs: ["read"] }));
  await grant("b", teamPrefix("b"));
  await enforce();
  const notifier = rig.start({}, tokens.b);
  await rig.advance(10_000);
  expect(rig.sender).toBe(notifier);
});

test("an old group reports the loss of its keys once, although it then moves", async () => {
  const { rig, root, tokens, grant, told, old } = await withOldGroup("a");
  old.stop.abort();
  await grant("a", WIDE);
  for (let count = 0; count < 2; count++) rig.start({}, tokens.a);
  await rig.advance(MINUTE);
  for (const name of ["marker", "progress"]) await rig.until(root.kv.delete(COMMON + name));
  await rig.advance(3 * MINUTE);
  expect(told().filter(line => line.includes("cluster-replaced"))).toHaveLength(1);
  const marker = await rig.until(root.kv.get(`${teamPrefix("a")}test/marker`));
  expect(marker).not.toBeNull();
});

test("a group with the permission for only its old keys moves without a repetition", async () => {
  const { rig, root, tokens, grant, revoke, enforce, told, old } = await withOldGroup("a");
  old.stop.abort();
  await rig.advance(5_000);
  await grant("a", COMMON);
  await enforce();
  rig.start({}, tokens.a);
  await rig.advance(20_000);
  await grant("a", teamPrefix("a"));
  await rig.advance(20_000);
  await revoke("a", COMMON);
  await rig.runOnce(root, "a/second", "failed");
  await rig.advance(2 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report", "began run-failed a/second"]);
});

test("a group of release 0.5.0, which has no marker, keeps its progress", async () => {
  const { rig, root, tokens, told, old } = await withOldGroup("a");
  old.stop.abort();
  await rig.advance(5_000);
  await rig.until(root.kv.delete(`${COMMON}marker`));
  rig.start({}, tokens.a);
  await rig.advance(2 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report"]);
});

test("a team's own progress takes precedence over a copy that it has inherited", async () => {
  const { rig, root, tokens, told } = await begin("a");
  const first = rig.start({}, tokens.a);
  await rig.advance(5_000);
  await rig.runOnce(root, "a/report", "failed");
  await rig.advance(MINUTE);
  await rig.until(root.kv.put(`${teamPrefix("a")}test/inherited`, '{"format":1,"value":{}}'));
  first.stop.abort();
  rig.start({}, tokens.a);
  await rig.advance(2 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report"]);
});

test.each([0, 1_300, 2_600])(
  "a group stays together while its token is replaced (%i)",
  async ms => {
    const { rig, root, grant, enforce, told } = await begin("a");
    await grant("a", WIDE);
    await enforce();
    const create = () => rig.until(root.call("token.create", { user: "a" }));
    let current = await create();
    for (let count = 0; count < 2; count++) {
      rig.start({ only: ["a/"] }, { token: async () => current.token });
      await rig.advance(2_100);
    }
    await rig.runOnce(root, "a/report", "failed");
    await rig.advance(MINUTE);
    await rig.until(root.call("token.revoke", { id: current.id }));
    await rig.advance(3 * MINUTE + ms);
    current = await create();
    await rig.advance(2 * MINUTE);
    expect(told().filter(line => line.includes("run-failed"))).toHaveLength(1);
    expect(await rig.until(root.call("kv.range", { prefix: COMMON }))).toMatchObject({ count: 0 });
  },
);

test("a notifier that gets its token after its start works once that is required", async () => {
  const { rig, root, tokens, grant, enforce, told } = await begin("a");
  let token = "not yet";
  rig.start({ only: ["a/"] }, { token: async () => token });
  await rig.advance(20_000);
  await grant("a", teamPrefix("a"));
  token = tokens.a!.token;
  await enforce();
  await rig.advance(MINUTE);
  await rig.runOnce(root, "a/report", "failed");
  await rig.advance(2 * MINUTE);
  expect(told()).toEqual(["began run-failed a/report"]);
});

test("a notifier of an old group starts in a cluster that stores no more responses", async () => {
  const { maxStateBytes } = STATE_LIMITS;
  Object.assign(STATE_LIMITS, { maxStateBytes: 2 * 1024 * 1024 });
  onTestFinished(() => void Object.assign(STATE_LIMITS, { maxStateBytes }));
  const { rig, root, tokens, told } = await begin("a");
  const old = rig.start();
  await rig.advance(10_000);
  old.stop.abort();
  await rig.advance(5_000);
  let keys = 0;
  const failureOf = (client: typeof root, bytes: number) =>
    rig.until(client.kv.put(`k/${keys++}`, "x".repeat(bytes)).then(() => "", String));
  for (const bytes of [50_000, 1_000, 10]) while ((await failureOf(root, bytes)) === "");
  // Each rejected write of a new client takes a row of the table.
  for (let count = 0; count < 80; count++)
    await failureOf(rig.host({ timeoutMs: 200 }).client, 100);
  rig.start({}, tokens.a);
  await rig.advance(MINUTE);
  expect(told().join()).toContain("began state-full");
});
