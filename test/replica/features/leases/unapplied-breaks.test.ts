/** Keep-alives while a command that imposes a deadline is in the log, but not applied. */
import { describe, expect, it } from "vitest";
import { ClusterTime, type NodeTime } from "../../../../src/replica/kernel/clock/time.js";
import { Cluster } from "../../cluster.js";

/** Equal to the grace period of a revoked permission, so that no deadline has time to spare. */
const TTL_MS = 60_000;
const PROMPT_MS = 150;

/** Returns a cluster that commits nothing, and in which ana holds a run. */
function stalled(prepare: (s: Cluster) => void = () => {}) {
  const s = new Cluster(3, { commandSliceSteps: 1 });
  s.loop.advance(3_000);
  prepare(s);
  const login = (user: string) => ({ user, password: `secret of ${user}` });
  const setup = s.client();
  for (const user of ["root", "ana", "bob"]) s.result(setup.call("user.add", login(user)));
  s.result(setup.call("role.add", { role: "all" }));
  s.result(setup.call("role.grant", { role: "all", prefix: "", verbs: ["read", "write"] }));
  s.result(setup.call("user.grant", { user: "ana", role: "all" }));
  s.result(setup.call("auth.configure", { mode: "on" }));
  const [admin, ana, bob] = [s.known(login("root")), s.known(login("ana")), s.known(login("bob"))];
  const { lease } = s.result(ana.call("lease.grant", { ttlMs: TTL_MS }));
  const { key } = s.result(ana.call("slot.claim", { job: "j", slot: 1, lease })) as { key: string };
  s.logs.autoCommit = false;
  const recover = (): void => {
    s.logs.autoCommit = true;
    s.logs.commit();
  };
  /** Expects a prompt renewal without a deadline, and returns the end of the promised time. */
  const renew = (): number => {
    const sentMs = s.loop.monotonicMs();
    const renewed = s.result(ana.call("lease.keepalive", { lease }));
    expect(renewed).toEqual({ lease, ttlMs: TTL_MS, remainingMs: TTL_MS });
    expect(s.loop.monotonicMs() - sentMs).toBeLessThan(PROMPT_MS);
    return sentMs + TTL_MS;
  };
  /** Keeps the lease alive, and expects the run to be taken away soon after `promisedMs`. */
  const expectEndAfter = (promisedMs: number): void => {
    s.loop.advance(TTL_MS / 2);
    s.result(admin.call("lease.keepalive", { lease }));
    s.loop.advance(promisedMs - 1 - s.loop.monotonicMs());
    expect(s.code(admin.call("lock.check", { key }))).toBe("ok");
    s.loop.advance(500);
    expect(s.code(admin.call("lock.check", { key }))).toBe("NOT_HELD");
  };
  return { s, admin, ana, bob, lease, key, recover, renew, expectEndAfter };
}

type World = ReturnType<typeof stalled>;
const stop = ({ admin }: World) => admin.call("job.stop", { job: "j" });
const IMPOSING: Record<string, (w: World) => unknown> = {
  "lock.break": ({ admin, key }) => admin.call("lock.break", { key }),
  "job.stop": stop,
  "role.revoke": ({ admin }) => admin.call("role.revoke", { role: "all", prefix: "" }),
  "role.remove": ({ admin }) => admin.call("role.remove", { role: "all" }),
  "user.revoke": ({ admin }) => admin.call("user.revoke", { user: "ana", role: "all" }),
  "user.remove": ({ admin }) => admin.call("user.remove", { user: "ana" }),
};

describe("a renewal is prompt, and promises no time beyond the deadline", () => {
  it.each(Object.entries(IMPOSING))("of an uncommitted %s", (_, impose) => {
    const w = stalled();
    impose(w);
    w.s.loop.advance(3_000);
    const promisedMs = w.renew();
    w.recover();
    w.expectEndAfter(promisedMs);
  });

  it("if a new leader continues from the time of a later entry", () => {
    const w = stalled();
    stop(w);
    w.s.loop.advance(3_000);
    w.admin.call("job.stop", { job: "other" });
    const promisedMs = w.renew();
    w.s.logs.elect(w.s.log(2), true);
    w.recover();
    w.expectEndAfter(promisedMs);
  });

  it("if a large command pauses before the break has been appended", () => {
    const w = stalled(s => {
      const client = s.client();
      const put = (n: number) => client.call("kv.put", { key: `k/${n}`, value: "", ttlMs: TTL_MS });
      s.results(...Array.from({ length: 200 }, (_, n) => put(n)));
    });
    const { s } = w;
    const remote = s.known({ user: "root", password: "secret of root" }, 2);
    w.admin.call("kv.delete", { prefix: "k/" });
    s.loop.advance(10);
    // The delete begins in the iteration in which the forwarded stop reaches the leader.
    const { host } = s.log(1);
    const onRequest = host.onRequest.bind(host);
    host.onRequest = (...request) => {
      host.onRequest = onRequest;
      onRequest(...request);
      w.recover();
      s.log(1).wake(s.log(1).leadership());
    };
    const appends = s.log(1).appends.length;
    remote.call("job.stop", { job: "j" });
    s.loop.advance(150);
    const promisedMs = w.renew();
    expect([host.isMidEntry?.(), s.log(1).appends.length]).toEqual([true, appends]);
    w.expectEndAfter(promisedMs);
  });
});

describe("a keep-alive", () => {
  it("is answered behind a break that will be denied", () => {
    const { s, bob, key, renew, recover } = stalled();
    const denied = bob.call("lock.break", { key });
    s.loop.advance(1_000);
    renew();
    recover();
    expect(s.code(denied)).toBe("PERMISSION_DENIED");
  });

  it("is not renewed by a leader that was replaced during the wait", () => {
    const w = stalled();
    stop(w);
    w.s.loop.advance(1_000);
    const renewal = w.ana.call("lease.keepalive", { lease: w.lease });
    w.s.loop.advance(50);
    w.s.log(1).isolated = true;
    w.s.logs.elect(w.s.log(2), true);
    expect(w.s.code(renewal)).toBe("UNAVAILABLE");
  });
});

describe("cluster time", () => {
  it("does not make up for a stop during which it was never read", () => {
    let nowMs = 0;
    const time = new ClusterTime({ nowMs: () => nowMs } as NodeTime);
    time.begin();
    time.stopAt(100);
    nowMs += 5_000;
    time.stopAt(Number.POSITIVE_INFINITY);
    nowMs += 7;
    expect(time.stampMs()).toBe(107);
  });

  const DISTURBANCES: Record<string, (w: World) => void> = {
    "a stream of breaks that commit normally": ({ s, bob }) => {
      for (let n = 0; n < 100; n++) {
        bob.call("job.stop", { job: "j" });
        s.loop.advance(50);
        s.logs.commit();
      }
    },
    "a break that the log rejects": ({ s, bob }) => {
      s.log(1).refuseNext = 1;
      bob.call("job.stop", { job: "j" });
    },
    "breaks that a leader change discards": ({ s, bob }) => {
      s.log(1).isolated = true;
      bob.call("job.stop", { job: "j" });
      s.loop.advance(10);
      s.log(1).isolated = false;
      s.logs.elect(s.log(1));
    },
  };

  it.each(Object.entries(DISTURBANCES))("is not held up by %s", (_, disturb) => {
    const w = stalled();
    const endsMs = w.s.loop.monotonicMs() + TTL_MS;
    stop(w);
    w.s.loop.advance(10);
    w.s.logs.commit();
    disturb(w);
    w.recover();
    w.expectEndAfter(endsMs);
  });
});
