import { describe, expect, it } from "vitest";
import { Cluster } from "../../cluster.js";

const TTL = 10_000;

describe("a generated id", () => {
  const request = (number: number) => ({
    request: { client: "00000000000000c1", number, low: number },
  });
  const asks = {
    "lease.grant": { ttlMs: TTL },
    "lock.acquire": { name: "a", ttlMs: TTL },
  } as const;

  it.each(Object.keys(asks) as (keyof typeof asks)[])(
    "that exists already refuses %s by name, finally; another request gets another id",
    operation => {
      const s = new Cluster(3);
      const client = s.client(2);
      const taken = s.firstDrawnLease(2);
      s.log(2).lagging = true;
      s.result(s.client(1).call("lease.grant", { ttlMs: TTL, lease: taken }));
      const refused = client.call(operation, asks[operation], request(1));
      s.loop.settle();
      s.log(2).lagging = false;
      s.log(2).catchUp();
      expect(s.code(refused)).toBe("LEASE_EXISTS");
      expect(refused.outcome).toMatchObject({ failure: { details: { lease: taken } } });
      expect(s.code(client.call(operation, asks[operation], request(1)))).toBe("LEASE_EXISTS");
      expect(s.commandsCommitted().flat()).toHaveLength(3);
      expect(s.code(client.call(operation, asks[operation], request(2)))).toBe("ok");
    },
  );

  it("is not one that this node knows, and JSON keeps it", () => {
    const s = new Cluster(1);
    const taken = s.firstDrawnLease(1);
    s.result(s.client().call("lease.grant", { ttlMs: TTL, lease: taken }));
    const drawn = Array.from({ length: 50 }, () =>
      s.result(s.client().call("lease.grant", { ttlMs: TTL })),
    );
    for (const { lease } of drawn) {
      expect(lease).not.toBe(taken);
      expect(Number.isSafeInteger(Number.parseInt(lease, 16))).toBe(true);
    }
  });
});
