/** Observers learn of a leader that is elected without any change to a key of its election. */
import { describe, expect, onTestFinished, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { ENTRY_FORMAT, SINCE } from "../../../../src/state/index.js";
import { type Client, Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";

const QUIET_MS = 3_000;
const OLDER_FORMAT = SINCE.revisionAfterQuietTime - 1;
const name = "boss";

class World extends Cluster {
  constructor(format: number) {
    onTestFinished(writeFormat(format));
    // The node postpones its reaction to all but one of the grants.
    super(1, { grantsPerTurn: 1 });
    this.loop.advance(1_000);
  }

  restore(): this {
    this.log(1).append(restoreEntry({ quietMs: QUIET_MS, wallMs: this.loop.wallMs() }), null);
    this.loop.settle();
    // The revision jumps with the next entry.
    this.result(this.client().call("kv.delete", { key: "absent" }));
    return this;
  }

  campaign(value: string, election = name, ttlMs = 60_000) {
    const params = { name: election, value, ttlMs, waitMs: -1 };
    const asked = this.client().call("election.campaign", params);
    this.loop.advance(20);
    return asked;
  }

  resign(): void {
    const { leader } = this.result(this.client().call("election.leader", { name }));
    this.result(this.client().call("election.resign", { key: leader!.key }));
  }

  /** Starts an observer, which continues after the last event of `previous`. */
  observe(previous?: Client): Client {
    const client = this.client();
    const from = previous && { from: previous.of("observe").at(-1)!.revision + 1 };
    this.result(client.call("election.observe", { name, ...from }, { id: 1 }));
    this.loop.advance(20);
    return client;
  }

  /** Returns an observer that has received the current leader, and has then disconnected. */
  observeOnce(): Client {
    const client = this.observe();
    client.connection.close(false);
    return client;
  }
}

const leaders = (client: Client) => client.of("observe").map(({ leader }) => leader?.value ?? null);

describe.each([OLDER_FORMAT, ENTRY_FORMAT])("on log format %i", format => {
  test("connected observers report the leader when the quiet time ends", () => {
    const s = new World(format).restore();
    const early = s.observe();
    s.campaign("other", "another");
    s.campaign("web1");
    const late = s.observe();
    s.loop.advance(QUIET_MS + 200);
    expect([leaders(early), leaders(late)]).toEqual(Array(2).fill([null, "web1"]));
    expect(leaders(s.observe())).toEqual(["web1"]);
  });

  test("an observer that was disconnected at that moment reports the leader", () => {
    const s = new World(format).restore();
    s.campaign("web1");
    const before = s.observeOnce();
    s.loop.advance(QUIET_MS + 200);
    expect(leaders(s.observe(before))).toEqual(["web1"]);
    s.campaign("web2");
    s.resign();
    expect(leaders(s.observe(before))).toEqual(["web1", "web2"]);
  });

  test("a resumed observer repeats no leader that was elected after the quiet time", () => {
    const s = new World(format).restore();
    s.loop.advance(QUIET_MS + 200);
    s.campaign("web1");
    expect(leaders(s.observe(s.observeOnce()))).toEqual([]);
    s.campaign("web2");
    s.resign();
    expect(leaders(s.observe(s.observeOnce()))).toEqual([]);
  });

  test("observers report the leader that is elected when a lock delay ends", () => {
    const s = new World(format);
    s.result(s.client().call("lock.configure", { name, lockDelayMs: 5_000 }));
    s.campaign("web1", name, 1_000);
    s.campaign("web2");
    s.loop.advance(3_000);
    const [connected, disconnected] = [s.observe(), s.observeOnce()];
    s.loop.advance(5_000);
    expect(leaders(connected)).toEqual([null, "web2"]);
    expect(leaders(s.observe(disconnected))).toEqual(["web2"]);
  });
});

test.each([
  [OLDER_FORMAT, 0, ["web1"]],
  [ENTRY_FORMAT, 1, []],
])(
  "on log format %i, the election uses %i revisions, and %j is repeated",
  (format, used, again) => {
    const s = new World(format).restore();
    s.campaign("web1");
    const { revision } = s.machines[0]!;
    s.loop.advance(QUIET_MS + 200);
    expect(s.machines[0]!.revision).toBe(revision + used);
    expect(leaders(s.observe(s.observeOnce()))).toEqual(again);
    s.result(s.client().call("kv.put", { key: "unrelated", value: "" }));
    expect(leaders(s.observe(s.observeOnce()))).toEqual([]);
  },
);

test("a watch and a read of the past continue across the revision without changes", () => {
  const s = new World(ENTRY_FORMAT).restore();
  s.campaign("web1");
  s.loop.advance(QUIET_MS + 200);
  const { revision } = s.machines[0]!;
  const client = s.client();
  s.result(client.call("watch.start", { key: "k", from: revision }, { id: 1 }));
  s.result(client.call("kv.put", { key: "k", value: "v" }));
  s.loop.advance(20);
  expect(client.of("watch")).toMatchObject([{ revision: revision + 1 }]);
  expect(s.result(client.call("kv.range", { prefix: "", revision })).records).toHaveLength(1);
});

test("the end of a quiet time without waiters uses no revision", () => {
  const s = new World(ENTRY_FORMAT).restore();
  const { revision } = s.machines[0]!;
  s.loop.advance(QUIET_MS + 200);
  expect(s.machines[0]!.revision).toBe(revision);
});

test("the older log format accepts the key of etcd's mutex in the quiet time", () => {
  const s = new World(SINCE.quietEtcdLocks - 1).restore();
  const client = s.client();
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
  expect(s.code(client.call("kv.put", { key: `m/${lease}`, value: "", lease }))).toBe("ok");
});
