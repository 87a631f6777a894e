/** A follower that has no clients and is not needed for commits receives its entries in batches. */
import { describe, expect, test, vi } from "vitest";
import type { NodeId } from "../../src/base/ids.js";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

const { tickMs, hedgeMs } = TEST_LIMITS;
const SYNC_MS = 0.3;
const NETWORK_MS = 0.1;
/** A commit through the slower follower, with room for the rounding of timers. */
const COMMIT_MS = 2;

class Busy {
  readonly cluster = new Cluster(["a", "b", "c"], 1);
  readonly leader: TestNode;
  readonly fast: TestNode;
  readonly spare: TestNode;
  readonly syncs = new Map<string, number>();
  readonly syncMs = new Map<string, number>();
  padding = "";
  #entries = 0;

  constructor() {
    const { cluster, syncs, syncMs } = this;
    cluster.network.setDelay(NETWORK_MS);
    cluster.syncMs = name => {
      syncs.set(name, (syncs.get(name) ?? 0) + 1);
      return syncMs.get(name) ?? SYNC_MS;
    };
    cluster.startAll();
    this.leader = cluster.leader();
    [this.fast, this.spare] = cluster.followers() as [TestNode, TestNode];
    for (const { host } of [this.fast, this.spare]) host.isServing = false;
    syncMs.set(this.spare.name, 2 * SYNC_MS);
    this.commit();
    cluster.untilAllHave(this.last);
    syncs.clear();
  }

  get last(): string {
    return `entry ${this.#entries}${this.padding}`;
  }

  /** Commits one entry, and returns how long that took. */
  commit(): number {
    this.#entries += 1;
    this.leader.append(this.last);
    return this.msUntil(() => this.leader.host.texts.includes(this.last));
  }

  /** Commits entries until the spare follower has been left out twice in a row. */
  leaveOut(): void {
    const lastIndex = (node: TestNode) => node.running.status().lastIndex;
    for (let at = 0; at < 40 && lastIndex(this.leader) - lastIndex(this.spare) < 2; at++)
      this.commit();
    expect(lastIndex(this.leader) - lastIndex(this.spare)).toBe(2);
  }

  msUntil(condition: () => boolean): number {
    const fromMs = this.cluster.loop.monotonicMs();
    this.cluster.until(condition, "the condition");
    return this.cluster.loop.monotonicMs() - fromMs;
  }
}

describe("a spare follower", () => {
  test("syncs its disk for few of the commits, which take no longer", () => {
    const busy = new Busy();
    for (let at = 0; at < 200; at++) expect(busy.commit()).toBeLessThan(SYNC_MS + 3 * NETWORK_MS);
    expect(busy.syncs.get(busy.fast.name)).toBeGreaterThanOrEqual(200);
    expect(busy.syncs.get(busy.spare.name)).toBeLessThan(40);
  });

  test("stays spare across ticks, and receives one batch at each tick", () => {
    const busy = new Busy();
    busy.leaveOut();
    const ticks = 20;
    const batchEnds = new Set();
    for (let ms = 0; ms < ticks * tickMs; ) {
      ms += busy.commit();
      batchEnds.add(busy.spare.running.status().lastIndex);
    }
    expect(batchEnds.size).toBeGreaterThanOrEqual(ticks);
    expect(batchEnds.size).toBeLessThanOrEqual(ticks + 1);
  });

  test("stays spare if large entries take longer to commit than small entries may", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.padding = " ".repeat(8 * 1024);
    busy.syncMs.set(busy.fast.name, hedgeMs + 1);
    busy.syncMs.set(busy.spare.name, hedgeMs + 2);
    busy.syncs.clear();
    for (let at = 0; at < 100; at++) busy.commit();
    expect(busy.syncs.get(busy.spare.name)).toBeLessThan(60);
  });

  test("steps in within a tick if a disk stalls while large entries are written", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.padding = " ".repeat(48 * 1024);
    busy.syncMs.set(busy.fast.name, 10_000);
    expect(busy.commit()).toBeLessThan(tickMs + COMMIT_MS);
  });

  test("has applied every entry one tick after the last commit", () => {
    const busy = new Busy();
    busy.leaveOut();
    const lagMs = busy.msUntil(() => busy.spare.host.texts.includes(busy.last));
    expect(lagMs).toBeLessThan(tickMs + COMMIT_MS);
  });

  test.each(["leader", "fast"] as const)("steps in if the disk of the %s node stalls", role => {
    const busy = new Busy();
    busy.leaveOut();
    busy.syncMs.set(busy[role].name, 10_000);
    expect(busy.commit()).toBeLessThan(2 * hedgeMs + COMMIT_MS);
    for (let at = 0; at < 50; at++) expect(busy.commit()).toBeLessThan(COMMIT_MS);
  });

  test("steps in at once if the connection to the other follower closes", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.fast.kill();
    expect(busy.commit()).toBeLessThan(COMMIT_MS);
  });

  test("passes a read barrier without waiting for a tick", () => {
    const busy = new Busy();
    busy.leaveOut();
    let seen: string[] | null = null;
    busy.spare.running.barrier(() => {
      seen = busy.spare.host.texts;
    });
    expect(busy.msUntil(() => seen !== null)).toBeLessThan(COMMIT_MS);
    expect(seen).toContain(busy.last);
  });

  test("receives the next entry at once after it has forwarded a request", () => {
    const busy = new Busy();
    busy.leaveOut();
    let isAsked = false;
    busy.leader.host.onAsked = () => {
      isAsked = true;
    };
    const leaderId = busy.spare.running.leadership().leader;
    busy.spare.running.request(leaderId as NodeId, new Uint8Array([1]), () => {});
    busy.msUntil(() => isAsked);
    busy.commit();
    expect(busy.spare.running.status().lastIndex).toBe(busy.leader.running.status().lastIndex);
  });

  test("receives every entry at once when it has a client", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.spare.host.isServing = true;
    busy.cluster.untilAllHave(busy.last);
    busy.cluster.advance(COMMIT_MS);
    for (let at = 0; at < 50; at++) {
      busy.commit();
      expect(busy.spare.running.status().lastIndex).toBe(busy.leader.running.status().lastIndex);
    }
  });

  test("gets all committed entries from the other follower if the leader crashes", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.leader.crash();
    expect(busy.cluster.leader()).toBe(busy.fast);
    busy.cluster.untilAllHave(busy.last);
    expect(busy.spare.host.texts).toEqual(busy.leader.host.texts);
  });
});

describe("the order of writing and applying", () => {
  /** Makes the fast follower receive an entry together with the commit index of the one before. */
  function receiveWithCommit(busy: Busy): string {
    busy.leaveOut();
    const committed = busy.last;
    const index = busy.leader.append("next")?.index;
    busy.msUntil(() => busy.fast.running.status().lastIndex === index);
    return committed;
  }

  test("a follower without clients applies entries after it has finished its write", () => {
    const busy = new Busy();
    const committed = receiveWithCommit(busy);
    const lagMs = busy.msUntil(() => busy.fast.host.texts.includes(committed));
    expect(lagMs).toBeCloseTo(SYNC_MS);
  });

  test("a follower acknowledges its write without waiting for the end of the iteration", () => {
    const busy = new Busy();
    receiveWithCommit(busy);
    const { loop } = busy.cluster;
    loop.settle();
    const { lastIndex, commitIndex } = busy.leader.running.status();
    expect(commitIndex).toBeLessThan(lastIndex);
    vi.spyOn(loop, "schedule").mockImplementation(() => {});
    loop.advance(COMMIT_MS);
    expect(busy.leader.running.status().commitIndex).toBe(lastIndex);
  });

  test("a follower whose disk stalls applies committed entries at once for a read", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.syncMs.set(busy.spare.name, 10_000);
    let isPassed = false;
    busy.spare.running.barrier(() => {
      isPassed = true;
    });
    expect(busy.msUntil(() => isPassed)).toBeLessThan(COMMIT_MS);
  });

  test("a follower with clients applies entries while it is writing", () => {
    const busy = new Busy();
    busy.leaveOut();
    busy.fast.host.isServing = true;
    const committed = busy.last;
    const index = busy.leader.append("next")?.index;
    busy.msUntil(() => busy.fast.running.status().lastIndex === index);
    expect(busy.msUntil(() => busy.fast.host.texts.includes(committed))).toBe(0);
  });

  test("a follower whose disk stalls applies committed entries within a tick", () => {
    const busy = new Busy();
    const committed = receiveWithCommit(busy);
    busy.syncMs.set(busy.fast.name, 10_000);
    expect(busy.msUntil(() => busy.fast.host.texts.includes(committed))).toBeLessThanOrEqual(
      tickMs,
    );
    for (let at = 0; at < 200; at++) busy.commit();
    const lagMs = busy.msUntil(() => busy.fast.host.texts.includes(busy.last));
    expect(lagMs).toBeLessThan(2 * tickMs + COMMIT_MS);
  });
});
