/** A rolling upgrade: which entry format the leader writes, and from when on. */
import { expect, test } from "vitest";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../src/state/index.js";
import { Cluster } from "../cluster.js";

/** The formats of all entries of the replica so far. */
const formats = ({ logs }: Cluster): (number | undefined)[] =>
  logs.committed.filter(({ payload }) => payload.length > 0).map(({ payload }) => payload[0]);

/** Nodes that have not said that they read the newest format: an older release, or not started. */
function mixed(released: Set<number>): Cluster {
  const s = new Cluster(3);
  s.logs.askFate = (_from, to, question) =>
    question[1] === RPC.entryFormat && released.has(to.id) ? "lose" : "deliver";
  return s;
}

const put = (s: Cluster, node = 1): unknown =>
  s.result(s.client(node).call("kv.put", { key: "k", value: "v" }));

test("a new format is written only after the last node was upgraded", () => {
  const released = new Set([2, 3]);
  const s = mixed(released);
  put(s);
  s.loop.advance(10_000);
  put(s, 3);
  expect(new Set(formats(s))).toEqual(new Set([BASE_ENTRY_FORMAT]));

  released.delete(2);
  s.loop.advance(10_000);
  put(s, 2);
  expect(new Set(formats(s))).toEqual(new Set([BASE_ENTRY_FORMAT]));

  released.delete(3);
  s.loop.runUntil(() => formats(s).at(-1) === ENTRY_FORMAT, 10_000);
  put(s);
  expect(formats(s).at(-1)).toBe(ENTRY_FORMAT);
});

test("a new cluster waits for it only until its last member has started", () => {
  const starting = new Set([3]);
  const s = mixed(starting);
  s.loop.advance(500);
  put(s);
  expect(formats(s).at(-1)).toBe(BASE_ENTRY_FORMAT);
  starting.clear();
  s.loop.advance(300);
  expect(formats(s).at(-1)).toBe(ENTRY_FORMAT);
});

test("a leader that follows an upgraded one does not need to ask again", () => {
  const released = new Set<number>();
  const s = mixed(released);
  s.loop.runUntil(() => formats(s).at(-1) === ENTRY_FORMAT, 10_000);
  s.logs.isolate(s.log(1));
  for (const node of [1, 2, 3]) released.add(node);
  s.logs.elect(s.log(2));
  s.loop.settle();
  put(s, 2);
  expect(formats(s).at(-1)).toBe(ENTRY_FORMAT);
});

test("a new leader of a mixed cluster continues with the old format", () => {
  const released = new Set([3]);
  const s = mixed(released);
  s.loop.advance(10_000);
  s.logs.elect(s.log(2));
  s.loop.advance(10_000);
  put(s, 2);
  expect(new Set(formats(s))).toEqual(new Set([BASE_ENTRY_FORMAT]));
});

test("members of the previous release get no newer entries, and need none for its operations", () => {
  const s = mixed(new Set([3]));
  const { revision } = s.result(s.client().call("kv.put", { key: "k", value: "old" }));
  put(s);
  const success = [{ range: { key: "k", revision } }, { put: { key: "seen", value: "" } }];
  const [read] = s.result(s.client(2).call("kv.txn", { success })).results;
  expect(read).toMatchObject({ range: { records: [{ value: "old" }] } });
  const commands = s.commandsCommitted().flat().length;
  s.result(s.client().call("kv.put", { key: "t", value: "", ttlMs: 5_000 }));
  expect(s.commandsCommitted().flat()).toHaveLength(commands + 1);
  expect(new Set(formats(s))).toEqual(new Set([BASE_ENTRY_FORMAT]));
});

test("a member that is still catching up accepts the previous release's operations in full", () => {
  const s = new Cluster(3);
  s.log(3).lagging = true;
  s.loop.runUntil(() => formats(s).at(-1) === ENTRY_FORMAT, 10_000);
  const client = s.client(3);
  const define = client.call("job.define", { job: "report", everyMs: 60_000 });
  const pause = client.call("queue.configure", { name: "mails", paused: true, why: "a move" });
  s.log(3).lagging = false;
  expect([s.code(define), s.code(pause)]).toEqual(["ok", "ok"]);
  const queue = s.result(client.call("queue.inspect", { name: "mails" }));
  expect(queue.pause).toMatchObject({ why: "a move" });
});
