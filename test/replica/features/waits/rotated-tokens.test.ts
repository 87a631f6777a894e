/** A waiting request whose copy with a revoked token reaches the log through a lagging node. */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import type { CallContext } from "../../../../src/replica/coordinator/index.js";
import { ADMIN_TOKEN, type Asked, type Client, Cluster } from "../../cluster.js";

const NAME = "report";
const IDENTITIES = {
  WebSocket: { request: { client: "00000000000000c1", number: 7, low: 1 } },
  HTTP: { idempotencyKey: "order-42" },
} as const satisfies Record<string, CallContext>;

/** The old token is connected to node 3 and the new token to node 2. The lock `NAME/l` is held. */
class World extends Cluster {
  readonly old: Client;
  readonly fresh: Client;
  readonly lease: string;
  readonly heldKey: unknown;
  readonly #oldId: unknown;
  readonly #root: Client;

  constructor() {
    super(3);
    // The members first agree on the newest log entry format.
    this.loop.advance(1_000);
    this.#root = this.known({ token: ADMIN_TOKEN });
    for (const user of ["root", "ana"]) this.do("user.add", { user });
    this.do("user.grant", { user: "ana", role: "root" });
    const [old, fresh] = [1, 2].map(() => this.do("token.create", { user: "ana" }));
    this.do("auth.configure", { mode: "on" });
    this.do("job.define", { job: NAME, cron: "0 3 29 2 *" });
    this.heldKey = this.do("lock.acquire", { name: `${NAME}/l`, ttlMs: 60_000 }).key;
    this.#oldId = old!.id;
    this.old = this.known({ token: String(old!.token) }, 3);
    this.fresh = this.known({ token: String(fresh!.token) }, 2);
    this.lease = this.result(this.old.call("lease.grant", { ttlMs: 60_000 })).lease;
  }

  do(operation: OperationName, params: object): Record<string, unknown> {
    return { ...this.result(this.#root.call(operation, params as never)) };
  }

  /** Node 3 learns of the revocation only at `catchUp`, so it still proposes the old token's calls. */
  revokeOld(): void {
    this.log(3).lagging = true;
    this.do("token.revoke", { id: this.#oldId });
  }

  catchUp(): void {
    this.log(3).lagging = false;
    this.logs.deliver();
  }

  committed(kind: string): number {
    return this.commandsCommitted().flatMap(kinds => kinds.filter(one => one === kind)).length;
  }
}

const WAITS = [
  {
    operation: "queue.claim",
    subject: { name: NAME },
    offer: (s: World) => s.do("queue.push", { name: NAME, value: "a" }),
    work: { items: [{ value: "a", attempt: 1 }] },
  },
  {
    operation: "job.claim",
    subject: { job: NAME },
    offer: (s: World) => s.do("job.run", { job: NAME }),
    work: { attempt: 1 },
  },
  {
    operation: "lock.acquire",
    subject: { name: `${NAME}/l` },
    offer: (s: World) => s.do("lock.release", { key: s.heldKey }),
    work: { token: expect.any(Number) },
  },
] as const;

describe.each(
  WAITS.flatMap(wait =>
    Object.entries(IDENTITIES).map(([transport, identity]) => ({ ...wait, transport, identity })),
  ),
)("$operation over $transport", ({ operation, subject, offer, work, identity }) => {
  function send(s: World, client: Client): Asked<OperationName> {
    const params = { ...subject, lease: s.lease, waitMs: -1 };
    const asked = client.call(operation, params as never, identity);
    s.loop.advance(100);
    return asked;
  }

  it("succeeds with the new token after the log has rejected the old token", () => {
    const s = new World();
    s.revokeOld();
    const before = s.committed(operation);
    const rejected = send(s, s.old);
    expect(s.committed(operation)).toBe(before + 1);
    s.catchUp();
    expect(s.code(rejected)).toBe("NOT_AUTHENTICATED");
    const resent = send(s, s.fresh);
    offer(s);
    expect(s.result(resent)).toMatchObject(work);
  });

  it("keeps waiting with the new token if a copy with the old token arrives late", () => {
    const s = new World();
    s.revokeOld();
    const live = send(s, s.fresh);
    const before = s.committed(operation);
    send(s, s.old);
    s.catchUp();
    s.loop.advance(1_000);
    expect(s.committed(operation)).toBe(before + 1);
    expect(live.outcome).toBeNull();
    offer(s);
    expect(s.result(live)).toMatchObject(work);
  });

  it("gets the work that the old token's waiting copy can no longer take", () => {
    const s = new World();
    send(s, s.old);
    s.revokeOld();
    offer(s);
    s.catchUp();
    s.loop.advance(100);
    expect(s.result(send(s, s.fresh))).toMatchObject(work);
  });
});
