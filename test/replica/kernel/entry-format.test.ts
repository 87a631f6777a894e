/** Which entry format the leader writes while no administrator asks for another. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../src/state/index.js";
import { COMMAND_CODEC } from "../../../src/state/machine/command/table.js";
import { Cluster } from "../cluster.js";
import {
  loaded,
  RestoredCluster,
  restoredFrom,
  saved,
} from "../features/recovery/restored-cluster.js";
import { MixedCluster } from "../mixed-cluster.js";
import { writeFormat } from "../older-format.js";

afterEach(() => void vi.restoreAllMocks());

describe("a new cluster", () => {
  test.each([1, 3])("of %i uses the newest format", nodes => {
    expect(new MixedCluster([], nodes).put()).toEqual([ENTRY_FORMAT]);
  });

  test("reports the base format until it has chosen", () => {
    expect(new MixedCluster([]).replicas[0]!.coordinator.status().counters.log_format).toBe(
      BASE_ENTRY_FORMAT,
    );
  });

  test("waits for it only until its last member has started", () => {
    const s = new MixedCluster([]);
    s.down.add(3);
    expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
    s.down.clear();
    s.loop.advance(300);
    expect(s.formats).toEqual([BASE_ENTRY_FORMAT, ENTRY_FORMAT]);
  });

  test("with an older member keeps the base format after that member's upgrade", () => {
    const s = new MixedCluster([2]);
    s.down.add(3);
    s.put();
    s.old.clear();
    s.down.clear();
    expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
  });

  test("does not count a late reply as consent to the newest format", () => {
    const s = new MixedCluster([]);
    const { request } = s.log(1);
    s.log(1).request = (node, question, done) =>
      request(node, question, answer => s.loop.after(node === 3 ? 2_000 : 0, () => done(answer)));
    expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
  });

  test("is no longer new for a later term of its first leader", () => {
    const s = new MixedCluster([]);
    s.down.add(3);
    s.put();
    s.logs.elect(s.log(2));
    s.logs.elect(s.log(1));
    s.down.clear();
    expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
  });

  test("ignores replies that arrive in a later term", () => {
    const s = new MixedCluster([]);
    const { request } = s.log(1);
    s.log(1).request = (node, question, done) =>
      request(node, question, answer => s.loop.after(500, () => done(answer)));
    s.loop.advance(100);
    s.old.add(3);
    s.logs.elect(s.log(1));
    expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
  });

  test("keeps the newest format under later leaders, which do not ask again", () => {
    const s = new MixedCluster([]);
    s.put();
    s.down.add(1);
    s.logs.elect(s.log(2));
    expect(s.put(2)).toEqual([ENTRY_FORMAT]);
  });
});

describe("an existing cluster", () => {
  test("keeps its format through leader changes and snapshots", () => {
    const s = MixedCluster.upgraded();
    s.log(3).lagging = true;
    s.put();
    s.log(1).host.snapshotWanted();
    s.loop.runUntil(() => s.log(1).snapshots.at(-1)?.done === true, 10_000);
    s.log(3).jump(s.log(1));
    for (const node of [3, 2, 1]) {
      s.logs.elect(s.log(node));
      expect(s.put(node)).toEqual([BASE_ENTRY_FORMAT]);
    }
  });

  test("lets its leader sleep on the base format", () => {
    const s = MixedCluster.upgraded();
    s.loop.advance(60_000);
    expect(s.log(1).host.idleUntilMs?.()).toBeGreaterThan(s.loop.monotonicMs());
  });

  test.each([2, 7, 8, 11])("advances from format %i to the base format, and no further", format => {
    const upgrade = writeFormat(format);
    const s = new MixedCluster([]);
    s.put();
    upgrade();
    s.logs.elect(s.log(2));
    s.loop.advance(10_000);
    expect(s.formats).toEqual([format, BASE_ENTRY_FORMAT]);
  });

  test.each([
    [7, BASE_ENTRY_FORMAT],
    [BASE_ENTRY_FORMAT, BASE_ENTRY_FORMAT],
    [11, BASE_ENTRY_FORMAT],
    [ENTRY_FORMAT, ENTRY_FORMAT],
  ])("that is restored from a backup in format %i uses format %i", (before, after) => {
    const upgrade = writeFormat(before);
    const s = new MixedCluster([]);
    s.put();
    upgrade();
    const state = restoredFrom(saved(s.machines[0]!.snapshot(), s.loop.wallMs()));
    expect(loaded(state).entryFormat).toBe(after);
    const restored = new RestoredCluster(state, s.loop.wallMs(), [0, 0, 0]).elect();
    restored.loop.advance(10_000);
    restored.result(restored.call("kv.put", { key: "k", value: "" }));
    expect(restored.machines[0]?.entryFormat).toBe(after);
  });
});

test("a request that needs a newer format fails without effect, and names the remedy", () => {
  const s = MixedCluster.upgraded();
  vi.spyOn(COMMAND_CODEC, "newer").mockImplementation(({ kind }) =>
    kind === "kv.put" ? "prev" : null,
  );
  const ask = () => s.client(2).call("kv.put", { key: "k", value: "new", prev: true });
  const entries = s.logs.committed.length;
  const first = ask();
  s.loop.advance(3_000);
  const later = ask();
  s.code(later);
  const message = expect.stringMatching(/^prev needs a newer .* holdfast upgrade finalize$/);
  expect([first.outcome, later.outcome]).toMatchObject([
    { failure: { code: "UNAVAILABLE", message } },
    { failure: { code: "INVALID_PARAMETER", message } },
  ]);
  expect(s.logs.committed).toHaveLength(entries);
  s.result(s.client(2).call("cluster.finalize", {}));
  expect(s.code(ask())).toBe("ok");
});

describe("under a leader of the previous release that has kept format 8", () => {
  function start() {
    const upgrade = writeFormat(8);
    const s = new MixedCluster([1]);
    s.put();
    return { s, upgrade };
  }

  test("a follower reports that format", () => {
    const { s } = start();
    const status = s.result(s.client(2).call("cluster.releases", {}));
    expect(status).toMatchObject({ format: 8, isPending: true, oldestRelease: "0.12.0" });
  });

  test("a follower rejects a later feature, until an upgraded member leads", () => {
    const { s, upgrade } = start();
    const ask = () => s.client(2).call("queue.configuretenants", { name: "q", label: "tenant" });
    const entries = s.logs.committed.length;
    expect(() => s.result(ask())).toThrow(/needs a newer log format .* an upgraded member leads/);
    expect(s.logs.committed).toHaveLength(entries);
    upgrade();
    s.logs.elect(s.log(3));
    s.loop.advance(1_000);
    expect(s.code(ask())).toBe("ok");
  });
});

test("a member that is still catching up accepts the previous release's operations in full", () => {
  const s = new Cluster(3);
  s.log(3).lagging = true;
  s.loop.runUntil(() => s.machines[0]?.entryFormat === ENTRY_FORMAT, 10_000);
  const client = s.client(3);
  const define = client.call("job.define", { job: "report", everyMs: 60_000 });
  const pause = client.call("queue.configure", { name: "mails", paused: true, why: "a move" });
  const drop = client.call("queue.dropkeys", { name: "mails" });
  s.log(3).lagging = false;
  expect([s.code(define), s.code(pause), s.code(drop)]).toEqual(["ok", "ok", "ok"]);
  const queue = s.result(client.call("queue.inspect", { name: "mails" }));
  expect(queue.pause).toMatchObject({ why: "a move" });
});
