import { describe, expect, it } from "vitest";
import { Writer } from "../../../src/base/codec.js";
import { TAKEN, writeStreamHead } from "../../../src/replica/kernel/proposals/streams.js";
import { RPC, writeRpc } from "../../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { Cluster } from "../cluster.js";

const put = (key: string, value = "v") => ({ key, value });
const request = (number: number) => ({
  request: { client: "00000000000000c1", number, low: 1 },
});

describe("proposals", () => {
  it("all commands of one event-loop iteration are one log entry", () => {
    const s = new Cluster();
    const client = s.client();
    const calls = Array.from({ length: 50 }, (_, i) => client.call("kv.put", put(`k${i}`)));
    s.results(...calls);
    expect(s.log(1).appends).toHaveLength(1);
    expect(s.commandsCommitted().at(-1)).toHaveLength(50);
  });

  it("an entry with the maximum number of commands is followed by another, in order", () => {
    const s = new Cluster(1, { maxCommandsPerEntry: 8 });
    const client = s.client();
    const calls = Array.from({ length: 20 }, () => client.call("kv.put", put("k")));
    const revisions = s.results(...calls).map(({ revision }) => revision);
    expect(s.log(1).appends).toHaveLength(3);
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
  });

  it("all commands of a follower's iteration go to the leader in one request and complete when it applies them", () => {
    const s = new Cluster(3);
    let asks = 0;
    s.logs.askFate = () => {
      asks++;
      return "deliver";
    };
    const client = s.client(2);
    s.results(...Array.from({ length: 30 }, (_, i) => client.call("kv.put", put(`k${i}`))));
    expect(asks).toBe(1);
    expect(s.commandsCommitted().at(-1)).toHaveLength(30);
  });

  it("a follower that has not applied its command yet does not answer it", () => {
    const s = new Cluster(3);
    s.log(2).lagging = true;
    const call = s.client(2).call("kv.put", put("k"));
    s.loop.advance(200);
    expect(s.commandsCommitted().flat()).toEqual(["kv.put"]);
    expect(call.outcome).toBeNull();
    s.log(2).lagging = false;
    s.log(2).catchUp();
    expect(s.result(call).created).toBe(true);
  });

  it("a command that a full log has rejected is retried as soon as an earlier command is applied", () => {
    const s = new Cluster();
    const client = s.client();
    s.logs.autoCommit = false;
    client.call("kv.put", put("first"));
    s.loop.settle();
    s.log(1).refuseAppends = true;
    client.call("kv.put", put("second"));
    s.loop.settle();
    s.log(1).refuseAppends = false;
    expect(s.log(1).appends).toHaveLength(1);
    s.logs.commit();
    s.loop.settle();
    expect(s.log(1).appends).toHaveLength(2);
  });

  it("commands wait for a leader, and commit in the order of the calls", () => {
    const s = new Cluster(3);
    s.logs.depose();
    s.loop.settle();
    const client = s.client(2);
    const calls = [1, 2, 3].map(n => client.call("kv.put", put("k", `${n}`)));
    s.loop.advance(1_000);
    expect(calls.every(({ outcome }) => outcome === null)).toBe(true);
    s.logs.elect(s.log(3));
    const revisions = s.results(...calls).map(({ revision }) => revision);
    expect(revisions).toEqual([2, 3, 4]);
  });

  it("without a leader until its time is over, a command fails and is certain not to be applied", () => {
    const s = new Cluster(3);
    s.logs.depose();
    s.loop.settle();
    const call = s.client(2).call("kv.put", put("k"));
    expect(s.code(call)).toBe("UNAVAILABLE");
    s.logs.elect(s.log(1));
    s.loop.advance(10_000);
    expect(s.commandsCommitted().flat()).toEqual([]);
  });

  it("a deposed leader's uncommitted commands are proposed once more, in order, and applied once", () => {
    const s = new Cluster(3);
    s.logs.autoCommit = false;
    const client = s.client(1);
    const calls = [1, 2, 3].map(n => client.call("kv.put", put("k", `${n}`)));
    s.loop.advance(10);
    s.logs.elect(s.log(2));
    s.loop.settle();
    // Called after the deposition: it must not overtake the commands that are proposed again.
    calls.push(client.call("kv.put", put("k", "4")));
    s.logs.autoCommit = true;
    s.loop.advance(10);
    s.logs.commit();
    expect(s.results(...calls).map(({ revision }) => revision)).toEqual([2, 3, 4, 5]);
    expect(s.commandsCommitted().flat()).toHaveLength(4);
  });

  // A command held back for group commit is stored in two places; submitted from both, `kv.append`
  // would take effect twice.
  it("a leader that was paused during its deposition forwards each command once, also those that waited", () => {
    const s = new Cluster(3);
    s.logs.autoCommit = false;
    const client = s.client(1);
    const calls = [40, 60, 20].flatMap(count => {
      const turn = Array.from({ length: count }, () =>
        client.call("kv.append", { prefix: "p", value: "" }),
      );
      s.loop.settle();
      return turn;
    });
    expect(s.log(1).appends).toHaveLength(2); // the third waits for company
    s.logs.isolate(s.log(1));
    s.logs.elect(s.log(2));
    s.loop.settle();
    s.logs.wake(s.log(1));
    s.loop.advance(100);
    s.logs.autoCommit = true;
    s.logs.commit();
    const keys = s.results(...calls).map(({ key }) => key);
    s.loop.advance(1_000);
    expect(s.commandsCommitted().flat()).toHaveLength(120);
    expect(keys).toEqual(keys.toSorted());
    expect(s.replicas[0]!.coordinator.status().counters.proposals_pending).toBe(0);
  });

  it("commands submitted in one term are settled before another term's are submitted", () => {
    const s = new Cluster(3);
    s.logs.autoCommit = false;
    const client = s.client(1);
    const first = client.call("kv.put", put("k", "1"));
    s.loop.advance(10);
    s.log(1).lagging = true;
    s.logs.elect(s.log(2), true);
    s.logs.autoCommit = true;
    const second = client.call("kv.put", put("k", "2"));
    s.loop.advance(300);
    expect(s.commandsCommitted().flat()).toHaveLength(1);
    s.log(1).lagging = false;
    s.log(1).catchUp();
    expect(s.results(first, second).map(({ revision }) => revision)).toEqual([2, 3]);
  });

  it("with an identity added by the node, it is proposed again instead, and applied once", () => {
    const s = new Cluster(3);
    const client = s.numbered(2);
    s.result(client.call("kv.put", put("k")));
    s.logs.autoCommit = false;
    const calls = [1, 2].map(() => client.call("kv.put", put("k")));
    s.loop.advance(10);
    s.logs.elect(s.log(3), true);
    s.logs.autoCommit = true;
    s.logs.commit();
    s.logs.isolate(s.log(3));
    calls.push(client.call("kv.put", put("k")));
    s.loop.advance(10);
    s.logs.elect(s.log(1));
    expect(s.results(...calls).map(({ revision }) => revision)).toEqual([3, 4, 5]);
    expect(s.result(s.client(1).call("kv.get", { key: "k" })).version).toBe(4);
  });

  it("with a full table of requests, it is executed without the identity", () => {
    // So few bytes that a single row exhausts the table's share.
    const s = new Cluster(1, {}, { maxRequestClients: 1, maxStateBytes: 2_000 });
    for (const value of ["1", "2", "3"]) {
      expect(s.code(s.numbered().call("kv.put", put("k", value)))).toBe("ok");
    }
    expect(s.result(s.client().call("kv.get", { key: "k" }))).toMatchObject({ version: 3 });
  });

  it("a command that an isolated leader took has an unknown outcome, and is never sent twice", () => {
    const s = new Cluster(3);
    s.logs.isolate(s.log(1));
    const call = s.client(1).call("kv.put", put("k"));
    expect(s.code(call)).toBe("OUTCOME_UNKNOWN");
    s.logs.elect(s.log(2));
    s.logs.rejoin(s.log(1));
    s.loop.advance(10_000);
    expect(s.commandsCommitted().flat()).toEqual([]);
  });

  it("a request that was lost is sent again in the next stream, in order", () => {
    const s = new Cluster(3);
    let lose = 1;
    s.logs.askFate = () => (lose-- > 0 ? "lose" : "deliver");
    const client = s.client(2);
    const first = client.call("kv.put", put("k", "1"));
    s.loop.turn();
    const second = client.call("kv.put", put("k", "2"));
    expect(s.results(first, second).map(({ revision }) => revision)).toEqual([2, 3]);
    expect(s.commandsCommitted().flat()).toHaveLength(2);
  });

  it("a request whose response was lost is not sent again: the leader reports what it has", () => {
    const s = new Cluster(3);
    s.logs.autoCommit = false;
    let lose = 1;
    s.logs.askFate = () => (lose-- > 0 ? "lose answer" : "deliver");
    const client = s.client(2);
    const first = client.call("kv.put", put("k", "1"));
    s.loop.advance(300);
    const second = client.call("kv.put", put("k", "2"));
    s.loop.advance(300);
    s.logs.autoCommit = true;
    s.logs.commit();
    expect(s.results(first, second).map(({ revision }) => revision)).toEqual([2, 3]);
    expect(s.commandsCommitted().flat()).toHaveLength(2);
  });

  it("with the connection down for good, sent commands are unknown and unsent ones unavailable", () => {
    const s = new Cluster(3);
    s.logs.askFate = () => "lose";
    const client = s.client(2);
    const sent = client.call("kv.put", put("k", "1"));
    s.loop.advance(100);
    const unsent = client.call("kv.put", put("k", "2"));
    expect(s.code(sent)).toBe("OUTCOME_UNKNOWN");
    expect(s.code(unsent)).toBe("UNAVAILABLE");
  });

  it("an overloaded leader makes commands wait, not fail or overtake each other", () => {
    const s = new Cluster(3);
    s.log(1).refuseAppends = true;
    const near = s.client(1).call("kv.put", put("a"));
    const client = s.client(2);
    const far = [1, 2].map(n => client.call("kv.put", put("k", `${n}`)));
    s.loop.advance(500);
    far.push(client.call("kv.put", put("k", "3")));
    s.log(1).refuseAppends = false;
    const revisions = s.results(...far).map(({ revision }) => revision);
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
    expect(s.result(near).created).toBe(true);
    expect(s.commandsCommitted().flat()).toHaveLength(4);
  });

  it("no command overtakes a refused entry within the same iteration", () => {
    const s = new Cluster(1, { maxCommandsPerEntry: 1 });
    s.log(1).refuseNext = 1;
    const client = s.client();
    const calls = [1, 2, 3].map(n => client.call("kv.put", put("k", `${n}`)));
    expect(s.results(...calls).map(({ revision }) => revision)).toEqual([2, 3, 4]);
  });

  it("a request that arrives when its leader leads in a later term is not accepted", () => {
    const s = new Cluster(3);
    const call = s.client(2).call("kv.append", { prefix: "p", value: "" });
    s.loop.settle(); // the ask is on its way
    s.logs.elect(s.log(1));
    s.loop.settle();
    expect(s.log(1).leadership()).toMatchObject({ term: 2, serving: true });
    s.result(call);
    s.loop.advance(1_000);
    expect(s.commandsCommitted().flat()).toEqual(["kv.append"]);
  });

  it("commands for another term than the leader's are refused as a whole", () => {
    const s = new Cluster(3);
    const w = new Writer(nodeBytes);
    const taken = [0, 1, 2].map(term => {
      writeRpc(w, RPC.propose);
      writeStreamHead(w, term, 77, 1);
      w.count(0);
      w.count(1);
      w.array(Uint8Array.of(1, 2, 3));
      let answer: number | undefined;
      s.log(1).host.onRequest(s.log(2).id, w.finish(), ([first]) => {
        answer = first;
      });
      s.loop.settle();
      return answer;
    });
    expect(taken).toEqual([TAKEN.notLeader, TAKEN.all, TAKEN.notLeader]);
    expect(s.log(1).appends).toHaveLength(1);
  });

  it("beyond the limit a command is refused at once, and those before it are not affected", () => {
    const s = new Cluster(1, { maxPendingProposals: 3 });
    s.logs.depose();
    s.loop.settle();
    const client = s.client();
    const calls = [1, 2, 3, 4].map(n => client.call("kv.put", put(`k${n}`)));
    s.loop.settle();
    expect(s.code(calls[3]!)).toBe("OVERLOADED");
    s.logs.elect(s.log(1));
    s.results(...calls.slice(0, 3));
  });

  it("a command that a snapshot skipped is unknown; with an identity the table has its result", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    s.log(2).lagging = true;
    const client = s.client(2);
    const bare = client.call("kv.put", put("a"));
    const known = client.call("kv.put", put("b"), request(1));
    s.loop.advance(1_000);
    expect(s.commandsCommitted().flat()).toHaveLength(2);
    expect(s.log(1).snapshots.at(-1)?.done).toBe(true);
    s.log(2).jump(s.log(1));
    expect(s.code(bare)).toBe("OUTCOME_UNKNOWN");
    expect(s.result(known)).toEqual({ key: "b", revision: 3, created: true });
  });

  it.each([
    ["its time is over", "OUTCOME_UNKNOWN"],
    ["the node stops", "OUTCOME_UNKNOWN"],
  ])("a request that a snapshot may contain has an unknown outcome when %s first", (end, code) => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    s.log(2).lagging = true;
    const call = s.client(2).call("kv.put", put("b"), request(1));
    s.loop.advance(1_000);
    expect(s.log(1).snapshots.at(-1)?.done).toBe(true);
    s.logs.depose();
    s.log(2).jump(s.log(1));
    s.loop.advance(100);
    expect(call.outcome).toBeNull();
    if (end === "the node stops") s.replicas[1]!.stop(() => {});
    expect(s.code(call)).toBe(code);
  });

  // If it were reported as expired, the client would send it under a new number, and it would take
  // effect twice.
  it("a request that a snapshot contained, and whose response is forgotten, has an unknown outcome", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    s.log(2).lagging = true;
    const call = s.client(2).call("kv.put", put("b"), request(1));
    s.loop.advance(1_000);
    // In another request the client acknowledges the answers below 5.
    const later = { request: { ...request(5).request, low: 5 } };
    s.result(s.client(1).call("kv.put", put("c"), later));
    s.loop.advance(1_000);
    s.log(2).jump(s.log(1));
    s.log(2).lagging = false;
    expect(s.code(call)).toBe("OUTCOME_UNKNOWN");
    expect(s.code(s.client(1).call("kv.get", { key: "b" }))).toBe("ok");
  });

  // That proposal is bound to its term. If it were never settled, it would keep all later ones in
  // memory.
  it("a leader that steps down while it ends a lease does not affect later commands", () => {
    const s = new Cluster(3);
    const client = s.client(1);
    s.result(client.call("lease.grant", { ttlMs: 1_000 }));
    s.logs.isolate(s.log(1));
    s.loop.advance(1_200);
    const pending = () => s.replicas[0]!.coordinator.status().counters.proposals_pending;
    expect(pending()).toBe(1);
    s.log(1).see({ ...s.log(1).leadership(), leader: null, serving: false });
    expect(s.code(client.call("kv.put", put("k")))).toBe("UNAVAILABLE");
    expect(pending()).toBe(0);
  });

  it("the same request over two nodes takes effect once and has one response", () => {
    const s = new Cluster(3);
    const one = s.client(2).call("kv.append", { prefix: "p", value: "v" }, request(7));
    const two = s.client(3).call("kv.append", { prefix: "p", value: "v" }, request(7));
    const [a, b] = s.results(one, two);
    expect(a).toEqual(b);
  });

  it("a node that stops refuses what no log has received", () => {
    const s = new Cluster(1);
    s.logs.depose();
    s.loop.settle();
    const call = s.client().call("kv.put", put("k"));
    s.replicas[0]!.stop(() => {});
    expect(s.code(call)).toBe("SHUTTING_DOWN");
  });
});

describe("reads", () => {
  it("all reads of an iteration share one barrier, and serializable ones need none", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    s.result(client.call("kv.put", put("k")));
    const calls = Array.from({ length: 20 }, () => client.call("kv.get", { key: "k" }));
    s.results(...calls);
    expect(s.log(2).barriers).toBe(1);
    s.result(client.call("kv.get", { key: "k", consistency: "serializable" }));
    expect(s.log(2).barriers).toBe(1);
  });

  it("a read on a lagging follower waits for what was committed before it", () => {
    const s = new Cluster(3);
    s.log(2).lagging = true;
    s.result(s.client(1).call("kv.put", put("k", "new")));
    const read = s.client(2).call("kv.get", { key: "k" });
    s.loop.advance(100);
    expect(read.outcome).toBeNull();
    s.log(2).lagging = false;
    s.log(2).catchUp();
    expect(s.result(read).value).toBe("new");
  });

  it("a minority serves no linearizable read", () => {
    const s = new Cluster(3);
    s.logs.isolate(s.log(1));
    expect(s.code(s.client(1).call("kv.get", { key: "k" }))).toBe("UNAVAILABLE");
  });
});
