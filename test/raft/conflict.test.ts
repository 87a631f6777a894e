/** A follower whose committed log contradicts the leader's. */
import { expect, test } from "vitest";
import { logIndex, nodeId, term } from "../../src/base/ids.js";
import { DEFAULT_RAFT_OPTIONS, Raft } from "../../src/raft/index.js";
import type { Entry, Message } from "../../src/raft/message/index.js";
import { bytesOf, seededRandom, voters } from "./node.js";

const [me, leader] = [nodeId(1), nodeId(2)];
const head = { from: leader, to: me, term: term(5) };

const entry = (index: number, at: number): Entry => ({
  term: term(at),
  index: logIndex(index),
  kind: 0,
  payload: bytesOf("x"),
});

/** Its snapshot ends at 10:2. It has committed 11:2 and 12:3, but not 13:3. */
function follower(configuration = voters([1, 2, 3])): Raft {
  const raft = new Raft({
    id: me,
    hardState: { term: term(5), votedFor: null },
    configuration,
    snapshot: { index: logIndex(10), term: term(2) },
    entries: [entry(11, 2), entry(12, 3), entry(13, 3)],
    committed: logIndex(12),
    options: DEFAULT_RAFT_OPTIONS,
    random: seededRandom(7),
  });
  raft.take();
  return raft;
}

function notice(type: "commit" | "heartbeat", index: number, at: number): Message {
  const commit = { ...head, commit: logIndex(index), commitTerm: term(at) };
  return type === "commit" ? { type, ...commit } : { type, ...commit, round: 0, held: logIndex(0) };
}

const append = (previous: Entry, entries: Entry[], commit: number): Message => ({
  type: "append",
  ...head,
  previousIndex: previous.index,
  previousTerm: previous.term,
  commit: logIndex(commit),
  entries,
});

function after(message: Message, raft = follower()) {
  raft.step(message);
  const { messages, messagesAfterPersist, entries } = raft.take();
  const isIgnored = messages.length + messagesAfterPersist.length + entries.length === 0;
  return { conflict: raft.conflict, isIgnored };
}

test.each([
  ["a heartbeat", notice("heartbeat", 12, 5), 12],
  ["a commit message", notice("commit", 11, 5), 11],
  ["a later term before the snapshot's end", notice("heartbeat", 7, 5), 7],
  ["an entry", append(entry(10, 2), [entry(11, 2), entry(12, 5), entry(13, 5)], 12), 12],
  ["the entry before an append", append(entry(12, 5), [entry(13, 5)], 13), 12],
])("%s reveals a conflict, and is ignored", (_, message, index) => {
  expect(after(message)).toEqual({ conflict: { leader, index, term: 5 }, isIgnored: true });
});

test.each([
  ["a matching commit index", notice("heartbeat", 11, 2)],
  ["an earlier term before the snapshot's end", notice("heartbeat", 7, 1)],
  ["the same term before the snapshot's end", notice("heartbeat", 7, 2)],
  ["the replacement of an uncommitted entry", append(entry(12, 3), [entry(13, 5)], 13)],
  ["the guessed term of an empty append", append(entry(11, 5), [], 20)],
])("%s is no conflict", (_, message) => {
  expect(after(message)).toEqual({ conflict: null, isIgnored: false });
});

test("an entry that the leader has not committed proves nothing, but is not acknowledged", () => {
  const message = append(entry(11, 2), [entry(12, 5), entry(13, 5)], 11);
  expect(after(message)).toEqual({ conflict: null, isIgnored: true });
});

test("the leader of an abandoned cluster cannot stop the member that continued alone", () => {
  const alone = follower({ ...voters([1]), removed: [leader] });
  expect(after(notice("heartbeat", 12, 5), alone)).toEqual({ conflict: null, isIgnored: true });
});
