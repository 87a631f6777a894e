/** Regular pushes of a key hide neither its wait nor its failures. */
import { describe, expect, test } from "vitest";
import { MINUTE, Situation } from "../../diagnosis/situation.js";
import { writeFormat } from "../../older-format.js";

const name = "sync";

function begin(dedupeMode: "replace" | "latest" | "untilFinished", hasTenants = false) {
  const t = new Situation();
  const lease = t.alive("worker");
  t.do("queue.configure", { name, maxAttempts: 3, priorityLabel: "level" });
  if (hasTenants) t.do("queue.configuretenants", { name, label: "tenant" });
  const push = (more = {}) =>
    t.do("queue.push", {
      name,
      value: "",
      dedupeKey: "k",
      dedupeMode,
      labels: { tenant: "acme" },
      ...more,
    });
  const claim = () => ({ name, token: t.do("queue.claim", { name, lease }).items[0]?.token ?? 0 });
  const everyMinute = (minutes: number, step: () => unknown) => {
    for (let minute = 0; minute < minutes; minute++) {
      step();
      t.pass(MINUTE);
    }
  };
  const declare = () => t.do("diagnosis.expect", { kind: "queue", name, waitMs: 5 * MINUTE });
  const warnings = () => t.findings().filter(one => one.name === name && one.severity !== "notice");
  return { t, push, claim, everyMinute, declare, warnings };
}

describe.each([
  ["replace", false],
  ["replace", true],
  ["latest", false],
  ["latest", true],
] as const)("the mode %s (tenants: %s)", (mode, hasTenants) => {
  test("a missing worker is reported, and a claim ends the wait", () => {
    const { t, push, claim, everyMinute, declare, warnings } = begin(mode, hasTenants);
    everyMinute(3, () => push({ delayMs: 5_000 }));
    expect(warnings()).toMatchObject([{ code: "no-worker" }]);
    declare();
    everyMinute(4, () => push({ delayMs: 5_000 }));
    expect(warnings()).toMatchObject([{ code: "no-worker" }]);
    t.do("queue.nack", { ...claim(), outcome: "return" });
    expect(t.do("queue.inspect", { name }).waitingMs).toBeLessThan(MINUTE);
  });

  test("an item that is never due is quiet", () => {
    const { push, everyMinute, declare, warnings } = begin(mode, hasTenants);
    declare();
    everyMinute(10, () => push({ delayMs: 2 * MINUTE }));
    expect(warnings()).toEqual([]);
  });

  test("the delays of retries add up", () => {
    const { t, push, claim, everyMinute, declare, warnings } = begin(mode, hasTenants);
    declare();
    everyMinute(7, () => {
      push();
      t.do("queue.nack", { ...claim(), outcome: "return", delayMs: MINUTE - 1_000 });
    });
    t.do("queue.nack", { ...claim(), outcome: "return", delayMs: MINUTE });
    expect(warnings()).toMatchObject([{ code: "backlog-old" }]);
  });

  test("failures add up until a success", () => {
    const { t, push, claim, everyMinute, warnings } = begin(mode, hasTenants);
    const failAndPush = () => {
      t.do("queue.nack", { ...claim(), error: "HTTP 401" });
      push();
    };
    push();
    everyMinute(2, failAndPush);
    expect(warnings()).toEqual([]);
    everyMinute(1, failAndPush);
    const cause = expect.stringMatching(/1 dedupe key keep failing.*HTTP 401/);
    // Only the mode `latest` passes on its attempts, and lets the item die.
    const code = mode === "latest" ? "dead-items" : "backlog-old";
    expect(warnings()).toMatchObject([{ code, cause }]);
    t.do("queue.ack", claim());
    push();
    everyMinute(2, failAndPush);
    expect(warnings()).toEqual([]);
  });
});

test("failures add up if a key is pushed during every run", () => {
  const { t, push, claim, everyMinute, warnings } = begin("latest");
  push();
  everyMinute(4, () => {
    const claimed = claim();
    push();
    t.do("queue.nack", { ...claimed, error: "HTTP 401\n--- stack ---\nat sync" });
  });
  expect(warnings()).toMatchObject([{ cause: expect.stringMatching(/keep failing.*HTTP 401"/) }]);
});

test("a key that is marked as dead is reported through a push, for a day", () => {
  const { t, push, claim, warnings } = begin("latest");
  const die = () => t.do("queue.nack", { ...claim(), outcome: "dead", error: "HTTP 422" });
  push();
  die();
  push();
  expect(warnings()).toMatchObject([{ code: "dead-items" }]);
  die();
  expect(warnings()).toMatchObject([{ code: "dead-items", affectedCount: 1 }]);
  t.do("queue.requeue", { name });
  push({ dedupeMode: "replace" });
  expect(warnings()).toEqual([]);

  t.do("queue.cancel", { name, dedupeKey: "k" });
  push();
  const claimed = claim();
  push({ delayMs: 2_000 * MINUTE });
  const { items } = t.do("queue.items", { name });
  expect(items.map(({ superseded }) => superseded)).toEqual([true, undefined]);
  t.do("queue.nack", { ...claimed, outcome: "dead" });
  expect(warnings()).toMatchObject([{ code: "backlog-old" }]);
  t.pass(1_441 * MINUTE);
  expect(warnings()).toEqual([]);
});

test.each(["claimed", "dead"])("a failing item that is superseded while %s is only dead", when => {
  writeFormat(12);
  const { t, push, claim, warnings } = begin("replace");
  for (let n = 0; n < 3; n++) {
    push();
    t.do("queue.nack", claim());
  }
  expect(push()).toEqual({ id: warnings()[0]?.itemId });
  const claimed = claim();
  if (when === "claimed") push();
  t.do("queue.nack", { ...claimed, outcome: "dead" });
  if (when === "dead") push();
  expect(warnings()).toMatchObject([{ code: "dead-items" }]);
});

test("a cancelled run is listed as superseded", () => {
  const { t, push, claim } = begin("latest");
  push();
  claim();
  t.do("queue.cancel", { name, dedupeKey: "k" });
  expect(t.do("queue.items", { name }).items).toMatchObject([{ superseded: true }]);
});

test("a queue has one finding about its late and its failing keys", () => {
  const { t, push, claim, declare, warnings } = begin("latest");
  declare();
  push();
  const claimed = claim();
  push();
  t.do("queue.nack", { ...claimed, outcome: "dead" });
  t.do("queue.nack", { ...claim(), delayMs: 10 * MINUTE });
  t.pass(6 * MINUTE);
  expect(warnings()).toMatchObject([{ code: "backlog-old" }]);
});

test("a late item does not hide a key that has died", () => {
  const { t, push, claim, declare, warnings } = begin("latest");
  declare();
  push();
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  push();
  t.do("queue.nack", { ...claim(), delayMs: 10 * MINUTE });
  t.pass(6 * MINUTE);
  expect(warnings()).toMatchObject([{ code: "backlog-old" }, { code: "dead-items" }]);
});

describe.each([
  ["dead-items", false, "g"],
  ["dead-items", true, ""],
  ["dead-item-blocks", true, "g"],
])("%s (blockOnDead: %s, group: '%s')", (code, blockOnDead, group) => {
  function failing() {
    const { t, claim, warnings, ...rest } = begin("latest");
    const push = (more = {}) => rest.push({ ...(group === "" ? {} : { group }), ...more });
    const fail = (outcome: "retry" | "dead") => t.do("queue.nack", { ...claim(), outcome });
    t.do("queue.configure", { name, blockOnDead });
    push();
    fail("dead");
    return { t, push, claim, fail, warnings };
  }

  test.each(["success", "cancellation"])("a failing key is one problem until its %s", end => {
    const { t, push, claim, fail, warnings } = failing();
    const steps = [
      push,
      () => fail("retry"),
      () => fail("dead"),
      push,
      () => {
        const claimed = claim();
        push();
        t.do("queue.nack", { ...claimed, outcome: "dead" });
      },
      () => t.do("queue.configure", { name, paused: true }),
      () => t.do("queue.configure", { name, paused: false }),
    ];
    for (const step of steps) {
      step();
      expect(warnings()).toMatchObject([{ code, affectedCount: 1 }]);
    }

    if (end === "success") t.do("queue.ack", claim());
    else t.do("queue.cancel", { name, dedupeKey: "k" });
    expect(warnings()).toEqual([]);
  });

  test("a failing key and a dead item share one warning, even if that item is old", () => {
    const { t, push, fail, warnings } = failing();
    t.pass(1_441 * MINUTE);
    const other = { dedupeKey: "other", ...(group === "" ? {} : { group: "h" }) };
    push(other);
    fail("dead");
    push(other);
    const text = expect.stringMatching(/failed.*1 dedupe key keep failing/);
    const affectedCount = code === "dead-items" ? 1 : 2;
    expect(warnings()).toMatchObject([{ code, cause: text, details: text, affectedCount }]);
  });
});

test("keys that fail twice before each success are quiet for a week", () => {
  const { t, push, claim, warnings } = begin("latest");
  t.do("queue.configure", { name, blockOnDead: true });
  for (let day = 0; day < 7; day++) {
    for (const key of [{}, { dedupeKey: "grouped", group: "g" }]) {
      push(key);
      t.do("queue.nack", claim());
      push(key);
      t.pass(MINUTE);
      const claimed = claim();
      push(key);
      t.do("queue.nack", claimed);
      expect(warnings()).toEqual([]);
      t.pass(MINUTE);
      t.do("queue.ack", claim());
    }
    t.pass(1_440 * MINUTE);
  }
  expect([t.pastWarnings(), t.do("queue.items", { name }).items]).toEqual([[], []]);
});

test("the success of a revived low item is an advance of the low backlog", () => {
  const { t, push, claim, declare, warnings } = begin("latest");
  const low = { labels: { level: "low" }, group: "g" };
  t.do("queue.configure", { name, blockOnDead: true });
  declare();
  push(low);
  push({ ...low, dedupeKey: "next" });
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  t.pass(6 * MINUTE);
  push(low);
  t.do("queue.ack", claim());
  expect(warnings()).toEqual([]);
});

test("a long postponement ends the key's wait", () => {
  const { t, push } = begin("replace");
  push();
  t.pass(6 * MINUTE);
  push({ delayMs: 7 * MINUTE });
  t.pass(7 * MINUTE + 5_000);
  expect(t.do("queue.inspect", { name }).waitingMs).toBeLessThan(MINUTE);
});

test("the findings know why a successor or a returned item is waiting", () => {
  const { t, push, claim, declare, warnings } = begin("latest");
  declare();
  push();
  t.do("queue.nack", { ...claim(), delayMs: 0 });
  const claimed = claim();
  push();
  t.pass(6 * MINUTE);
  expect(warnings()).toMatchObject([{ advice: expect.stringContaining("running items of their") }]);
  t.do("queue.nack", { ...claimed, outcome: "return", delayMs: 10 * MINUTE });
  push();
  t.pass(6 * MINUTE);
  expect(warnings()).toMatchObject([{ cause: expect.stringContaining("1 returned item") }]);
});

test("a failing low key does not count as an advance of the low backlog", () => {
  const { t, push, claim, everyMinute, declare, warnings } = begin("latest");
  const low = { labels: { level: "low" } };
  declare();
  push(low);
  push({ ...low, dedupeKey: "starved" });
  everyMinute(6, () => {
    const claimed = claim();
    push(low);
    t.do("queue.nack", { ...claimed, outcome: "return" });
  });
  claim();
  expect(warnings()).toMatchObject([{ code: "backlog-old" }]);
});

test.each([
  ["replace", "claimed", 12],
  ["replace", "dead", 12],
  ["untilFinished", "dead", 12],
  ["untilFinished", "dead", 13],
] as const)(
  "an item that loses its key to %s while %s in format %i is marked",
  (mode, when, format) => {
    writeFormat(format);
    const { t, push, claim, warnings } = begin(mode);
    const first = push();
    const claimed = claim();
    if (when === "claimed") push();
    t.do("queue.nack", { ...claimed, outcome: "dead", error: "no use" });
    if (when === "dead") push();
    t.do("queue.nack", { ...claim(), outcome: "dead", error: "no use" });

    const [finding] = warnings();
    expect([finding?.advice, finding?.action]).toEqual([
      expect.stringContaining("the 1 item that the listing marks as superseded"),
      undefined,
    ]);
    const { items } = t.do("queue.items", { name });
    expect(items.map(({ superseded }) => superseded)).toEqual([true, undefined]);
    t.do("queue.purge", { name, ids: ["id" in first ? first.id : 0] });
    expect(warnings()).toMatchObject([{ code: "dead-items", action: "requeue" }]);
  },
);

test("a requeue reports the item that it skips, and the listing marks that item", () => {
  const { t, push, claim } = begin("untilFinished");
  push();
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  push();
  expect(t.do("queue.requeue", { name })).toEqual({ requeued: 0, skipped: 1, more: false });
  expect(t.do("queue.items", { name }).items.map(one => one.superseded)).toEqual([true, undefined]);
});

test("the listing does not mark a dead item without a mode whose key was pushed again", () => {
  const { t, claim } = begin("untilFinished");
  const push = () => t.do("queue.push", { name, value: "", dedupeKey: "k", dedupeMs: 0 });
  push();
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  push();
  expect(t.do("queue.items", { name }).items.map(one => "superseded" in one)).toEqual([
    false,
    false,
  ]);
});

test("a blocking item's finding offers no requeue while another group's item holds its key", () => {
  const { t, push, claim, warnings } = begin("untilFinished");
  push({ group: "g" });
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  expect(warnings()).toMatchObject([{ code: "dead-item-blocks", action: "requeue" }]);
  push({ delayMs: 60 * MINUTE });
  expect(warnings().map(({ action, advice }) => [action, advice])).toEqual([
    [undefined, expect.stringContaining("a requeue skips this item")],
  ]);
});

test("a blocking item that shares its key with the group's next item is not superseded", () => {
  const { t, push, claim, warnings } = begin("untilFinished");
  push({ group: "g" });
  t.do("queue.nack", { ...claim(), outcome: "dead" });
  push({ group: "g" });
  expect(warnings()).toMatchObject([{ code: "dead-item-blocks", action: "requeue" }]);
  const listed = t.do("queue.items", { name }).items;
  expect(listed.map(one => [one.dedupeKey !== undefined, one.superseded])).toEqual(
    Array(2).fill([true, undefined]),
  );
});

test("a limited tenant's finding names the group that holds an urgent item back", () => {
  const { t, push, claim, warnings } = begin("untilFinished", true);
  t.do("queue.configuretenants", { name, label: "tenant", maxClaimed: 1 });
  t.do("diagnosis.expect", { kind: "queue", name, waitMs: MINUTE });
  const of = (dedupeKey: string, level: string) => ({ dedupeKey, labels: { tenant: "a", level } });
  for (let n = 0; n < 20; n++) push({ ...of(`${n}`, "low"), group: `${n}` });
  push({ ...of("urgent", "high"), group: "19" });
  for (let n = 0; n < 5; n++) {
    const claimed = claim();
    t.pass(20_000);
    t.do("queue.ack", claimed);
  }
  claim();
  expect(warnings()).toMatchObject([
    {
      code: "tenant-limited",
      cause: expect.stringMatching(
        /1 high item is waiting.*behind earlier items of the same group/,
      ),
      advice: expect.stringContaining("never overtakes within its group"),
    },
  ]);
});
