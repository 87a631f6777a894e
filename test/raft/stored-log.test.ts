/** A leader sends entries that have left its memory, once the caller has read them from disk. */
import { expect, test } from "vitest";
import { logIndex, nodeId, term } from "../../src/base/ids.js";
import { DEFAULT_RAFT_OPTIONS, type Fetch, Raft } from "../../src/raft/index.js";
import { seededRandom, voters } from "./node.js";

const [me, peer, late] = [nodeId(1), nodeId(2), nodeId(3)];
/** Entries 1 to 50 have term 1, and entries 51 to 100 have term 3. None of them is in memory. */
const termAt = (index: number) => term(index <= 50 ? 1 : 3);

function leader(windowEntries = DEFAULT_RAFT_OPTIONS.windowEntries) {
  const disk = { base: 10 };
  const raft = new Raft({
    id: me,
    hardState: { term: term(3), votedFor: null },
    configuration: voters([1, 2, 3]),
    snapshot: { index: logIndex(100), term: term(3) },
    entries: [],
    stored: { baseFor: () => disk.base, termAt: at => (at < disk.base ? null : termAt(at)) },
    options: {
      ...DEFAULT_RAFT_OPTIONS,
      windowEntries,
      windowBytes: 300,
      tailBytes: 0,
      laggingTailBytes: 0,
    },
    random: seededRandom(7),
  });
  const elect = () => {
    raft.campaign();
    const vote = { from: peer, to: me, term: term(raft.term + 1), granted: true };
    raft.step({ type: "pre-vote-reply", ...vote });
    raft.persisted(raft.term, raft.take().lastIndex);
    raft.step({ type: "vote-reply", ...vote });
    raft.take();
  };
  /** With a hint, the reply is a rejection. */
  const reply = (index: number, hint?: [number, number], from = late) =>
    raft.step({
      type: "append-reply",
      from,
      to: me,
      term: raft.term,
      index: logIndex(index),
      rejected: hint !== undefined,
      hintIndex: logIndex(hint?.[0] ?? index),
      hintTerm: term(hint?.[1] ?? 0),
    });
  const fetch = () => raft.take().fetches[0] as Fetch;
  const answer = (request: Fetch) => {
    const { from: index } = request;
    raft.fetched(request, [{ index, term: termAt(index), kind: 0, payload: new Uint8Array(100) }]);
    return raft.take();
  };
  elect();
  return { raft, disk, elect, reply, fetch, answer };
}

test("a rejection skips a whole term on disk, and the append names the stored term", () => {
  const { raft, reply, fetch, answer } = leader();
  reply(100, [90, 2]);
  const request = fetch();
  expect(request).toMatchObject({ to: late, from: 51, last: 100 });
  expect(raft.hasReady).toBe(false);
  expect(answer(request).messages).toMatchObject([{ previousIndex: 50, previousTerm: 1 }]);
});

test("entries from disk count towards the window", () => {
  const { raft, reply, fetch, answer } = leader();
  const fillWindow = () => {
    const sent = [];
    for (let next: Fetch | undefined = fetch(); next; next = answer(next).fetches[0])
      sent.push(next.from);
    return sent;
  };
  reply(20);
  expect(fillWindow()).toEqual([21, 22, 23]);
  reply(22);
  expect(fillWindow()).toEqual([24, 25]);
  raft.linkUp(late);
  reply(22);
  expect(fillWindow()).toEqual([23, 24, 25]);
});

test("a snapshot only has to reach the entries on disk", () => {
  const { raft, reply, fetch } = leader();
  reply(100, [5, 1]);
  expect(raft.take().snapshotRequests).toMatchObject([{ to: late, atLeast: 10 }]);
  reply(15);
  expect(fetch().from).toBe(16);
});

test("a read is dropped if the follower has moved on", () => {
  const { reply, fetch, answer } = leader();
  reply(20);
  const request = fetch();
  reply(30);
  expect(answer(request)).toMatchObject({ messages: [], fetches: [{ from: 31 }] });
});

test("a read is dropped if the previous entry's term is no longer known", () => {
  const { disk, reply, fetch, answer } = leader();
  reply(20);
  const request = fetch();
  disk.base = 21;
  expect(answer(request)).toMatchObject({ messages: [], snapshotRequests: [{ atLeast: 21 }] });
});

test("a read of an earlier term neither is sent nor holds up the next term", () => {
  const { raft, elect, reply, fetch, answer } = leader();
  reply(20);
  const request = fetch();
  raft.step({ type: "vote-reply", from: peer, to: me, term: term(5), granted: false });
  elect();
  reply(20);
  expect(fetch()).toMatchObject({ from: 21, term: 6 });
  expect(answer(request)).toMatchObject({ messages: [], fetches: [] });
});

test("a leader that has stepped down sends no entries", () => {
  const { raft, reply, fetch, answer } = leader();
  reply(20);
  const request = fetch();
  while (raft.role === "leader") raft.tick();
  raft.take();
  expect(answer(request).messages).toEqual([]);
});

test("a voter that receives entries from disk does not count for a new majority", () => {
  const { raft, reply } = leader();
  raft.persisted(raft.term, raft.lastIndex);
  reply(101, undefined, peer);
  reply(20);
  expect(raft.changeMembership({ remove: [peer] })).toBe("would-lose-quorum");
});

test("a read ends with the window", () => {
  const { reply, fetch } = leader(5);
  reply(20);
  expect(fetch()).toMatchObject({ from: 21, last: 25 });
});

test("a read ends where the entries in memory begin", () => {
  const { raft, reply, fetch } = leader();
  raft.persisted(raft.term, raft.lastIndex);
  reply(20);
  expect(fetch().last).toBe(100);
});

test.each([
  { base: 5, index: 7 },
  { base: 30, index: 15 },
])("acknowledging $index does not end a snapshot if the log begins at $base", ({ base, index }) => {
  const { raft, disk, reply } = leader();
  reply(100, [5, 1]);
  raft.take();
  disk.base = base;
  reply(index);
  expect(raft.take()).toMatchObject({ fetches: [], snapshotRequests: [] });
});

test("a read for a node that is no member is dropped", () => {
  const { reply, fetch, answer } = leader();
  reply(20);
  expect(answer({ ...fetch(), to: nodeId(9) }).messages).toEqual([]);
});
