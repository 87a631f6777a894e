/** Calls that are not awaited keep their order in an outage. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

/** A node that refuses everything while `isOut`, and notes the pushes that it carries out. */
function pushing() {
  cluster = new Cluster();
  const done: unknown[] = [];
  const state = { isOut: false };
  const serve = (request: FakeRequest): void => {
    if (state.isOut) {
      request.fail("NO_QUORUM");
      return;
    }
    done.push(JSON.parse(String(request.params.value)));
    request.ok({ id: done.length });
  };
  cluster.scripts["queue.push"] = serve;
  // Each pause is another one, as with real random numbers.
  let random = 0;
  cluster.platform.below = bound => {
    random += 7;
    return random % Math.ceil(bound);
  };
  const queue = cluster.connect().queue("orders");
  return { state, done, push: (n: number) => watchFate(queue.push(n, { group: "g" })) };
}

test("pushes into one group are carried out in the order of their calls", async () => {
  const { state, done, push } = pushing();
  for (let n = 0; n < 60; n += 1) {
    if (n === 10) state.isOut = true;
    if (n === 50) state.isOut = false;
    push(n);
    await cluster.advance(13);
  }
  await cluster.advance(1000);
  expect(done).toEqual(Array.from({ length: 60 }, (_, n) => n));
});

test("when the node serves again in the middle of a frame, the order is kept as well", async () => {
  const { state, done, push } = pushing();
  state.isOut = true;
  for (let n = 0; n < 20; n += 1) push(n);
  await cluster.settle();
  const serve = cluster.scripts["queue.push"];
  let seen = 0;
  cluster.scripts["queue.push"] = request => {
    state.isOut = ++seen < 5;
    serve?.(request);
  };
  await cluster.advance(2000);
  expect(done).toEqual(Array.from({ length: 20 }, (_, n) => n));
});

test("a call that goes ahead and meets a full node is repeated, and the others follow", async () => {
  const { done, push } = pushing();
  const serve = cluster.scripts["queue.push"];
  const refusals = ["NO_QUORUM", "NO_QUORUM", "OVERLOADED", "OVERLOADED"] as const;
  let seen = 0;
  cluster.scripts["queue.push"] = request => {
    const refusal = refusals[seen++];
    if (refusal === undefined) serve?.(request);
    else request.fail(refusal);
  };
  const pushes = [0, 1].map(push);
  await cluster.advance(2000);
  expect(done).toEqual([0, 1]);
  expect(pushes.map(({ error }) => error)).toEqual([undefined, undefined]);
});

test("a call whose time limit ends while it goes ahead does not hold up the others", async () => {
  cluster = new Cluster();
  cluster.scripts["kv.put"] = request => request.fail("NO_QUORUM");
  const client = cluster.connect({ timeoutMs: 5000 });
  const impatient = watchFate(client.kv.put("a", "1", { timeoutMs: 100 }));
  const patient = watchFate(client.kv.put("a", "2"));
  await cluster.settle();
  cluster.scripts["kv.put"] = request => {
    if (request.params.value !== "1") request.ok({ revision: 2, created: true });
  };
  await cluster.advance(1000);
  expect(impatient.error).toMatchObject({ code: "OUTCOME_UNKNOWN" });
  expect(patient.value).toBeDefined();
});

test("a claim that is sent again after a lost connection waits only for the rest of its time", async () => {
  cluster = new Cluster();
  cluster.scripts["queue.claim"] = () => {};
  const client = cluster.connect();
  watchFate(client.queue("jobs").claim({ waitMs: 8000, timeoutMs: 2000 }));
  await cluster.advance(6000);
  cluster.node.connection.cut();
  await cluster.advance(100);
  const waits = cluster.node.of("queue.claim").map(({ params }) => Number(params.waitMs));
  expect(waits[0]).toBe(8000);
  expect(waits[1]).toBeLessThanOrEqual(2000);
});

test("an operation that is refused alone holds up no others for long", async () => {
  cluster = new Cluster();
  // As while a cluster is upgraded, or grants nothing since it was restored.
  cluster.scripts["slot.claim"] = request => request.fail("UNAVAILABLE");
  cluster.scripts["kv.put"] = request => request.ok({ revision: 2, created: true });
  const client = cluster.connect();
  const claims = [1, 2, 3].map(slot => watchFate(client.schedule("job").claim(slot)));
  await cluster.settle();
  const first = watchFate(client.kv.put("a", "1"));
  await cluster.advance(400);
  expect(first.value).toBeDefined();
  for (let n = 0; n < 20; n += 1) {
    const put = watchFate(client.kv.put("a", String(n)));
    await cluster.advance(100);
    if (n > 5) expect(put.value).toBeDefined();
  }
  await cluster.advance(10_000);
  for (const { error } of claims) expect(error).toMatchObject({ code: "UNAVAILABLE" });
});

test("a write whose answer is late is not overtaken by those that were refused meanwhile", async () => {
  const { state, done, push } = pushing();
  const serve = cluster.scripts["queue.push"];
  const late: FakeRequest[] = [];
  cluster.scripts["queue.push"] = request => void late.push(request);
  push(0);
  push(1);
  await cluster.settle();
  cluster.scripts["queue.push"] = request => serve?.(request);
  state.isOut = true;
  for (let n = 2; n < 100; n += 1) push(n);
  await cluster.advance(300);
  state.isOut = false;
  await cluster.advance(300);
  for (const request of late) request.fail("OUTCOME_UNKNOWN");
  await cluster.advance(300);
  expect(done).toEqual(Array.from({ length: 100 }, (_, n) => n));
});

test("a node without a leader gets one request, and the others when that is served", async () => {
  const { done, push } = pushing();
  const serve = cluster.scripts["queue.push"];
  cluster.scripts["queue.push"] = () => {};
  cluster.node.welcome = { leader: undefined };
  cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
  for (let n = 0; n < 50; n += 1) push(n);
  await cluster.advance(1000);
  expect(cluster.node.of("queue.push")).toHaveLength(1);
  cluster.scripts["queue.push"] = request => serve?.(request);
  serve?.(cluster.node.last("queue.push"));
  await cluster.settle();
  expect(done).toEqual(Array.from({ length: 50 }, (_, n) => n));
});

test("calls on a held sequence do not prolong an outage", async () => {
  cluster = new Cluster();
  // Responses take different times, so that some call of the sequence is always in flight.
  let seed = 1;
  const later = (respond: () => void): void => {
    seed = (seed * 48_271) % 2_147_483_647;
    cluster.platform.after(5 + (seed % 10), respond);
  };
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 2) await cluster.advance(2);
  };
  let isOut = false;
  cluster.scripts["sequence.next"] = request =>
    later(() => request.fail("UNAVAILABLE", { isHeld: true, name: "s" }));
  cluster.scripts["cluster.status"] = request => later(() => request.ok({ state: "ready" }));
  cluster.scripts["kv.put"] = request => {
    const fails = isOut;
    isOut = false;
    later(() => (fails ? request.fail("NO_QUORUM") : request.ok({ key: "a", revision: 2 })));
  };
  const client = cluster.connect({ timeoutMs: 60_000 });
  for (let n = 0; n < 100; n++) watchFate(client.sequence("s").next());
  await pass(3_000);
  isOut = true;
  const put = watchFate(client.kv.put("a", "b"));
  await pass(1_000);
  expect(put.value).toMatchObject({ revision: 2 });
});
