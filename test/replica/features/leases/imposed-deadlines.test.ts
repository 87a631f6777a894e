/** A renewal reports the deadline of an earlier command that commits without delay. */
import { describe, expect, it, onTestFinished } from "vitest";
import { SINCE } from "../../../../src/state/index.js";
import { Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";

type Client = ReturnType<Cluster["client"]>;

function started(): Cluster {
  const s = new Cluster(3, { commandSliceSteps: 1 });
  s.loop.advance(3_000);
  return s;
}

/** Sends a keep-alive while the command of `impose` is appended but not committed. */
function renewalBehind(s: Cluster, holder: Client, lease: string, impose: () => void) {
  s.logs.autoCommit = false;
  impose();
  s.loop.advance(20);
  const renewal = holder.call("lease.keepalive", { lease });
  s.loop.advance(50);
  s.logs.autoCommit = true;
  s.logs.commit();
  return s.result(renewal);
}

describe("a keep-alive", () => {
  it("reports the deadline of a job stop that was not applied when it arrived", () => {
    const s = started();
    const [admin, worker] = [s.client(), s.client(2)];
    const { lease } = s.result(worker.call("lease.grant", { ttlMs: 5_000 }));
    s.result(worker.call("slot.claim", { job: "j", slot: 1, lease }));
    const renewal = renewalBehind(s, worker, lease, () => admin.call("job.stop", { job: "j" }));
    expect(renewal).toMatchObject({ deadlines: [{ reason: "broken" }] });
  });

  it("reports the deadline of a revoked permission that was not applied when it arrived", () => {
    const s = started();
    const root = { user: "root", password: "secret of root" };
    const ana = { user: "ana", password: "secret of ana" };
    const [setup, range] = [s.client(), { role: "open", prefix: "open/" }];
    for (const user of [root, ana]) s.result(setup.call("user.add", user));
    s.result(setup.call("role.add", { role: "open" }));
    s.result(setup.call("role.grant", { ...range, verbs: ["read", "write"] }));
    s.result(setup.call("user.grant", { user: "ana", role: "open" }));
    s.result(setup.call("auth.configure", { mode: "on" }));
    const [admin, holder] = [s.known(root), s.known(ana, 2)];
    const { lease } = s.result(holder.call("lease.grant", { ttlMs: 60_000 }));
    s.result(holder.call("lock.acquire", { name: "open/l", lease }));
    const renewal = renewalBehind(s, holder, lease, () => admin.call("role.revoke", range));
    expect(renewal).toMatchObject({ deadlines: [{ reason: "denied" }] });
  });

  it("does not wait for the creation of a token, which every login causes", () => {
    const s = started();
    const root = { user: "root", password: "secret of root" };
    const [admin, holder] = [s.client(), s.client(2)];
    s.result(admin.call("user.add", root));
    const { lease } = s.result(holder.call("lease.grant", { ttlMs: 5_000 }));
    s.logs.autoCommit = false;
    admin.call("token.create", { user: "root" });
    s.loop.advance(20);
    expect(s.logs.uncommitted).not.toEqual([]);
    const renewal = holder.call("lease.keepalive", { lease });
    s.loop.advance(20);
    expect(renewal.outcome).toMatchObject({ ok: true });
  });

  it("is answered while a stream of job stops continues", () => {
    const s = started();
    const [admin, holder] = [s.client(3), s.client(2)];
    const { lease } = s.result(holder.call("lease.grant", { ttlMs: 5_000 }));
    const stopSome = () => {
      for (let n = 0; n < 10; n++) admin.call("job.stop", { job: `j${n}` });
      s.loop.advance(1);
    };
    for (let ms = 0; ms < 10; ms++) stopSome();
    const renewal = holder.call("lease.keepalive", { lease });
    for (let ms = 0; ms < 50 && renewal.outcome === null; ms++) stopSome();
    expect(renewal.outcome).toMatchObject({ ok: true });
  });

  it("does not renew a private lease whose end is half applied", () => {
    onTestFinished(writeFormat(SINCE.unsharedPrivateLeases - 1));
    const s = started();
    const holder = s.client(2);
    const grant = s.result(holder.call("lock.acquire", { name: "main", ttlMs: 5_000 }));
    if (!("key" in grant)) throw new Error("not granted");
    const { key, lease } = grant;
    const acquire = (n: number) => holder.call("lock.acquire", { name: `z/${n}`, lease });
    s.results(...Array.from({ length: 100 }, (_, n) => acquire(n)));
    s.client().call("lock.release", { key });
    s.loop.advance(20);
    expect(s.log(1).host.isMidEntry?.()).toBe(true);
    expect(s.code(holder.call("lease.keepalive", { lease }))).not.toBe("ok");
  });
});
