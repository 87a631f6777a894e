/** A holder that waits for the lock that it holds. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, it } from "vitest";
import { Cluster } from "../cluster.js";

const name = "catalog";
const SHARED = { mode: "shared" } as const;
const BEHIND_WRITER =
  /The holder web2 has itself been waiting for this lock for .*, behind the writer editor, which waits for that holder\. If its requests are nested, this is a deadlock/;

function start() {
  const s = new Cluster(1);
  s.loop.advance(3_000);
  const leases = new Map<string, string>();
  const request = (owner: string, more: Partial<ParamsOf<"lock.acquire">> = {}): void => {
    const lease =
      leases.get(owner) ??
      s.result(s.client().call("lease.grant", { ttlMs: 3_600_000, owner })).lease;
    leases.set(owner, lease);
    const params = { name, lease, waitMs: -1, ...more } as ParamsOf<"lock.acquire">;
    s.client().call("lock.acquire", params);
    s.loop.advance(100);
  };
  const explain = () => s.result(s.client().call("diagnosis.explain", { name }));
  const exceedHold = (): string | undefined => {
    s.result(s.client().call("diagnosis.expect", { kind: "lock", name, holdMs: 1_000 }));
    s.loop.advance(5_000);
    const { findings } = s.result(s.client().call("diagnosis.list", {}));
    return findings.find(({ code }) => code === "wait-long")?.cause;
  };
  return { request, explain, exceedHold };
}

it("reports a reader whose second request is behind a writer", () => {
  const { request, explain, exceedHold } = start();
  request("web1", SHARED);
  request("web2", SHARED);
  request("editor");
  request("web3", SHARED);
  expect(explain().answer).not.toContain("itself");
  request("web2", SHARED);
  expect(explain()).toMatchObject({
    answer: expect.stringMatching(BEHIND_WRITER),
    needsPerson: false,
  });
  expect(exceedHold()).toMatch(BEHIND_WRITER);
  expect(explain().answer.match(/itself/g)).toHaveLength(1);
});

it("names no writer if the reader's own request is the first writer", () => {
  const { request, explain } = start();
  request("web1", SHARED);
  request("web1");
  request("editor");
  expect(explain().answer).toMatch(/web1 has itself been waiting for this lock for [^,]*\. If /);
});

it("reports the wait of an exclusive holder only once the hold is too long", () => {
  const { request, explain, exceedHold } = start();
  for (const owner of ["web1", "web2", "web1"]) request(owner);
  expect(explain().answer).not.toContain("itself");
  expect(exceedHold()).toMatch(/web1 has itself been waiting for this lock for [^,]*\. If /);
});

it("does not connect the requests of two actors", () => {
  const { request, exceedHold } = start();
  request("web1", { ...SHARED, actor: "one" });
  request("editor");
  request("web1", { ...SHARED, actor: "two" });
  expect(exceedHold()).toMatch(/2 requests have been waiting for [^.]*\.$/);
});

it("does not report the holder of a permit", () => {
  const { request, exceedHold } = start();
  for (const owner of ["web1", "web2", "web1"]) request(owner, { permits: 2 });
  expect(exceedHold()).toMatch(/1 request has been waiting for [^.]*\.$/);
});
