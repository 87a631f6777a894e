import { expect, test } from "vitest";
import { looksUrgent } from "../../src/api/websocket/messages.js";
import { encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { greeted } from "./session-under-test.js";

test("a probe is answered without a call", async () => {
  const { session, coordinator, settle } = await greeted();
  Object.assign(coordinator.serving, { isServing: false, paceMs: 700 });
  session.receive([{ probe: 7 }]);
  expect(await settle()).toEqual([{ id: 7, ok: { serving: false, paceMs: 700 } }]);
  expect(coordinator.calls).toEqual([]);
});

test.each([{ probe: 0 }, { probe: "1" }, { probe: 1, op: "kv.get" }])(
  "%j is invalid",
  async one => {
    const { session, state } = await greeted();
    session.receive([one]);
    expect(state.closed).toEqual([1008, "INVALID_FRAME"]);
  },
);

test.each([
  ["probe", { probe: 2 ** 53 - 1 }],
  ["hello", { hello: { v: 1, client: "c0ffee" } }],
])(
  "a %s skips the queue in both encodings, but a request that contains the word does not",
  (key, urgent) => {
    const frames = [urgent, { id: 1, op: "kv.get", params: { key } }].flatMap(message => [
      Buffer.from(JSON.stringify([message])),
      Buffer.from(encodeMsgpack([message])),
    ]);
    expect(frames.map(looksUrgent)).toEqual([true, true, false, false]);
  },
);

test.each([
  { probes: false, serving: [false, false], closed: [1013, "UNAVAILABLE"] },
  { probes: false, serving: [false, true, false], closed: null },
  { probes: true, serving: [false, false], closed: null },
])("only a watcher that cannot notice a lasting outage is disconnected: %j", async given => {
  const { session, coordinator, settle, timers, state } = await greeted();
  session.receive([{ id: 1, op: "watch.start", params: { key: "a" } }]);
  await settle();
  if (given.probes) session.receive([{ probe: 2 }]);
  for (const isServing of given.serving) {
    coordinator.serving.isServing = isServing;
    for (const check of timers.splice(0)) check();
  }
  expect(state.closed).toEqual(given.closed);
});
