/**
 * A waiting request that its client resends after a connection broke on the client's side only. The
 * first copy stays on a dead connection, whose responses no client receives.
 */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import type { CallContext } from "../../../../src/replica/coordinator/index.js";
import { RPC } from "../../../../src/replica/kernel/rpc/wire.js";
import { ADMIN_TOKEN, type Asked, type Client, Cluster } from "../../cluster.js";

const NAME = "report";
const TTL_MS = 60_000;
const IDENTITIES = {
  WebSocket: { request: { client: "00000000000000c1", number: 7, low: 1 } },
  HTTP: { idempotencyKey: "order-42" },
} as const satisfies Record<string, CallContext>;
type Transport = keyof typeof IDENTITIES;
const TRANSPORTS = Object.keys(IDENTITIES) as Transport[];

interface Copy {
  readonly client: Client;
  readonly asked: Asked<OperationName>;
}

/** Three nodes, a lease that outlives the test, and a job that runs only on demand. */
class World extends Cluster {
  readonly lease: string;
  readonly #transport: Transport;

  constructor(transport: Transport) {
    super(3, { snapshotAfterBytes: 1 });
    this.#transport = transport;
    // The members first agree on the newest log entry format.
    this.loop.advance(1_000);
    this.lease = String(this.do("lease.grant", { ttlMs: TTL_MS }).lease);
    this.do("job.define", { job: NAME, cron: "0 3 29 2 *" });
  }

  do(operation: OperationName, params: object): Record<string, unknown> {
    return { ...this.result(this.client().call(operation, params as never)) };
  }

  /** Sends a copy of the request over a new connection, and lets it reach the log. */
  send(node: number, operation: OperationName, params: object): Copy {
    const client = this.#transport === "HTTP" ? this.caller(node) : this.client(node);
    const asked = client.call(operation, params as never, IDENTITIES[this.#transport]);
    this.loop.advance(100);
    return { client, asked };
  }

  /** The node notices that the copy's connection has closed. */
  close({ client }: Copy): void {
    client.connection.close(false);
    this.loop.advance(100);
  }
}

const CLAIMS = [
  {
    operation: "queue.claim",
    subject: { name: NAME },
    offer: (s: World) => s.do("queue.push", { name: NAME, value: "a" }),
    work: { items: [{ value: "a", attempt: 1 }] },
    taken: (s: World) => s.do("queue.inspect", { name: NAME }).claimed,
  },
  {
    operation: "job.claim",
    subject: { job: NAME },
    offer: (s: World) => s.do("job.run", { job: NAME }),
    work: { attempt: 1 },
    taken: (s: World) => (s.do("lock.list", {}).locks as unknown[]).length,
  },
] as const;

describe.each(CLAIMS.flatMap(claim => TRANSPORTS.map(transport => ({ ...claim, transport }))))(
  "$operation over $transport",
  ({ operation, subject, offer, work, taken, transport }) => {
    const send = (s: World, node: number, waitMs = -1): Copy =>
      s.send(node, operation, { ...subject, lease: s.lease, waitMs });

    it.each([
      ["the same", 1],
      ["another", 2],
    ])(
      "the copy on %s node receives the work, and keeps it when the dead connection closes",
      (_where, node) => {
        const s = new World(transport);
        const dead = send(s, 1);
        const live = send(s, node);
        offer(s);
        expect(s.result(live.asked)).toMatchObject(work);
        s.close(dead);
        expect(taken(s)).toBe(1);
      },
    );

    it("the live copy receives work that a delayed claim of the dead copy obtains", () => {
      const s = new World(transport);
      s.log(3).lagging = true;
      const live = send(s, 3);
      offer(s);
      // The live copy's node has not seen the work, and then sees it claimed.
      const dead = send(s, 1);
      expect(s.result(dead.asked)).toMatchObject(work);
      s.log(3).lagging = false;
      s.logs.deliver();
      expect(s.result(live.asked)).toMatchObject(work);
    });

    it("the live copy receives the work if a snapshot skipped the dead copy's claim", () => {
      const s = new World(transport);
      const live = send(s, 3);
      s.log(3).lagging = true;
      offer(s);
      expect(s.result(send(s, 1).asked)).toMatchObject(work);
      s.loop.advance(1_000);
      s.log(3).jump(s.log(1));
      expect(s.result(live.asked)).toMatchObject(work);
    });

    it("a live copy that a delayed dead copy displaces is told to resend, and then gets the work", () => {
      const s = new World(transport);
      const live = send(s, 2);
      send(s, 1);
      expect(s.code(live.asked)).toBe("OUTCOME_UNKNOWN");
      const again = send(s, 2);
      offer(s);
      expect(s.result(again.asked)).toMatchObject(work);
    });

    it.each(["cancelled", "disconnected"])(
      "the dead copy takes no work after the live copy was %s",
      how => {
        const s = new World(transport);
        send(s, 1);
        const live = send(s, 2);
        if (how === "cancelled") {
          live.asked.call.cancel();
          expect(s.code(live.asked)).toBe("CANCELLED");
        }
        s.close(live);
        offer(s);
        s.loop.advance(1_000);
        expect(taken(s)).toBe(0);
      },
    );

    it("a copy that arrives after the wait has ended is answered at once, with one log entry", () => {
      const s = new World(transport);
      const first = send(s, 1, 50_000);
      first.asked.call.cancel();
      expect(s.code(first.asked)).toBe("CANCELLED");
      const claims = (): number =>
        s.commandsCommitted().flatMap(kinds => kinds.filter(kind => kind === operation)).length;
      const before = claims();
      const late = send(s, 2, 50_000);
      expect(late.asked.outcome).not.toBeNull();
      expect(claims()).toBe(before + 1);
    });

    it("the live copy waits on after the dead copy's time limit and disconnect", () => {
      const s = new World(transport);
      const dead = send(s, 1, 2_000);
      s.loop.advance(1_000);
      const live = send(s, 2, 2_000);
      s.loop.advance(1_200);
      s.close(dead);
      offer(s);
      expect(s.result(live.asked)).toMatchObject(work);
    });
  },
);

it("claims of two users with the same Idempotency-Key both keep waiting", () => {
  const s = new World("HTTP");
  const tokens = ["root", "ana"].map(user => {
    s.do("user.add", { user });
    s.do("user.grant", { user, role: "root" });
    return String(s.do("token.create", { user }).token);
  });
  s.do("auth.configure", { mode: "on" });
  const claims = tokens.map(token => {
    const params = { name: NAME, ttlMs: TTL_MS, waitMs: -1 };
    const asked = s.known({ token }).call("queue.claim", params, IDENTITIES.HTTP);
    s.loop.advance(100);
    return asked;
  });
  const items = [{ value: "a" }, { value: "b" }];
  s.result(s.known({ token: ADMIN_TOKEN }).call("queue.push", { name: NAME, items }));
  expect(s.results(...claims)).toMatchObject(items.map(item => ({ items: [item] })));
});

it("a lock whose lease cannot be renewed for minRemainingMs stays held, and a retry receives it", () => {
  const s = new World("HTTP");
  s.loop.advance(10_000);
  const params = { name: NAME, lease: s.lease, minRemainingMs: TTL_MS - 2_000 };
  const renewals: unknown[] = [RPC.keepAliveWithDeadlines, RPC.uncheckedKeepAlive];
  s.logs.askFate = (_from, _to, question) => (renewals.includes(question[1]) ? "lose" : "deliver");
  expect(s.code(s.send(2, "lock.acquire", params).asked)).toBe("OUTCOME_UNKNOWN");
  s.logs.askFate = () => "deliver";
  expect(s.code(s.send(2, "lock.acquire", params).asked)).toBe("ok");
});

describe.each(TRANSPORTS)("locks over %s", transport => {
  /** Returns a world in which another client holds the lock, and a function that releases it. */
  function contended(): { s: World; release: () => void } {
    const s = new World(transport);
    const { key } = s.do("lock.acquire", { name: NAME, ttlMs: TTL_MS });
    return { s, release: () => void s.do("lock.release", { key }) };
  }
  const holders = (s: World): unknown => s.do("lock.inspect", { name: NAME }).holders;

  describe.each(["lock.acquire", "election.campaign"] as const)("%s", operation => {
    const send = (s: World, node: number, more: object = {}): Copy =>
      s.send(node, operation, { name: NAME, lease: s.lease, waitMs: -1, ...more });

    it.each(["before", "after"])(
      "the live copy gets the lock if the dead connection closes %s the grant",
      when => {
        const { s, release } = contended();
        const dead = send(s, 1);
        const live = send(s, 2);
        if (when === "before") s.close(dead);
        release();
        expect(s.code(live.asked)).toBe("ok");
        s.close(dead);
        expect(holders(s)).toMatchObject([{ lease: s.lease }]);
      },
    );

    it("the end of the dead copy's poll leaves the request in the queue", () => {
      const { s, release } = contended();
      const dead = send(s, 1, { pollMs: 500 });
      const live = send(s, 2, { pollMs: 5_000 });
      expect(s.result(dead.asked)).toMatchObject({ waiting: true });
      release();
      expect(s.result(live.asked)).toMatchObject({ name: NAME, lease: s.lease });
    });

    it("the dead copy takes no lock after the live copy was cancelled", () => {
      const { s, release } = contended();
      send(s, 1);
      const live = send(s, 2);
      live.asked.call.cancel();
      expect(s.code(live.asked)).toBe("CANCELLED");
      release();
      expect(holders(s)).toEqual([]);
    });

    it("a dead copy that finds less than minRemainingMs left does not release a delivered lock", () => {
      const { s, release } = contended();
      const enough = { minRemainingMs: TTL_MS - 2_000 };
      send(s, 3, enough);
      const live = send(s, 2, enough);
      s.log(3).lagging = true;
      release();
      expect(s.code(live.asked)).toBe("ok");
      s.loop.advance(3_000);
      s.log(3).lagging = false;
      s.logs.deliver();
      s.loop.advance(1_000);
      expect(holders(s)).toMatchObject([{ lease: s.lease }]);
    });

    it("a request with less than minRemainingMs left gets the lock with a renewed lease", () => {
      const s = new World(transport);
      s.loop.advance(10_000);
      const { asked } = send(s, 2, { minRemainingMs: TTL_MS - 2_000 });
      expect(s.code(asked)).toBe("ok");
      expect(s.do("lease.get", { lease: s.lease }).remainingMs).toBeGreaterThan(TTL_MS - 2_000);
    });
  });

  it("both copies of slot.claim get the same claim, which outlives the dead connection", () => {
    const s = new World(transport);
    const params = { job: "other", slot: 1_000, lease: s.lease };
    const [dead, live] = [s.send(1, "slot.claim", params), s.send(2, "slot.claim", params)];
    const { key } = s.result(dead.asked) as { key: string };
    expect(s.result(live.asked)).toMatchObject({ key });
    s.close(dead);
    expect(s.do("lock.check", { key })).toMatchObject({ held: true });
  });

  it("the live copy of lock.break is answered after the dead connection has closed", () => {
    const s = new World(transport);
    const { key } = s.do("lock.acquire", { name: NAME, ttlMs: TTL_MS });
    const [dead, live] = [s.send(1, "lock.break", { key }), s.send(1, "lock.break", { key })];
    s.close(dead);
    expect(live.asked.outcome).toBeNull();
    s.do("lock.release", { key });
    expect(s.result(live.asked)).toEqual({ broken: false, ended: { reason: "released" } });
  });
});
