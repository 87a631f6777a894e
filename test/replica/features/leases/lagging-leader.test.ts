/**
 * A leader that applies entries later than its followers must not contradict what their clients
 * read.
 */
import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

const TTL = 1_000;

test("a lease that the leader has not applied yet is not reported as ended", () => {
  const s = new Cluster(3);
  const client = s.client(2);
  s.log(1).lagging = true;
  const { lease } = s.result(client.call("lease.grant", { ttlMs: TTL }));
  const kept = client.call("lease.keepalive", { lease });
  const shown = client.call("lease.get", { lease });
  s.loop.advance(200);
  expect(kept.outcome).toBeNull();
  expect(shown.outcome).toBeNull();
  s.log(1).lagging = false;
  s.log(1).catchUp();
  expect(s.result(kept)).toEqual({ lease, ttlMs: TTL, remainingMs: TTL });
  expect(s.result(shown)).toMatchObject({ lease, ttlMs: TTL });
});
