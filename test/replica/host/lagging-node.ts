/** A cluster in which one node loads the leader's snapshot for as long as a test wants. */
import { expect } from "vitest";
import type { ReplicaLimits } from "../../../src/replica/index.js";
import type { ReplicaCore } from "../../../src/replica/kernel/core.js";
import { ADMIN_TOKEN, Cluster } from "../cluster.js";

const HEAP_BYTES = 256 * 1024 * 1024;
/** How long a write or a login may wait for a load. */
export const LIMIT_MS = 5_000;
export const LONG_LOAD_MS = 20_000;

/** Node 2 lags behind a snapshot. `begin` makes it drop its state, and `end` finishes the load. */
export function lagging(limits: Partial<ReplicaLimits> = {}, prepare = (_: Cluster): void => {}) {
  const s = new Cluster(3, { heapBytes: HEAP_BYTES, ...limits });
  const [client, other] = [s.client(2), s.client(1)];
  s.loop.runUntil(() => s.code(other.call("user.add", { user: "ana" })) === "ok", 5_000);
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 600_000 }));
  s.result(other.call("queue.push", { name: "q", value: "item" }));
  const { key } = s.result(other.call("lock.acquire", { name: "held", lease })) as { key: string };
  prepare(s);
  s.loop.advance(100);
  s.log(2).lagging = true;
  s.result(s.known({ token: ADMIN_TOKEN }).call("kv.put", { key: "missed", value: "" }));
  s.log(1).host.snapshotWanted();
  s.loop.runUntil(() => s.log(1).snapshots[0]?.done === true, 1_000);
  s.live[1] = { bytes: 0.8 * HEAP_BYTES, collections: 1 };
  const core = s.replicas[1]!.internals as ReplicaCore;
  const { host } = s.log(2);
  const restore = host.restore.bind(host);
  let resume = (): void => {};
  host.restore = (source, done) => {
    const read: typeof source.read = take =>
      source.read(slice => {
        if (slice === null) resume = () => take(null);
        else take(slice);
      });
    restore({ ...source, read }, done);
  };
  const committed = s.commandsCommitted().flat().length;
  /** The fake log has no ticks of its own. */
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 100) {
      s.loop.advance(100);
      host.turnEnded();
    }
  };
  return {
    s,
    core,
    client,
    lease,
    key,
    pass,
    coordinator: s.replicas[1]!.coordinator,
    begin(): void {
      s.log(2).jump(s.log(1));
      s.loop.advance(1);
      expect(core.gate.isReloading).toBe(true);
    },
    end(): void {
      resume();
      s.loop.advance(1);
      expect(core.gate.isReloading).toBe(false);
    },
    /** The clients' commands that have been committed since the node fell behind. */
    executed(): string[] {
      pass(1_000);
      const kinds = s.commandsCommitted().flat().slice(committed);
      return kinds.filter(kind => !kind.startsWith("system."));
    },
  };
}

export type World = ReturnType<typeof lagging>;
