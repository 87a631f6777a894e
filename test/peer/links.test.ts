import { describe, expect, test } from "vitest";
import type { Connection } from "../../src/base/network.js";
import { addressOf } from "../../src/peer/index.js";
import { linkedPair, memory, type RecordingNode, text } from "./recording-node.js";

const LARGE = "x".repeat(1024 * 1024);

const upAndDown = (node: RecordingNode): string[] =>
  node.events.filter(event => !event.startsWith("refused"));

describe("a link", () => {
  test("connects all nodes, and transfers messages in order, in pieces of any size", () => {
    const { loop, node } = memory(7);
    const nodes = [node(1), node(2), node(3)];
    for (const one of nodes) one.start(nodes.filter(other => other !== one));
    const allUp = (): boolean => nodes.every(one => one.links.status().every(peer => peer.up));
    expect(loop.runUntil(allUp, 2_000)).toBe(true);
    const [a, b] = nodes as [RecordingNode, RecordingNode];
    for (let i = 0; i < 50; i++) a.links.send(b.id, a.heartbeat(b, i));
    loop.runUntil(() => b.messages.length === 50);
    expect(b.rounds).toEqual(Array.from({ length: 50 }, (_, i) => i));
    expect(upAndDown(a).toSorted()).toEqual(["up 2", "up 3"]);
  });

  test.each([{}, { isLoading: true }, { isLoading: false }])("reports %o in its pings", loading => {
    const { loop, node } = memory();
    const [a, b] = [node(1), node(2)];
    a.position = { process: 1, batches: 2, ...loading };
    a.start([b]);
    b.start([a]);
    loop.runUntil(() => b.positions.length > 0, 5_000);
    expect(b.positions[0]).toStrictEqual(a.position);
  });

  test("says how much log a node has before anything else, and tells it if the host refuses that", () => {
    const { loop, node } = memory();
    const [a, b] = [node(1), node(2)];
    a.position = { process: 2 ** 47 + 1, batches: 2 ** 40 };
    b.refusesPosition = { reason: "MEMBER_REPLACED", message: "an older copy" };
    a.start([b]);
    b.start([a]);
    expect(loop.runUntil(() => b.positions.length >= 3, 5_000)).toBe(true);
    expect(new Set(b.positions.map(position => JSON.stringify(position)))).toEqual(
      new Set([JSON.stringify(a.position)]),
    );
    a.links.send(b.id, a.heartbeat(b, 1));
    loop.advance(2_000);
    expect(b.messages).toEqual([]);
    expect(a.events).toContain("refused 2 by them: MEMBER_REPLACED");
    expect(b.events).toContain("refused 1 by us: MEMBER_REPLACED");
    b.refusesPosition = null;
    loop.runUntil(() => a.links.isUp(b.id) && b.links.isUp(a.id), 5_000);
    a.links.send(b.id, a.heartbeat(b, 2));
    loop.runUntil(() => b.messages.length > 0, 1_000);
    expect(b.rounds).toEqual([2]);
  });

  test("sends everything of one iteration in one write, and at once on flush", () => {
    const world = memory();
    const network = world.network.host("host1");
    const writes: number[] = [];
    const counting: typeof network = {
      listen: (at, accepted, done) =>
        network.listen(at, one => accepted(counted(one, writes) as Connection), done),
      connect: (...[to, ms, done]: Parameters<typeof network.connect>) =>
        network.connect(to, ms, (error, connection) => done(error, counted(connection, writes))),
    };
    const b = world.node(2);
    const spied = world.node(1);
    const a = new (spied.constructor as typeof RecordingNode)(1, spied.address, {
      network: counting,
      clock: world.loop,
      endOfTurn: world.loop,
    });
    a.start([b]);
    b.start([a]);
    world.loop.runUntil(() => a.links.isUp(b.id));
    world.loop.settle();
    writes.length = 0;
    for (let i = 0; i < 100; i++) a.links.send(b.id, a.heartbeat(b, i));
    expect(writes).toHaveLength(0);
    world.loop.settle();
    expect(writes).toHaveLength(1);
    a.links.send(b.id, a.heartbeat(b, 100));
    a.links.flush();
    expect(writes).toHaveLength(2);
    world.loop.settle();
    expect(b.rounds).toHaveLength(101);
    expect(writes).toHaveLength(2);
  });

  test.each([true, false])("lets nothing urgent wait behind data (answered: %s)", answered => {
    const { loop, network, a, b } = linkedPair();
    if (answered) b.onAsk = (question, answer) => answer(text(question === "large" ? LARGE : "ok"));
    network.bytesEachMs = () => 125;
    loop.advance(500);
    const done: string[] = [];
    const ask = (question: string, isUrgent: boolean): void =>
      a.links.request(b.id, text(question), () => done.push(question.slice(0, 9)), isUrgent);
    // Takes 8 s in either direction.
    ask(answered ? "large" : LARGE, false);
    loop.advance(100);
    for (const [from, to] of [[a, b] as const, [b, a] as const])
      from.links.send(to.id, from.heartbeat(to, 1));
    ask("keepalive", true);
    loop.advance(100);
    expect([a.rounds, b.rounds, done]).toEqual([[1], [1], ["keepalive"]]);
    loop.advance(4_000);
    expect([a.events, b.events]).toEqual([["up 2"], ["up 1"]]);
  });

  test("whose peer's process dies is reported as down at once, and once; and returns soon", () => {
    const { loop, network, a, b, node } = linkedPair();
    network.crash("host2");
    loop.settle();
    expect(a.events).toEqual(["up 2", "down 2 by them"]);
    expect(a.links.send(b.id, a.heartbeat(b, 1))).toBe(false);
    loop.advance(10_000);
    const again = node(2).start([a]);
    const start = loop.monotonicMs();
    expect(loop.runUntil(() => a.links.isUp(b.id), 1_000)).toBe(true);
    expect(loop.monotonicMs() - start).toBeLessThan(20);
    expect(a.events).toEqual(["up 2", "down 2 by them", "up 2"]);
    loop.settle();
    expect(again.events).toEqual(["up 1"]);
  });

  test("that breaks is down on both sides once, and up again within 100 ms", () => {
    const { loop, network, a, b } = linkedPair();
    for (let i = 1; i <= 5; i++) {
      network.reset("host1", "host2");
      const start = loop.monotonicMs();
      loop.turn();
      expect(loop.runUntil(() => a.links.isUp(b.id) && b.links.isUp(a.id), 200)).toBe(true);
      expect(loop.monotonicMs() - start).toBeLessThanOrEqual(100);
      loop.advance(500);
      for (const node of [a, b]) {
        expect(node.events).toHaveLength(1 + 2 * i);
        node.events.forEach((event, at) => {
          expect(event.startsWith(at % 2 === 0 ? "up" : "down")).toBe(true);
        });
      }
    }
    expect(a.events[1]).toBe("down 2 by them");
  });

  test.each(["host1", "host2"])(
    "cut in the middle of a frame from %s delivers whole frames alone, and recovers",
    from => {
      for (let bytes = 0; bytes < 140; bytes += 7) {
        const { loop, network, a, b } = linkedPair(bytes + 1);
        network.cutAfter(from, from === "host1" ? "host2" : "host1", bytes);
        for (let i = 0; i < 5; i++) a.links.send(b.id, a.heartbeat(b, i));
        for (let i = 0; i < 5; i++) b.links.send(a.id, b.heartbeat(a, i));
        loop.advance(2_000);
        for (const node of [a, b])
          expect(node.rounds).toEqual([0, 1, 2, 3, 4].slice(0, node.rounds.length));
        expect(a.links.isUp(b.id) && b.links.isUp(a.id)).toBe(true);
        expect(a.events).toEqual(["up 2", "down 2 by them", "up 2"]);
      }
    },
  );

  test("that becomes silent, even in one direction, is closed after the silent ticks; and recovers", () => {
    for (const oneWay of [true, false]) {
      const { loop, network, a, b } = linkedPair();
      network.silence("host2", "host1");
      if (!oneWay) network.silence("host1", "host2");
      loop.advance(1_000);
      expect(a.links.isUp(b.id)).toBe(true);
      loop.advance(1_000);
      expect(a.events).toEqual(["up 2", "down 2 by us"]);
      loop.advance(10_000);
      network.heal();
      expect(loop.runUntil(() => a.links.isUp(b.id) && b.links.isUp(a.id), 4_500)).toBe(true);
      loop.advance(5_000);
      expect(a.events).toEqual(["up 2", "down 2 by us", "up 2"]);
    }
  });

  test("whose peer returns before its loss was noticed is down and up again", () => {
    const { loop, network, a, node } = linkedPair();
    network.vanish("host2");
    const again = node(2).start([a]);
    expect(loop.runUntil(() => again.links.isUp(a.id), 100)).toBe(true);
    loop.advance(10_000);
    expect(a.events).toEqual(["up 2", "down 2 by them", "up 2"]);
    expect(again.events).toEqual(["up 1"]);
  });

  test("stays up while it is idle", () => {
    const { loop, a, b } = linkedPair();
    loop.advance(60_000);
    expect([a.events, b.events]).toEqual([["up 2"], ["up 1"]]);
  });

  test("to an unreachable peer is retried at limited intervals, and reports the reason", () => {
    const { loop, node, network } = memory();
    const b = node(2);
    const a = node(1).start([b]);
    let dials = 0;
    loop.advance(30_000);
    expect(a.links.status()[0]).toMatchObject({ id: 2, up: false });
    expect(a.links.status()[0]?.problem).toContain("host2:2380");
    network.host("host2").listen(
      b.address,
      connection => {
        dials++;
        connection.destroy();
      },
      () => undefined,
    );
    loop.advance(20_000);
    expect(dials).toBeGreaterThan(18);
    expect(dials).toBeLessThan(45);
  });

  test("with a connection in one direction only is not up, and reports what is missing", () => {
    const { loop, node } = memory();
    const a = node(1);
    const b = node(2);
    a.start([b]);
    b.start([]);
    b.links.setPeers([{ id: a.id, name: "node1", addresses: [{ host: "host1", port: 1 }] }]);
    loop.advance(10_000);
    expect([a.events, b.events]).toEqual([[], []]);
    expect(a.links.status()[0]?.problem).toContain("has not connected back");
    expect(b.links.status()[0]?.problem).toContain("host1:1");
    expect([a.links.isHalfUp(b.id), b.links.isHalfUp(a.id)]).toEqual([true, true]);
    expect(a.links.send(b.id, a.heartbeat(b, 1))).toBe(true);
    b.links.setPeers([{ id: a.id, name: "node1", addresses: [a.address] }]);
    expect(loop.runUntil(() => a.links.isUp(b.id) && b.links.isUp(a.id), 1_500)).toBe(true);
    expect(a.links.isHalfUp(b.id)).toBe(false);
    expect(a.events).toEqual(["up 2"]);
  });

  test("whose backlog is full drops further messages and reports that", () => {
    const { loop, network, a, b } = linkedPair(undefined, { maxPeerBacklogBytes: 10_000 });
    network.silence("host1", "host2");
    let sent = 0;
    while (a.links.send(b.id, a.heartbeat(b, sent))) {
      sent++;
      if (sent % 100 === 0) a.links.flush();
      expect(sent).toBeLessThan(10_000);
    }
    network.heal();
    loop.settle();
    expect(b.rounds).toEqual(Array.from({ length: sent }, (_, i) => i));
    expect(a.links.send(b.id, a.heartbeat(b, 1))).toBe(true);
  });

  test("left out by setPeers ends without an event, and its node is unknown then", () => {
    const { loop, a, b } = linkedPair();
    a.links.setPeers([]);
    loop.advance(3_000);
    expect(a.events).toEqual(["up 2"]);
    expect(b.events).toEqual(["up 1", "down 1 by them", "refused 1 by them: UNKNOWN_MEMBER"]);
    expect(a.unknownPeers[0]).toMatchObject({
      reason: "UNKNOWN_MEMBER",
      identity: { name: "node2" },
    });
    a.links.setPeers([{ id: b.id, name: "node2", addresses: [b.address] }]);
    expect(loop.runUntil(() => a.links.isUp(b.id), 1_500)).toBe(true);
  });

  test("stop closes everything, and no event follows", () => {
    const { loop, network, a, b } = linkedPair();
    let answer: unknown = "none yet";
    let stopped = false;
    b.onAsk = () => undefined;
    a.links.request(b.id, new Uint8Array(1), bytes => {
      answer = bytes;
    });
    a.links.stop(() => {
      stopped = true;
    });
    loop.settle();
    expect([stopped, answer]).toEqual([true, null]);
    expect(a.events).toEqual(["up 2"]);
    expect(b.events).toEqual(["up 1", "down 1 by them"]);
    b.links.stop(() => undefined);
    loop.advance(10_000);
    expect(network.openConnections).toBe(0);
  });

  test("connects to the host in the URL", () => {
    expect(addressOf("http://127.0.0.1:2380")).toEqual({ host: "127.0.0.1", port: 2380 });
    expect(addressOf("https://[::1]:2380/")).toEqual({ host: "::1", port: 2380 });
    expect(addressOf("http://node-a.example:80")).toEqual({ host: "node-a.example", port: 80 });
    for (const bad of ["", "http://a", "a:1", "http://a:0", "http://a:65536", "http://a:1/x"]) {
      expect(addressOf(bad)).toBeNull();
    }
  });
});

function counted(connection: Connection | null, writes: number[]): Connection | null {
  if (connection === null) return null;
  const write = connection.write.bind(connection);
  connection.write = parts => {
    writes.push(parts.length);
    return write(parts);
  };
  return connection;
}
