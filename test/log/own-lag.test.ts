/** A follower pauses the leader only for entries that it has received since its start. */
import { expect, test } from "vitest";
import { logIndex, nodeId, term } from "../../src/base/ids.js";
import { OwnLag } from "../../src/log/own-lag.js";
import { DEFAULT_RAFT_OPTIONS, Raft } from "../../src/raft/index.js";
import type { Message } from "../../src/raft/message/index.js";
import { seededRandom, voters } from "../raft/node.js";
import { entries, vote } from "../storage/world.js";

test.each([
  { received: 4, isWithheld: false },
  { received: 6, isWithheld: true },
])("$received entries behind a long replay", ({ received, isWithheld }) => {
  const options = { ...DEFAULT_RAFT_OPTIONS, laggingTailBytes: 5_000, unappliedBytes: 1 };
  const raft = new Raft({
    id: nodeId(1),
    hardState: vote(1, null),
    configuration: voters([1, 2, 3]),
    snapshot: { index: logIndex(0), term: term(0) },
    entries: entries(1, 50, 1, 1_000),
    options,
    random: seededRandom(1),
  });
  const lag = new OwnLag(raft, { isHeld: false } as never, options);
  const append: Message = {
    type: "append",
    from: nodeId(2),
    to: nodeId(1),
    term: term(1),
    previousIndex: logIndex(50),
    previousTerm: term(1),
    commit: logIndex(99),
    entries: entries(51, 50 + received, 1, 1_000),
  };
  raft.step(append);
  lag.received(append);
  expect(raft.take().messagesAfterPersist.map(one => lag.withholds(one))).toEqual([isWithheld]);
});
