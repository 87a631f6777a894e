/** The KV requests of Go's `concurrency.Mutex` and `concurrency.Election`. */
import { describe, expect, test, vi } from "vitest";
import type { EtcdCall } from "../sim/etcd-endpoint.js";
import { lockerOf } from "../sim/etcd-lockers.js";
import { NAME, OWN, World } from "./etcd-world.js";

const KEY = `${NAME}/${OWN}`;
const key = btoa(KEY);
/** A client that has given up, and whose cancellation has not arrived. */
const silent = () => {};

describe.each(["Mutex", "Election"] as const)("%s", kind => {
  const { enter, leave } = lockerOf(kind, NAME, OWN);

  async function held() {
    const s = new World();
    return { s, release: leave((await s.send(1, enter)).reply!)! };
  }

  test("a release that the network has delayed leaves the next grant alone", async () => {
    const { s, release } = await held();
    expect(leave((await s.send(1, enter)).reply!)).not.toBeNull();
    await s.send(2, release, undefined, silent);
    expect(s.queue).toEqual([OWN]);
  });

  test("a delayed release leaves a grant alone that its node has not applied", async () => {
    const s = new World();
    s.log(2).lagging = true;
    const release = leave((await s.send(1, enter)).reply!)!;
    await s.send(2, release, undefined, silent);
    s.log(2).lagging = false;
    await s.heal(2);
    expect(s.queue).toEqual([OWN]);
  });

  test.each([
    ["leaves the next grant alone if its caller has given up", true],
    ["is applied if its caller is still waiting", false],
  ])("a release that is overtaken on its way to the leader %s", async (_, givesUp) => {
    const { s, release } = await held();
    const deliver = s.holdRequests(2);
    const sent = await s.send(2, release);
    if (givesUp) sent.cancel();
    expect(leave((await s.send(1, enter)).reply!)).not.toBeNull();
    await deliver();
    expect(s.queue).toEqual(givesUp ? [OWN] : []);
    expect(JSON.stringify(sent.reply)).toMatch(givesUp ? /^null$/ : /"deleted":"1"/);
  });

  test("a node that has not yet applied a grant can release it", async () => {
    const s = new World();
    s.logs.isolate(s.log(2));
    await s.send(2, leave((await s.send(1, enter)).reply!)!);
    await s.heal(2);
    expect(s.queue).toEqual([]);
  });

  test("a second release deletes nothing", async () => {
    const { s, release } = await held();
    await s.send(1, release);
    expect((await s.send(1, release)).reply).toEqual({ header: expect.anything() });
  });

  test("a plain key of the same form is deleted at once, even if it is written meanwhile", async () => {
    const s = new World();
    const put = () => s.result(s.client().call("kv.put", { key: KEY, value: "plain" }));
    put();
    const release = leave((await s.send(1, enter)).reply!)!;
    const deliver = s.holdRequests(2);
    const sent = await s.send(2, release, undefined, silent);
    put();
    await deliver();
    expect(JSON.stringify(sent.reply)).toContain('"deleted":"1"');
  });
});

describe("acquiring again", () => {
  const { enter } = lockerOf("Mutex", NAME, OWN);
  const stored = (s: World) => s.result(s.observer.call("kv.get", { key: KEY }));

  test("returns only the requested reads, with the key's current version", async () => {
    const s = new World();
    await s.send(1, enter);
    const { createRevision } = stored(s);
    const { reply } = await s.send(1, enter);
    const kvs = [
      { create_revision: `${createRevision}`, mod_revision: `${stored(s).modRevision}` },
    ];
    expect(reply?.responses).toMatchObject([
      { response_range: { kvs } },
      { response_range: { kvs } },
    ]);
  });

  test("does not write a key that is not on the lease", async () => {
    const s = new World();
    s.result(s.client().call("kv.put", { key: KEY, value: "plain" }));
    const before = stored(s);
    await s.send(1, enter);
    expect(stored(s)).toEqual(before);
  });
});

describe("with access control", () => {
  const { enter } = lockerOf("Mutex", NAME, OWN);
  const remove: EtcdCall = { method: "DeleteRange", request: { key } };

  test("a user with lock and read can acquire again and release", async () => {
    const s = new World();
    const user = s.restrictedUser(["lock", "read"]);
    const { caller } = user.connection;
    s.result(user.call("lease.grant", { lease: "a", ttlMs: 600_000 }));
    const own = lockerOf("Mutex", NAME, "a");
    await s.send(2, own.enter, caller!);
    await s.send(2, own.leave((await s.send(2, own.enter, caller!)).reply!)!, caller!);
    expect(s.queue).toEqual([]);
  });

  test("a denied delete does not reveal by a ping that the key exists", async () => {
    const s = new World();
    const { caller } = s.restrictedUser(["lock"]).connection;
    await s.send(1, enter);
    const ping = vi.fn();
    const { reply } = await s.send(2, remove, caller!, ping);
    expect(reply).toEqual({ error: "etcdserver: permission denied" });
    expect(ping).not.toHaveBeenCalled();
  });
});
