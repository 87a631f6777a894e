/** Calls of etcd's Lock and Election services that share a lease, and therefore a key. */
import { describe, expect, test } from "vitest";
import type { EtcdCall, EtcdReply } from "../sim/etcd-endpoint.js";
import { NAME, OTHER, OWN, World } from "./etcd-world.js";

describe.each(["Lock", "Campaign"] as const)("%s", method => {
  const enter = (lease: string): EtcdCall => ({ method, request: { name: btoa(NAME), lease } });
  const leave = ({ reply }: { reply: EtcdReply | null }): EtcdCall =>
    method === "Lock"
      ? { method: "Unlock", request: { key: reply?.key } }
      : { method: "Resign", request: { leader: reply?.leader } };
  const GRANT = method === "Lock" ? "key" : "leader";

  /** A call waits at node 2, and times out after that node has been cut off. */
  async function timedOut() {
    const s = new World();
    const holder = await s.send(1, enter(OTHER));
    const first = await s.send(2, enter(OWN));
    s.logs.isolate(s.log(2));
    first.cancel();
    await s.pass(20_000);
    return { s, holder };
  }

  test("a node that returns does not release the grant of a retry", async () => {
    const { s, holder } = await timedOut();
    const retry = await s.send(1, enter(OWN));
    await s.send(1, leave(holder));
    expect(retry.reply).toHaveProperty(GRANT);
    await s.heal(2);
    expect(s.queue).toEqual([OWN]);
  });

  test("a node that returns does not fail a retry that is still waiting", async () => {
    const { s, holder } = await timedOut();
    const retry = await s.send(1, enter(OWN));
    await s.heal(2);
    await s.send(1, leave(holder));
    expect(retry.reply).toHaveProperty(GRANT);
    expect(s.queue).toEqual([OWN]);
  });

  test("a node that returns releases a grant that no call has received", async () => {
    const { s, holder } = await timedOut();
    await s.send(1, leave(holder));
    expect(s.queue).toEqual([OWN]);
    await s.heal(2);
    expect(s.queue).toEqual([]);
  });

  test("a cancelled call that reaches the log after its retry leaves the grant alone", async () => {
    const s = new World();
    s.logs.isolate(s.log(2));
    (await s.send(2, enter(OWN))).cancel();
    expect((await s.send(1, enter(OWN))).reply).toHaveProperty(GRANT);
    await s.heal(2);
    expect(s.queue).toEqual([OWN]);
  });

  test("a cancelled release does not end a grant that a later call has returned again", async () => {
    const s = new World();
    await s.send(1, enter(OWN));
    const held = await s.send(1, enter(OWN));
    s.logs.isolate(s.log(2));
    (await s.send(2, leave(held))).cancel();
    expect((await s.send(1, enter(OWN))).reply).toHaveProperty(GRANT);
    await s.heal(2);
    expect(s.queue).toEqual([OWN]);
  });

  test("a call whose key was replaced protects the new key from its creator", async () => {
    const s = new World();
    const holder = await s.send(1, enter(OTHER));
    s.log(2).lagging = true;
    const slow = await s.send(2, enter(OWN));
    expect(s.result(s.client().call("kv.delete", { key: `${NAME}/${OWN}` })).deleted).toBe(1);
    const creator = await s.send(3, enter(OWN));
    s.logs.isolate(s.log(3));
    creator.cancel();
    await s.send(1, leave(holder));
    s.log(2).lagging = false;
    await s.heal(2);
    expect(slow.reply).toHaveProperty(GRANT);
    await s.heal(3);
    expect(s.queue).toEqual([OWN]);
  });

  test("a call fails if a plain key has taken the place of a cancelled request", async () => {
    const s = new World();
    const key = `${NAME}/${OWN}`;
    await s.send(1, enter(OTHER));
    for (const call of [await s.send(1, enter(OWN)), await s.send(1, enter(OWN))]) call.cancel();
    await s.pass();
    s.result(s.client().call("kv.put", { key, value: "" }));
    expect((await s.send(1, enter(OWN))).reply).toHaveProperty("error");
  });

  test("a cancelled release does not end the next grant of the lease", async () => {
    const s = new World();
    const held = await s.send(1, enter(OWN));
    s.logs.isolate(s.log(2));
    (await s.send(2, leave(held))).cancel();
    await s.send(1, leave(held));
    expect((await s.send(1, enter(OWN))).reply).toHaveProperty(GRANT);
    await s.heal(2);
    expect(s.queue).toEqual([OWN]);
  });

  test("a node that has not yet applied a grant can release it", async () => {
    const s = new World();
    s.logs.isolate(s.log(2));
    const release = await s.send(2, leave(await s.send(1, enter(OWN))));
    await s.heal(2);
    expect(release.reply).toHaveProperty("header");
    expect(s.queue).toEqual([]);
  });

  describe.each([
    ["one node", 2],
    ["two nodes", 3],
  ])("two simultaneous calls on %s", (_, node) => {
    async function both() {
      const s = new World();
      const holder = await s.send(1, enter(OTHER));
      return { s, holder, calls: [await s.send(2, enter(OWN)), await s.send(node, enter(OWN))] };
    }

    test.each([0, 1])("if call %i is cancelled, the other call gets the lock", async at => {
      const { s, holder, calls } = await both();
      calls[at]!.cancel();
      await s.pass();
      await s.send(1, leave(holder));
      expect(calls[1 - at]!.reply).toHaveProperty(GRANT);
      expect(s.queue).toEqual([OWN]);
    });

    test.each([0, 1])("if both are cancelled, call %i first, no request is left", async at => {
      const { s, calls } = await both();
      for (const call of [calls[at]!, calls[1 - at]!]) {
        call.cancel();
        await s.pass();
      }
      expect(s.queue).toEqual([OTHER]);
    });

    test("both fail if their key is deleted", async () => {
      const { s, calls } = await both();
      s.result(s.client().call("kv.delete", { key: `${NAME}/${OWN}` }));
      await s.pass();
      for (const { reply } of calls) expect(reply).toEqual({ error: "mutex: session is expired" });
    });
  });
});

const LOCK: EtcdCall = { method: "Lock", request: { name: btoa(NAME), lease: OWN } };
const key = btoa(`${NAME}/${OWN}`);

describe.each<EtcdCall>([
  { method: "DeleteRange", request: { key } },
  { method: "Txn", request: { success: [{ request_delete_range: { key } }] } },
])("a $method at a node that is cut off", release => {
  test.each([
    ["is dropped if its caller has given up", true],
    ["is applied if its caller is still waiting", false],
  ])("%s", async (_, givesUp) => {
    const s = new World();
    await s.send(1, LOCK);
    s.logs.isolate(s.log(2));
    const sent = await s.send(2, release);
    if (givesUp) sent.cancel();
    await s.heal(2);
    expect(s.queue).toEqual(givesUp ? [OWN] : []);
  });
});

describe("an Unlock without the read permission", () => {
  /** The delete is on its way to the leader while the lease acquires the lock again. */
  async function overtaken(verb: "write" | "lock", givesUp: boolean) {
    const s = new World();
    const { caller } = s.restrictedUser([verb]).connection;
    await s.send(1, LOCK);
    const deliver = s.holdRequests(2);
    const sent = await s.send(2, { method: "Unlock", request: { key } }, caller!);
    if (givesUp) sent.cancel();
    expect((await s.send(1, LOCK)).reply).toHaveProperty("key");
    await deliver();
    return { reply: sent.reply, queue: s.queue };
  }

  test("leaves the next grant alone if its caller has given up", async () => {
    expect(await overtaken("write", true)).toEqual({ reply: null, queue: [OWN] });
  });

  test("does not tell a waiting caller that the key was written", async () => {
    expect(await overtaken("write", false)).toEqual({
      reply: { header: expect.anything() },
      queue: [],
    });
  });

  test("needs the permission to delete the key", async () => {
    expect(await overtaken("lock", false)).toEqual({
      reply: { error: "etcdserver: permission denied" },
      queue: [OWN],
    });
  });
});
