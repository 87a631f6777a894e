/** `lease.lengthen`, together with the leader's timers, breaks and findings. */
import { describe, expect, it } from "vitest";
import { Cluster } from "../../cluster.js";
import { MixedCluster } from "../../mixed-cluster.js";

const SHORT = 1_000;
const LONG = 20_000;
const name = "deploy";

function held(s = new Cluster(3)) {
  const client = s.client(2);
  const { lease } = s.result(client.call("lease.grant", { ttlMs: SHORT }));
  const grant = s.result(client.call("lock.acquire", { name, lease }));
  if (!("key" in grant)) throw new Error("not granted");
  const { key } = grant;
  const lengthen = (ttlMs = LONG) => client.call("lease.lengthen", { lease, ttlMs });
  const endsAfter = (ms: number): void => {
    s.loop.advance(ms - 300);
    expect(s.code(client.call("lock.check", { key }))).toBe("ok");
    s.loop.advance(600);
    expect(s.code(client.call("lock.check", { key }))).toBe("NOT_HELD");
  };
  return { s, client, lease, key, lengthen, endsAfter };
}

describe("a lengthened lease", () => {
  it("lasts for the new TTL from the command on, and then cannot be lengthened", () => {
    const { s, lease, lengthen, endsAfter } = held();
    s.loop.advance(SHORT - 300);
    expect(s.result(lengthen())).toEqual({ lease, ttlMs: LONG });
    endsAfter(LONG);
    expect(s.code(lengthen())).toBe("LEASE_ENDED");
  });

  it("is renewed with the new TTL, which a lower value does not shorten", () => {
    const { s, client, lease, lengthen, endsAfter } = held();
    s.result(lengthen());
    s.loop.advance(LONG / 2);
    expect(s.result(lengthen(2 * SHORT)).ttlMs).toBe(LONG);
    expect(s.result(client.call("lease.keepalive", { lease }))).toMatchObject({ ttlMs: LONG });
    endsAfter(LONG);
  });

  it("gets the new TTL from a new leader", () => {
    const { s, lengthen, endsAfter } = held();
    s.result(lengthen());
    s.loop.advance(LONG / 2);
    s.logs.elect(s.log(3));
    endsAfter(LONG);
  });

  it("survives an expiry that follows it in the log, and expires later", () => {
    const { s, lengthen, endsAfter } = held();
    s.logs.autoCommit = false;
    const call = lengthen();
    s.loop.advance(SHORT + 100);
    s.logs.commit();
    s.logs.autoCommit = true;
    s.result(call);
    endsAfter(LONG);
    const ends = s.commandsCommitted().flat();
    expect(ends.filter(kind => kind === "lease.expire")).toHaveLength(2);
  });

  it("is not revived after an expiry that precedes it in the log", () => {
    const { s, lengthen } = held();
    s.logs.autoCommit = false;
    s.loop.advance(SHORT + 100);
    const call = lengthen();
    s.loop.advance(50);
    s.logs.commit();
    s.logs.autoCommit = true;
    expect(s.code(call)).toBe("LEASE_ENDED");
  });

  it("gets the new TTL from a break that was measured with the old TTL", () => {
    const { s, client, lease, key, lengthen, endsAfter } = held();
    s.logs.autoCommit = false;
    const call = lengthen();
    s.loop.advance(10);
    s.client(1).call("lock.break", { key });
    s.loop.advance(50);
    s.logs.commit();
    s.logs.autoCommit = true;
    s.result(call);
    s.loop.advance(LONG / 2);
    s.result(client.call("lease.keepalive", { lease }));
    endsAfter(LONG / 2);
  });

  it("does not postpone a pending break, which its keep-alives report", () => {
    const { s, client, lease, key, lengthen, endsAfter } = held();
    s.client(1).call("lock.break", { key });
    s.loop.advance(20);
    s.result(lengthen());
    expect(s.result(client.call("lease.keepalive", { lease }))).toMatchObject({
      deadlines: [{ key, reason: "broken" }],
    });
    endsAfter(SHORT);
  });

  it.each([false, true])("is not reported as dead for its silence (new leader: %s)", isNew => {
    const { s, client, lengthen } = held();
    s.result(lengthen());
    if (isNew) s.logs.elect(s.log(3));
    s.loop.advance(0.75 * LONG);
    const explained = s.result(client.call("diagnosis.explain", { name }));
    expect(JSON.stringify(explained)).not.toContain("holder-silent");
    const [holder] = s.result(client.call("lock.inspect", { name })).holders;
    expect(holder).toMatchObject({ ttlMs: LONG });
    expect(holder).not.toHaveProperty("aliveMs");
  });

  it("needs a finalized upgrade", () => {
    const { s, lengthen } = held(MixedCluster.upgraded());
    const call = lengthen();
    s.loop.advance(10);
    expect(JSON.stringify(call.outcome)).toContain("holdfast upgrade finalize");
  });
});
