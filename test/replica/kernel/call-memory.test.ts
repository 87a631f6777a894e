/** The replica counts a call for as long as it keeps the call, and no longer. */
import { OPERATION_NAMES, type OperationName } from "holdfast-protocol";
import { expect, test } from "vitest";
import { FieldCodec } from "../../../src/api/calls/byte-strings.js";
import type { CallContext } from "../../../src/replica/coordinator/index.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { EXAMPLES } from "../../api/operation-examples.js";
import { Cluster } from "../cluster.js";
import { CountedMemory } from "../counted-memory.js";

type Request = readonly [OperationName, object, CallContext?];

/** Long enough for a barrier, a command and a cancellation to time out one after the other. */
const DRAIN_MS = 16_000;
const ROOT = { user: "root", password: "a long password" };

function cluster() {
  const s = new Cluster(3);
  const client = s.client();
  s.loop.runUntil(() => s.code(client.call("user.add", ROOT)) === "ok", 5_000);
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 600_000 }));
  const acquire = (name: string) =>
    s.result(client.call("lock.acquire", { name, lease })) as { key: string };
  const [held, broken] = [acquire("held"), acquire("broken")];
  s.result(client.call("kv.put", { key: `held/${lease}`, value: "", lease }));
  const items = Array.from({ length: 200 }, () => ({ value: "item" }));
  s.result(client.call("queue.push", { name: "full", items }));
  const request = { client: "00112233445566aa", number: 1, low: 1 };
  const { lease: other } = s.result(client.call("lease.grant", { ttlMs: 600_000 }));
  const waits: Request[] = [
    ["lock.acquire", { name: "free", ttlMs: 60_000, mode: "shared" }],
    ["lock.acquire", { name: "held", ttlMs: 60_000, waitMs: -1 }],
    ["lock.acquire", { name: "held", lease: other, waitMs: -1 }, { request }],
    ["lock.acquire", { name: "held", ttlMs: 60_000, waitMs: -1 }, { idempotencyKey: "once" }],
    ["lock.wait", { key: held.key }],
    ["lock.wait", { key: `held/${lease}` }],
    ["lock.break", { key: broken.key }],
    ["queue.claim", { name: "empty", lease, waitMs: -1 }],
    ["queue.claim", { name: "full", lease, waitMs: -1 }],
    ["live.next", { reads: [{ operation: "lock.list" }] }],
    ["kv.put", { key: "k", value: "" }, { knownLease: "abc" }],
  ];
  return { s, waits };
}

function examples(): Request[] {
  const codec = new FieldCodec(nodeBytes, "json");
  // These operations would change how the later calls are served.
  const names = OPERATION_NAMES.filter(name => name !== "auth.configure" && name !== "kv.delete");
  return names.flatMap(name =>
    EXAMPLES[name][0].map((example): Request => {
      const params = structuredClone(example);
      codec.decode(params as Record<string, unknown>);
      return [name, params];
    }),
  );
}

/** What happens between a call and its client's departure, and after the departure. */
const MOMENTS: Readonly<Record<string, (s: Cluster, leave: () => void) => void>> = {
  immediately: (_s, leave) => leave(),
  "after the call has settled": (s, leave) => {
    s.loop.advance(200);
    leave();
  },
  "before the commit": (s, leave) => {
    s.logs.autoCommit = false;
    s.loop.advance(200);
    leave();
    s.logs.autoCommit = true;
    s.logs.commit();
  },
  "between the commit and the response": (s, leave) => {
    s.logs.autoCommit = false;
    s.loop.advance(200);
    s.log(2).request = (_node, _question, done) => void s.loop.after(500, () => done(null));
    s.logs.autoCommit = true;
    s.logs.commit();
    s.loop.advance(10);
    leave();
  },
  "without a leader": (s, leave) => {
    s.logs.isolate(s.log(2));
    s.loop.advance(200);
    leave();
  },
};

/** Sends each request on every kind of connection, and returns those that stay counted. */
function leaks(s: Cluster, requests: readonly Request[], moment: string): string[] {
  const calls = requests.flatMap(([name, params, context]) =>
    [true, false].flatMap(takesEvents =>
      [true, false].map(abandon => {
        const { connection } = takesEvents ? s.client(2) : s.caller(2);
        const memory = new CountedMemory();
        connection.call(name, structuredClone(params) as never, { ...context, memory }, () => {});
        const label = `${name} ${JSON.stringify({ ...params, takesEvents, abandon })}`;
        return { label, memory, leave: () => connection.close(abandon) };
      }),
    ),
  );
  expect(calls.filter(({ memory }) => memory.kept !== 1).map(({ label }) => label)).toEqual([]);
  MOMENTS[moment]?.(s, () => {
    for (const { leave } of calls) leave();
  });
  s.loop.advance(DRAIN_MS);
  return calls.filter(({ memory }) => memory.kept !== 0).map(({ label }) => label);
}

test.each(Object.keys(MOMENTS))("no call stays counted if its client leaves %s", moment => {
  const { s, waits } = cluster();
  expect(leaks(s, [...waits, ...examples()], moment)).toEqual([]);
});

test("no denied call stays counted if its client leaves before the denial", () => {
  const { s, waits } = cluster();
  s.result(s.client().call("user.grant", { user: "root", role: "root" }));
  s.result(s.client().call("auth.configure", { mode: "on" }));
  s.loop.advance(100);
  expect(leaks(s, waits, "immediately")).toEqual([]);
});

test.each<[OperationName, object]>([
  ["kv.put", { key: "k", value: "" }],
  ["kv.get", { key: "k" }],
  ["kv.txn", { success: [{ range: { key: "k" } }] }],
  ["lock.acquire", { name: "l", ttlMs: 60_000, waitMs: -1 }],
  ["queue.claim", { name: "q", ttlMs: 60_000, waitMs: -1 }],
  ["watch.start", { key: "k" }],
])("%s stays counted while it waits for a leader without its client", (name, params) => {
  const s = new Cluster(3);
  s.logs.isolate(s.log(2));
  const [client, memory] = [s.numbered(2), new CountedMemory()];
  client.call(name, params as never, { memory });
  client.connection.close(true);
  s.loop.advance(4_000);
  expect(memory.kept).toBe(1);
  s.loop.advance(2_000);
  expect(memory.kept).toBe(0);
});

test("a request stays counted while its caller is being identified", () => {
  const { s } = cluster();
  s.log(2).lagging = true;
  s.result(s.client().call("kv.put", { key: "k", value: "" }));
  const memory = new CountedMemory();
  s.replicas[1]!.coordinator.identify({ ...ROOT, password: "wrong" }, "a", () => {}, memory);
  s.loop.advance(4_000);
  expect(memory.kept).toBe(1);
  s.loop.advance(2_000);
  expect(memory.kept).toBe(0);
});
