/** Lists and answers for people who look at a cluster, by what they may see. */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { type Asked, type Client, Cluster } from "../cluster.js";

const TTL = 60_000;

function upgraded(nodes = 3): Cluster {
  const s = new Cluster(nodes);
  s.loop.advance(3_000);
  return s;
}

const lease = (client: Client, s: Cluster, owner: string): string =>
  s.result(client.call("lease.grant", { ttlMs: TTL, owner })).lease;

const take = (s: Cluster, name: string, on: string) =>
  s.result(s.client(2).call("lock.acquire", { name, lease: on }));
const queueUp = (s: Cluster, name: string, on: string) => {
  s.client(3).call("lock.acquire", { name, lease: on, waitMs: -1 });
  s.loop.advance(100);
};

const explain = (s: Cluster, name: string, client = s.client()) =>
  s.result(client.call("diagnosis.explain", { name }));

describe("an explanation", () => {
  it("follows a holder that itself waits to the lock that is the cause", () => {
    const s = upgraded();
    const [a, b, c] = ["web1", "web2", "web3"].map(owner => lease(s.client(), s, owner));
    take(s, "gpu", a as string);
    take(s, "jobs/1", b as string);
    queueUp(s, "gpu", b as string);
    queueUp(s, "jobs/1", c as string);
    const found = explain(s, "jobs/1");
    expect(found.answer).toMatch(
      /^It has been held by web2 for .* ms; the last keep-alive was .* ago, .* 1 request has been waiting .* The holder has itself been waiting for gpu for /,
    );
    expect(found).toMatchObject({ needsPerson: false, command: "holdfast why gpu" });
  });

  it("does not blame a lock for which the holder is only a standby", () => {
    const s = upgraded();
    const [a = "", b = ""] = ["web1", "web2"].map(owner => lease(s.client(), s, owner));
    take(s, "shard/1", a);
    take(s, "shard/2", b);
    queueUp(s, "shard/1", b);
    queueUp(s, "shard/2", a);
    s.result(
      s.client().call("diagnosis.expect", { kind: "lock", name: "shard/2", permanent: true }),
    );
    const found = explain(s, "shard/1");
    expect(found.answer).not.toContain("itself");
    expect(found.command).toBe("holdfast who shard/1");
  });

  it("names what is similar to a name that nobody uses", () => {
    const s = upgraded();
    const on = lease(s.client(), s, "web1");
    for (const name of ["jobs/nightly-report", "jobs/import"]) take(s, name, on);
    s.result(s.client().call("queue.push", { name: "reports", value: "" }));
    expect(explain(s, "jobs/nigthly-report").similar).toEqual([
      { kind: "lock", name: "jobs/nightly-report" },
    ]);
    expect(explain(s, "report").similar.map(({ name }) => name)).toEqual([
      "reports",
      "jobs/nightly-report",
    ]);
    expect(explain(s, "report").command).toBe("holdfast why reports");
    const find = s.client().call("diagnosis.find", { text: "REPORT", limit: 1 });
    expect(s.result(find)).toEqual({ matches: [{ kind: "queue", name: "reports" }], more: true });
  });

  it("quotes names for a shell, and leaves out a command that nobody could type", () => {
    const s = upgraded();
    const on = lease(s.client(), s, "web1");
    const commands = ["it's", "$(reboot)", "a\nb", "\u00ff"].map(name => {
      take(s, name, on);
      return explain(s, name).command;
    });
    expect(commands).toEqual([
      "holdfast who 'it'\\''s'",
      "holdfast who '$(reboot)'",
      undefined,
      undefined,
    ]);
  });
});

it("locks are listed with the longest wait first, in pages, by a part of the name", () => {
  const s = upgraded();
  const [a, b] = [lease(s.client(), s, "a"), lease(s.client(), s, "b")];
  for (const name of ["x/1", "x/2", "x/3", "y/1"]) {
    take(s, name, a);
    s.loop.advance(50);
  }
  for (const name of ["x/3", "x/2"]) queueUp(s, name, b);
  const list = (more: object) =>
    s.result(s.client(3).call("lock.list", { orderBy: "wait", ...more }));
  expect(list({}).locks.map(({ name }) => name)).toEqual(["x/3", "x/2", "x/1", "y/1"]);
  expect(list({}).locks[0]).toMatchObject({
    waitingMs: expect.any(Number),
    holders: [{ owner: "a", ttlMs: TTL, aliveMs: expect.any(Number) }],
  });
  const page = list({ search: "X/", skip: 1, limit: 1 });
  expect(page).toMatchObject({ locks: [{ name: "x/2" }], total: 3, more: true });
});

it("locks that are ordered by wait are filtered by owner", () => {
  const s = upgraded();
  for (const owner of ["a", "b"]) take(s, `of-${owner}`, lease(s.client(), s, owner));
  const found = s.result(s.client().call("lock.list", { orderBy: "wait", owner: "b" }));
  expect(found).toMatchObject({ locks: [{ name: "of-b" }], total: 1 });
});

it("lists of locks and clients with long names are truncated at 4 MiB and can be continued", () => {
  const s = upgraded(1);
  const client = s.client();
  for (let n = 0; n < 11; n++) {
    const on = lease(client, s, "a");
    client.call("lock.acquire", { name: "gpu", lease: on, waitMs: -1 });
    for (let k = 0; k < 99; k++)
      client.call("lock.acquire", { name: `${n}/${k}`.padEnd(4_000, "x"), lease: on });
    s.loop.advance(200);
  }
  s.loop.advance(1_500);
  for (const params of [{}, { name: "gpu" }]) {
    const { clients, more, next: after = "" } = s.result(client.call("client.list", params));
    const rest = s.result(client.call("client.list", { ...params, after }));
    expect.soft([clients.length, more, rest.clients.length]).toEqual([10, true, 1]);
  }
  const byWait = (params: object) => client.call("lock.list", { orderBy: "wait", ...params });
  const { locks, more } = s.result(byWait({ skip: 100, limit: 1_000 }));
  expect.soft([locks.length < 600, more]).toEqual([true, true]);
  expect(s.code(byWait({ owner: "a" }))).toBe("INVALID_PARAMETER");
});

it("a list of elections with large values is truncated at 4 MiB", () => {
  const s = upgraded(1);
  const value = "v".repeat(1_400_000);
  for (const name of ["a", "b", "c"])
    s.result(s.client().call("election.campaign", { name, ttlMs: TTL, value }));
  s.loop.advance(1_500);
  const { elections, more } = s.result(s.client().call("election.list", {}));
  expect([elections.map(({ name }) => name), more]).toEqual([["a", "b"], true]);
});

it("a released lock is found by its name, and is not in the list", () => {
  const s = upgraded();
  const on = lease(s.client(), s, "a");
  take(s, "kept", on);
  const { key } = take(s, "released", on) as { readonly key: string };
  s.result(s.client().call("lock.release", { key }));
  s.loop.advance(1_500);
  const found = s.result(s.client().call("lock.list", { orderBy: "wait" }));
  expect(found).toMatchObject({ locks: [{ name: "kept" }], total: 1 });
  const { matches } = s.result(s.client().call("diagnosis.find", { text: "releas" }));
  expect(matches).toEqual([{ kind: "lock", name: "released" }]);
});

it("clients are listed with what each holds and waits for", () => {
  const s = upgraded();
  const [a, b] = [lease(s.client(), s, "web1"), lease(s.client(), s, "web2")];
  take(s, "gpu", a);
  take(s, "jobs/1", b);
  queueUp(s, "gpu", b);
  // A lock as etcd's clients make it, and a key that is none.
  for (const key of [`etcd/${b}`, `etcd/x${b}`])
    s.result(s.client().call("kv.put", { key, lease: b }));
  s.client(2).call("queue.claim", { name: "mails", lease: b, waitMs: -1 });
  s.loop.advance(2_000);
  const list = (params: ParamsOf<"client.list">) =>
    s.result(s.client().call("client.list", params));
  expect(list({ search: "WEB2" }).clients).toMatchObject([
    {
      owner: "web2",
      holds: [
        { kind: "lock", name: "etcd" },
        { kind: "lock", name: "jobs/1" },
      ],
      waits: [
        { kind: "lock", name: "gpu" },
        { kind: "queue", name: "mails" },
      ],
    },
  ]);
  expect(list({ name: "gpu" }).clients.map(({ owner }) => owner)).toEqual(["web1", "web2"]);
  expect(list({ name: "gpu", after: a })).toMatchObject({
    clients: [{ owner: "web2" }],
    more: false,
  });
});

it("pages of a lock's clients continue when the last one shown has left the queue", () => {
  const s = upgraded();
  const owners = ["web1", "web2", "web3", "web4"];
  const leases = owners.map(owner => lease(s.client(), s, owner));
  const [first = "", second = ""] = leases;
  take(s, "gpu", first);
  for (const id of leases.slice(1)) queueUp(s, "gpu", id);
  const page = (after?: string) =>
    s.client().call("client.list", { name: "gpu", limit: 2, ...(after && { after }) });
  const { next = "", ...shown } = s.result(page());
  expect(shown).toMatchObject({ clients: [{ owner: "web1" }, { owner: "web2" }], more: true });
  s.result(s.client().call("lease.revoke", { lease: second }));
  expect(s.result(page(next))).toMatchObject({
    clients: [{ owner: "web3" }, { owner: "web4" }],
    more: false,
  });
  expect(s.result(page(first)).clients).toMatchObject([{ owner: "web3" }, { owner: "web4" }]);
  expect(s.code(page(second))).toBe("INVALID_PARAMETER");
});

it("elections are listed with their leaders", () => {
  const s = upgraded();
  const [a, b] = [lease(s.client(), s, "web1"), lease(s.client(), s, "web2")];
  s.result(s.client().call("election.campaign", { name: "e", lease: a, value: "10.0.0.1" }));
  s.client().call("election.campaign", { name: "e", lease: b, value: "10.0.0.2", waitMs: -1 });
  take(s, "no-election", a);
  s.loop.advance(1_500);
  expect(s.result(s.client(3).call("election.list", {})).elections).toMatchObject([
    { name: "e", owner: "web1", value: "10.0.0.1", candidateCount: 1 },
  ]);
});

describe("a page", () => {
  type Live = ResultOf<"live.next">;
  const next = (client: Client, version?: string): Asked<"live.next"> =>
    client.call("live.next", {
      reads: [
        {
          operation: "lock.inspect",
          params: { name: "a" },
          ...(version === undefined ? {} : { version }),
        },
      ],
    });
  const versionOf = ({ results: [first] }: Live): string => first?.version ?? "";

  it("gets large results in several responses, and each result in its turn", () => {
    const s = upgraded(1);
    const client = s.client();
    const value = "v".repeat(1_100_000);
    s.result(client.call("election.campaign", { name: "e", ttlMs: TTL, value }));
    const versions: { version?: string }[] = [{}, {}, {}];
    const poll = (): number[] => {
      const reads = versions.map(
        known => ({ operation: "election.list", params: {}, ...known }) as const,
      );
      const call = client.call("live.next", { reads });
      while (call.outcome === null) s.loop.advance(100);
      const { results } = s.result(call);
      // An outdated version makes the result count as changed in every later call.
      for (const { at } of results) versions[at] = { version: "outdated" };
      return results.map(({ at }) => at);
    };
    expect([poll(), poll(), poll()]).toEqual([[0], [1], [2]]);
    expect(new Set(Array.from({ length: 8 }, poll).flat()).size).toBe(3);
  });

  it("gets at most 1,000 entries of a list", () => {
    const s = upgraded(1);
    const client = s.client();
    for (let n = 0; n <= 1_000; n++) client.call("lock.acquire", { name: `${n}`, ttlMs: TTL });
    s.loop.advance(100);
    const reads = [{ operation: "lock.list", params: { limit: 5_000 } }] as const;
    const call = client.call("live.next", { reads });
    while (call.outcome === null) s.loop.advance(100);
    expect(s.result(call).results[0]).toMatchObject({
      result: { locks: { length: 1_000 }, more: true },
    });
  });

  it("gets what has changed, soon, and everything after a while", () => {
    const s = upgraded();
    const client = s.client(2);
    const first = next(client);
    s.loop.advance(50);
    const seen = s.result(first);
    expect(seen).toMatchObject({ results: [{ at: 0, result: { holderCount: 0 } }] });
    const quiet = next(client, versionOf(seen));
    s.loop.advance(2_400);
    expect(quiet.outcome).toBeNull();
    s.loop.advance(300);
    expect(versionOf(s.result(quiet))).toBe(versionOf(seen));
    const changed = next(client, versionOf(seen));
    s.loop.advance(20);
    take(s, "a", lease(s.client(), s, "web1"));
    expect(changed.outcome).toBeNull();
    s.loop.advance(600);
    expect(s.result(changed)).toMatchObject({ results: [{ result: { holderCount: 1 } }] });
  });

  it("is no more work for the node once it is closed, and works without a majority", () => {
    const s = upgraded();
    const client = s.client();
    const seen = s.result(next(client));
    next(client, versionOf(seen));
    client.connection.close(true);
    s.logs.isolate(s.log(2));
    s.logs.isolate(s.log(3));
    s.logs.depose();
    s.loop.advance(5_000);
    expect(s.result(next(s.client()))).toMatchObject({
      results: [{ result: { lastKnown: { sinceMs: expect.any(Number) } } }],
    });
  });
});

describe("with rights", () => {
  const ROOT = { user: "root", password: "secret of root" };
  const ANA = { user: "ana", password: "secret of ana" };

  function enforced(): Cluster {
    const s = upgraded();
    const on = lease(s.client(), s, "web1");
    for (const name of ["open/1", "secret/1"]) {
      take(s, name, on);
      s.result(s.client().call("queue.push", { name, value: "" }));
    }
    for (const user of [ROOT, ANA]) s.result(s.client().call("user.add", user));
    s.result(s.client().call("role.add", { role: "r" }));
    s.result(s.client().call("role.grant", { role: "r", verbs: ["lock"], prefix: "open/" }));
    s.result(s.client().call("user.grant", { user: "ana", role: "r" }));
    s.result(s.client().call("auth.configure", { mode: "on" }));
    s.loop.advance(20_000);
    return s;
  }

  it("each list has only what its reader may see", () => {
    const s = enforced();
    const [ana, root] = [s.known(ANA), s.known(ROOT)];
    const seen = (client: Client) => ({
      findings: s.result(client.call("diagnosis.list", {})).findings.map(({ name }) => name),
      locks: s.result(client.call("lock.list", { orderBy: "wait" })).locks.map(({ name }) => name),
      queues: s
        .result(client.call("queue.list", { onlyVisible: true, workers: true }))
        .queues.map(({ name }) => name),
      found: s.result(client.call("diagnosis.find", { text: "/1" })).matches.length,
      held: s.result(client.call("client.list", {})).clients.flatMap(({ holds }) => holds).length,
    });
    const both = ["open/1", "secret/1"];
    expect(seen(root)).toEqual({ findings: both, locks: both, queues: both, found: 4, held: 2 });
    const own = ["open/1"];
    expect(seen(ana)).toEqual({ findings: own, locks: own, queues: own, found: 2, held: 1 });
    expect(s.code(ana.call("diagnosis.explain", { name: "secret/1" }))).toBe("PERMISSION_DENIED");
    expect(s.code(ana.call("queue.list", { prefix: "" }))).toBe("PERMISSION_DENIED");
    expect(s.code(s.client().call("diagnosis.list", {}))).toBe("NOT_AUTHENTICATED");
    const read = { operation: "lock.inspect", params: { name: "secret/1" } } as const;
    expect(s.result(ana.call("live.next", { reads: [read] }))).toMatchObject({
      results: [{ error: { code: "PERMISSION_DENIED" } }],
    });
  });
});
