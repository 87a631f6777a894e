/** A follower stores only a snapshot that replaces its log, because it may still read that log. */
import { expect, test, vi } from "vitest";
import { nodeId, term } from "../../src/base/ids.js";
import { DEFAULT_LOG_LIMITS } from "../../src/log/index.js";
import { encodeOffer } from "../../src/log/snapshot-offer.js";
import { LogSnapshots } from "../../src/log/snapshots.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { metadata } from "../storage/world.js";

test.each([
  { ownTerm: 2, stored: 0, committed: 1 },
  { ownTerm: 1, stored: 1, committed: 0 },
])("an offer of term 2 for an uncommitted entry of term $ownTerm", expected => {
  const installSnapshot = vi.fn(() => ({}));
  const step = vi.fn();
  const to = nodeId(1);
  const snapshots = new LogSnapshots({
    options: { limits: DEFAULT_LOG_LIMITS, bytes: nodeBytes, clock: new VirtualEventLoop() },
    opened: { identity: { nodeId: to }, storage: { installSnapshot }, recovered: { logBytes: 0 } },
    raft: { status: () => ({ role: "follower", committed: 5 }), termAt: () => expected.ownTerm },
    applyQueue: { restoring: false },
    loop: { step },
    mayVote: () => true,
  } as never);
  const message = { from: nodeId(2), to, term: term(2), metadata: metadata(9, 2) };
  const content = { sizeBytes: 1, crc32: 0 };
  const offer = encodeOffer({ message: { type: "snapshot", ...message }, content }, nodeBytes);
  snapshots.offered(offer, () => {});
  expect(installSnapshot).toHaveBeenCalledTimes(expected.stored);
  expect(step).toHaveBeenCalledTimes(expected.committed);
});
