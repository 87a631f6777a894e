/** The leader's cursors, over a storage whose reads the test completes. */
import { expect, test, vi } from "vitest";
import { logIndex, nodeId, term } from "../../src/base/ids.js";
import { LaggingFollowers } from "../../src/log/lagging-followers.js";

const to = nodeId(2);
const cursorAt = (base: number) => ({ base, read: vi.fn(), advance: vi.fn(), close: vi.fn() });

function leader() {
  const follower = { id: to, state: "replicate", match: 15, silentTicks: 0 };
  const status = () => ({ baseIndex: 100 });
  const raft = { term: 1, fetched: vi.fn(), followers: () => [follower], status };
  const cursors: ReturnType<typeof cursorAt>[] = [];
  const openCursor = (after: number) => cursors[cursors.push(cursorAt(after)) - 1];
  const wake = vi.fn();
  const lagging = new LaggingFollowers({
    raft: () => raft as never,
    storage: { recentBase: 50, openCursor } as never,
    unappliedAfter: () => Infinity,
    note: () => {},
    nameOf: String,
    wake,
    patienceTicks: 10,
  });
  const fetch = (from: number) =>
    lagging.fetch({
      to,
      term: term(raft.term),
      from: logIndex(from),
      last: logIndex(99),
      maxBytes: 1,
    });
  fetch(11);
  const first = cursors[0] as ReturnType<typeof cursorAt>;
  const fail = () => first.read.mock.calls[0]?.[3]({ message: "EIO" }, []);
  return { lagging, raft, follower, first, fetch, fail, wake };
}

test("a cursor of an earlier term is not read again", () => {
  const { raft, first, fetch } = leader();
  raft.term = 3;
  fetch(12);
  expect(first.read).toHaveBeenCalledOnce();
});

test("a snapshot's cursor survives the first read of its term", () => {
  const { lagging, raft, fetch } = leader();
  raft.term = 3;
  const kept = lagging.keep(to, logIndex(20));
  fetch(21);
  expect(kept.close).not.toHaveBeenCalled();
});

test("a read below the cursor replaces the cursor, whose late failure is ignored", () => {
  const { lagging, first, fetch, fail } = leader();
  fetch(5);
  expect(first.close).toHaveBeenCalled();
  fail();
  expect(lagging.baseFor(to)).toBe(4);
});

test("a failed read releases the log and wakes the loop", () => {
  const { first, fail, wake } = leader();
  fail();
  expect(first.close).toHaveBeenCalled();
  expect(wake).toHaveBeenCalled();
});

test("a cursor follows the acknowledgements until storage releases it", () => {
  const { lagging, first } = leader();
  lagging.ticked();
  expect(first.advance).toHaveBeenCalledWith(15);
  first.base = Number.POSITIVE_INFINITY;
  lagging.ticked();
  expect(first.close).toHaveBeenCalled();
});

test("the log is released for a follower that stays silent", () => {
  const { lagging, follower, first } = leader();
  follower.silentTicks = 11;
  lagging.ticked();
  expect(first.close).toHaveBeenCalled();
});
