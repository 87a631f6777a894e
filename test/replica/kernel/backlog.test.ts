/** A command does not time out while its node works through entries that may contain it. */
import { expect, test, vi } from "vitest";
import { Cluster } from "../cluster.js";

const ENTRY_MS = 100;

/** The node applies only in `work`, and every entry contains one command. */
function withSlowNode(node: number) {
  const s = new Cluster(3, { maxCommandsPerEntry: 1 });
  s.result(s.client(node).call("kv.put", { key: "first", value: "" }));
  const log = s.log(node);
  log.lagging = true;
  const put = (on: number, key = "k") => s.client(on).call("kv.put", { key, value: "" });
  const work = (ms: number, step = (): void => {}): void => {
    for (let spentMs = 0; spentMs < ms; spentMs += ENTRY_MS) {
      step();
      s.loop.advance(ENTRY_MS);
      log.applyNext();
    }
  };
  const fill = (entries: number) => Array.from({ length: entries }, () => put(node === 1 ? 2 : 1));
  return { s, put, work, fill };
}

test.each([1, 2])("node %d completes a write behind a backlog of three timeouts", node => {
  const { s, put, work, fill } = withSlowNode(node);
  fill(150);
  s.loop.advance(10);
  const write = put(node, "late");
  work(14_000);
  expect(write.outcome).toBeNull();
  work(2_000);
  expect(write.outcome?.ok).toBe(true);
});

test("clients that retry after an unknown outcome all finish, without a second copy", () => {
  const { s, put, work } = withSlowNode(2);
  let writes = Array.from({ length: 200 }, () => put(2));
  const retry = (): void => {
    writes = writes.map(write => (write.outcome?.ok === false ? put(2) : write));
  };
  work(21_000, retry);
  expect(writes.filter(write => write.outcome?.ok !== true)).toHaveLength(0);
  expect(
    s
      .commandsCommitted()
      .flat()
      .filter(kind => kind === "kv.put"),
  ).toHaveLength(201);
});

test("a write times out when its node stops applying the backlog", () => {
  const { s, put, work, fill } = withSlowNode(2);
  fill(150);
  const write = put(2);
  work(8_000);
  s.loop.advance(4_900);
  expect(write.outcome).toBeNull();
  s.loop.advance(200);
  expect(write.outcome).toMatchObject({ failure: { code: "OUTCOME_UNKNOWN" } });
});

test("a write that never reaches the log times out although the node stays behind", () => {
  const { s, put, work, fill } = withSlowNode(2);
  vi.spyOn(s.log(2), "request").mockImplementation(() => {});
  fill(20);
  s.loop.advance(20);
  const writes = [];
  // The first write waits for one backlog, and all writes that are overdue by then for another.
  for (let n = 0; n < 5; n++) {
    writes.push(put(2));
    work(ENTRY_MS, () => fill(1));
  }
  work(6_000, () => fill(1));
  expect(writes.filter(write => write.outcome !== null)).toEqual([]);
  work(3_500, () => fill(1));
  for (const { outcome } of writes)
    expect(outcome).toMatchObject({ failure: { code: "OUTCOME_UNKNOWN" } });
});
