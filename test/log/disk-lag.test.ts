/** A leader whose disk is slower than the others': its memory must not fill with the backlog. */
import { expect, test } from "vitest";
import { Cluster } from "./cluster.js";

const VALUE = "x".repeat(2_000);

test("a leader whose disk does not keep up with a majority hands over, and loses nothing", () => {
  const cluster = new Cluster(["a", "b", "c"], 1, { maxDiskLagBytes: 50_000 });
  cluster.startAll();
  cluster.append("first");
  cluster.untilAllHave("first");
  const slow = cluster.leader();
  cluster.syncMs = name => (name === slow.name ? 15_000 : 1);
  const written: string[] = [];
  while (slow.running.leadership().serving) {
    expect(written.length).toBeLessThan(100);
    written.push(`${written.length} ${VALUE}`);
    cluster.append(written.at(-1) as string);
    cluster.advance(50);
  }
  // Not at the first sign of it.
  expect(written.length).toBeGreaterThanOrEqual(Math.floor(50_000 / VALUE.length));
  const { term } = slow.running.leadership();
  const others = cluster.nodes.filter(node => node !== slow);
  expect(slow.notes.join()).toContain("transferring leadership to another member");
  cluster.append("after");
  cluster.untilAllHave("after", others);
  expect(others[0]?.host.texts).toEqual(["first", ...written, "after"]);
  expect(cluster.leader().running.leadership().term).toBeLessThanOrEqual(term + 1);
  cluster.syncMs = () => 1;
  cluster.append("last");
  cluster.untilAllHave("last");
  cluster.assertAgreement();
});

test("what waits for its disk is bounded: beyond that appends are refused until it is written", () => {
  // So that it goes on leading.
  const limits = { maxDiskLagBytes: Number.MAX_SAFE_INTEGER, maxPendingBytes: 50_000 };
  const cluster = new Cluster(["a", "b", "c"], 1, limits);
  cluster.startAll();
  cluster.append("first");
  cluster.untilAllHave("first");
  const slow = cluster.leader();
  cluster.syncMs = name => (name === slow.name ? 10_000 : 1);
  let taken = 0;
  while (slow.append(VALUE) !== null) {
    taken += 1;
    cluster.until(() => slow.host.texts.length === taken + 1, "the others to commit it");
  }
  expect(taken).toBeGreaterThanOrEqual(Math.floor(50_000 / VALUE.length));
  expect(taken).toBeLessThanOrEqual(Math.ceil(50_000 / VALUE.length) + 1);
  cluster.until(() => slow.append("after") !== null, "the disk to catch up", 30_000);
  cluster.untilAllHave("after");
});
