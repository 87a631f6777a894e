/** A member that has not learned that access control is enabled. */
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeId } from "../../../../src/base/ids.js";
import { ModeCheck } from "../../../../src/replica/features/access/mode-check.js";
import { LeaseRpc } from "../../../../src/replica/features/leases/lease-rpc.js";
import { RPC } from "../../../../src/replica/kernel/rpc/wire.js";
import { ADMIN_TOKEN, Cluster } from "../../cluster.js";

const ROOT = { user: "root", password: "secret of root" };

const OWN_STATE = { prefix: "", consistency: "serializable" } as const;
const FORCED = { mode: "on", force: true } as const;
const HISTORY = { prefix: "", from: 1 };

/** Node 3 applies nothing after `prepare`. */
function withStaleMember(prepare: (s: Cluster) => void = () => {}) {
  const s = new Cluster(3);
  const log = s.log(3);
  untold(s);
  prepare(s);
  log.lagging = true;
  s.loop.runUntil(() => s.code(s.client().call("user.add", ROOT)) === "ok", 5_000);
  s.result(s.client().call("auth.configure", FORCED));
  const { token } = s.result(s.client().call("auth.login", ROOT));
  const catchUp = (): void => {
    log.lagging = false;
    log.catchUp();
  };
  return { s, log, token, catchUp, coordinator: s.replicas[2]!.coordinator };
}

const caughtUpOnce = (s: Cluster): void =>
  void s.result(s.client(3).call("kv.range", { prefix: "" }));

/** Loses the requests with these codes. */
const losing =
  (...codes: number[]) =>
  (s: Cluster): void => {
    s.logs.askFate = (_from, _to, [, code]) => (codes.includes(code!) ? "lose" : "deliver");
  };

/** Node 3 is not told of the change, as if the node that made it could not reach node 3. */
const untold = losing(RPC.enforcementBegan);

const SITUATIONS = [
  ["after its start", () => {}],
  ["after it had caught up once", caughtUpOnce],
] as const;

test.each(SITUATIONS)(
  "an anonymous caller cannot change the members through it %s",
  (_, prepare) => {
    const { s, catchUp } = withStaleMember(prepare);
    const onChange = vi.spyOn(s.log(1), "onChange");
    const removal = s.client(3).call("cluster.remove", { member: "2" });
    s.loop.advance(200);
    catchUp();
    expect(s.code(removal)).toBe("NOT_AUTHENTICATED");
    expect(onChange).not.toHaveBeenCalled();
  },
);

test.each(SITUATIONS)(
  "an anonymous caller cannot renew a user's lease through it %s",
  (_, prepare) => {
    const { s, token, catchUp } = withStaleMember(prepare);
    const { lease } = s.result(s.known({ token }).call("lease.grant", { ttlMs: 60_000 }));
    const renewal = s.client(3).call("lease.keepalive", { lease });
    s.loop.advance(200);
    catchUp();
    expect(s.code(renewal)).toBe("NOT_AUTHENTICATED");
  },
);

test("without access control, a lagging member renews an unknown lease without catching up", () => {
  const s = new Cluster(3);
  s.log(3).lagging = true;
  const { lease } = s.result(s.client().call("lease.grant", { ttlMs: 60_000 }));
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(10);
  expect(renewal.outcome).toMatchObject({ ok: true });
});

test("an answer of the leader does not cover a call that arrived after the question", () => {
  const s = new Cluster(3);
  s.loop.advance(100);
  s.log(3).lagging = true;
  const answers: (() => void)[] = [];
  const request = s.log(3).request.bind(s.log(3));
  const delayed = vi
    .spyOn(s.log(3), "request")
    .mockImplementationOnce((node, question, done) =>
      request(node, question, answer => answers.push(() => done(answer))),
    );
  s.client(3).call("lease.keepalive", { lease: "dead" });
  s.loop.runUntil(() => answers.length > 0, 100);
  delayed.mockRestore();
  s.result(s.client().call("user.add", ROOT));
  s.result(s.client().call("auth.configure", FORCED));
  const admin = s.known({ token: ADMIN_TOKEN });
  const { lease } = s.result(admin.call("lease.grant", { ttlMs: 60_000 }));
  const renewal = s.client(3).call("lease.keepalive", { lease });
  answers[0]?.();
  expect(s.code(renewal)).toBe("UNAVAILABLE");
});

test("it hides its own state once a leader has told it of access control", () => {
  const { s, log, coordinator, catchUp } = withStaleMember(s =>
    s.result(s.client(3).call("kv.put", { key: "secret", value: "x" })),
  );
  const admin = s.known({ token: ADMIN_TOKEN }, 3);
  const known = log.leadership();
  log.see({ ...known, leader: null });
  log.see(known);
  s.loop.advance(10);
  log.see({ ...known, leader: null });
  expect(s.code(s.client(3).call("kv.range", OWN_STATE))).toBe("UNAVAILABLE");
  expect(s.code(s.client(3).call("watch.start", HISTORY))).toBe("UNAVAILABLE");
  expect(coordinator.refusalOf(null)).toMatchObject({ code: "UNAVAILABLE" });
  expect(s.code(admin.call("kv.range", OWN_STATE))).toBe("ok");
  log.see(known);
  s.result(s.known({ token: ADMIN_TOKEN }).call("auth.configure", { mode: "off" }));
  catchUp();
  s.loop.advance(10);
  expect(s.code(s.client(3).call("kv.range", OWN_STATE))).toBe("ok");
});

const OWNER = { user: "owner", password: "secret of owner" };

/** Node 3 knows a user's lease from before the change. */
function withKnownLease() {
  let lease = "";
  const stale = withStaleMember(s => {
    s.result(s.client().call("user.add", OWNER));
    ({ lease } = s.result(s.known(OWNER, 3).call("lease.grant", { ttlMs: 60_000 })));
  });
  const { s } = stale;
  const owner = s.known(OWNER, 3);
  s.loop.advance(2_000);
  const wasRenewed = (): boolean =>
    s.result(s.known({ token: ADMIN_TOKEN }).call("lease.get", { lease })).remainingMs! > 58_000;
  return { ...stale, lease, owner, wasRenewed };
}

test("it renews no known lease for an anonymous caller, although it has only lagged", () => {
  const { s, lease, wasRenewed } = withKnownLease();
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(100);
  expect(wasRenewed()).toBe(false);
  // The rejection has told the member of the change.
  expect(s.code(s.client(3).call("kv.range", OWN_STATE))).toBe("UNAVAILABLE");
  expect(s.code(renewal)).toBe("UNAVAILABLE");
});

test("a keep-alive that has waited for a leader is checked", () => {
  const { s, log, lease, owner, wasRenewed, catchUp } = withKnownLease();
  const known = log.leadership();
  log.see({ ...known, leader: null });
  const anonymous = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(10);
  log.see(known);
  s.loop.advance(100);
  catchUp();
  expect(s.code(anonymous)).toBe("UNAVAILABLE");
  expect(wasRenewed()).toBe(false);
  expect(s.code(owner.call("lease.keepalive", { lease }))).toBe("ok");
});

test("a waiting keep-alive is checked if the member catches up first", () => {
  const { s, log, lease, wasRenewed, catchUp } = withKnownLease();
  const known = log.leadership();
  log.see({ ...known, leader: null });
  const anonymous = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(10);
  catchUp();
  s.loop.advance(10);
  log.see(known);
  expect([s.code(anonymous), wasRenewed()]).toEqual(["UNAVAILABLE", false]);
});

test("the owner's keep-alive succeeds once the member has caught up", () => {
  const { s, lease, owner, wasRenewed, catchUp } = withKnownLease();
  const renewal = owner.call("lease.keepalive", { lease });
  s.loop.after(100, catchUp);
  expect(s.code(renewal)).toBe("ok");
  expect(wasRenewed()).toBe(true);
});

test("a renewal by the node itself neither removes the mark from a call nor fails with it", () => {
  const request = vi.spyOn(LeaseRpc.prototype, "request");
  onTestFinished(() => request.mockRestore());
  const { s, lease, wasRenewed } = withKnownLease();
  const admin = s.known({ token: ADMIN_TOKEN });
  const other = s.result(admin.call("lease.grant", { ttlMs: 60_000 })).lease;
  s.client(3).call("lease.keepalive", { lease });
  s.loop.runUntil(() => request.mock.lastCall?.[1].check !== undefined, 10);
  const replied = vi.fn();
  (request.mock.contexts.at(-1) as LeaseRpc).request([other], { replied });
  s.loop.advance(100);
  expect([wasRenewed(), replied.mock.lastCall?.[0]]).toEqual([false, [60_000]]);
});

test("a leader that has been told of the change rejects unchecked keep-alives", () => {
  const s = new Cluster(3);
  const { lease } = s.result(s.client(3).call("lease.grant", { ttlMs: 60_000 }));
  // The version, the request's code, and an access revision that the leader has not reached.
  s.log(2).request(s.log(1).status().nodeId, Uint8Array.of(1, RPC.enforcementBegan, 99), () => {});
  s.loop.advance(10);
  expect(s.code(s.client(3).call("lease.keepalive", { lease }))).toBe("UNAVAILABLE");
});

test("a keep-alive is answered if access control is disabled again while the member lags", () => {
  const { s, lease } = withKnownLease();
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(100);
  s.result(s.known({ token: ADMIN_TOKEN }).call("auth.configure", { mode: "off" }));
  s.loop.advance(100);
  expect(renewal.outcome).toMatchObject({ failure: { code: "UNAVAILABLE" } });
});

test("a lagging member is notified before the change is acknowledged", () => {
  const { s } = withStaleMember(losing(RPC.enforcedRevision));
  const read = s.client(3).call("kv.range", OWN_STATE);
  expect([s.code(read), s.replicas[2]!.coordinator.knowsAccessMode()]).toEqual([
    "UNAVAILABLE",
    false,
  ]);
});

test("a member that applies the change a moment later rejects nothing in between", () => {
  const s = new Cluster(3);
  s.result(s.client().call("user.add", ROOT));
  s.loop.advance(100);
  s.log(3).lagging = true;
  s.client().call("auth.configure", { mode: "on" });
  s.loop.advance(300);
  expect(s.code(s.client(3).call("kv.range", OWN_STATE))).toBe("ok");
});

test("the leader answers the two empty keep-alives of a 0.12.0 member at once, and in order", () => {
  const s = new Cluster(3);
  s.loop.advance(1_000);
  const codes = [RPC.uncheckedKeepAlive, RPC.keepAlive];
  const answered: number[] = [];
  for (const code of codes)
    s.log(1).host.onRequest(nodeId(3), Uint8Array.of(1, code, 0), () => answered.push(code));
  expect(answered).toEqual(codes);
});

test("without access control, a lagging member renews at once under a new leader", () => {
  const s = new Cluster(3);
  const { lease } = s.result(s.client(3).call("lease.grant", { ttlMs: 60_000 }));
  s.log(3).lagging = true;
  s.logs.elect(s.log(2));
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(10);
  expect(renewal.outcome).toMatchObject({ ok: true });
});

/** Node 3 has missed `auth enable`, and has just started with its data, but without a leader. */
function withRestartedMember() {
  const started = vi.spyOn(ModeCheck.prototype, "started");
  onTestFinished(() => started.mockRestore());
  const asking = (["leadershipChanged", "tick"] as const).map(method =>
    vi.spyOn(ModeCheck.prototype, method).mockReturnValue(),
  );
  const stale = withStaleMember(s =>
    s.result(s.client(3).call("kv.put", { key: "secret", value: "x" })),
  );
  for (const spy of asking) spy.mockRestore();
  const { s, log } = stale;
  const known = log.leadership();
  log.see({ ...known, leader: null });
  (started.mock.contexts[2] as ModeCheck).started();
  const read = s.client(3).call("kv.range", OWN_STATE);
  const watch = s.client(3).call("watch.start", HISTORY);
  const refusals: unknown[] = [];
  stale.coordinator.afterStartup(() => refusals.push(stale.coordinator.refusalOf(null)?.code));
  s.loop.advance(300);
  return { ...stale, read, watch, refusals, findLeader: () => log.see(known) };
}

test("a restarted member waits for a leader before it serves its own state", () => {
  const { s, read, watch, refusals, findLeader } = withRestartedMember();
  findLeader();
  expect([s.code(read), s.code(watch), ...refusals]).toEqual(Array(3).fill("UNAVAILABLE"));
});

test("a watch that is cancelled during that second never starts", () => {
  const { s } = withRestartedMember();
  const client = s.client(3);
  const watch = client.call("watch.start", HISTORY);
  watch.call.cancel();
  s.loop.advance(800);
  expect([s.code(watch), client.events]).toEqual(["CANCELLED", []]);
});

test("a node that stops while it waits for confirmations reports the change", () => {
  const { s } = withStaleMember(s => s.loop.advance(100));
  losing()(s);
  const enabling = s.known({ token: ADMIN_TOKEN }, 2).call("auth.configure", { mode: "on" });
  s.loop.advance(100);
  s.replicas[1]!.prepareStop(() => {});
  s.loop.advance(10);
  expect(enabling.outcome).toMatchObject({ failure: { code: "ENABLED_UNCONFIRMED" } });
  expect(s.code(s.client(3).call("kv.range", OWN_STATE))).toBe("UNAVAILABLE");
});

test("the question is repeated if the leader was not serving yet", () => {
  const s = new Cluster(3);
  s.log(3).lagging = true;
  const { lease } = s.result(s.client().call("lease.grant", { ttlMs: 60_000 }));
  const known = s.log(1).leadership();
  const unready = vi.spyOn(s.log(1), "leadership").mockReturnValue({ ...known, serving: false });
  const request = vi.spyOn(LeaseRpc.prototype, "request");
  onTestFinished(() => request.mockRestore());
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(10);
  expect(request).not.toHaveBeenCalled();
  unready.mockRestore();
  expect(s.code(renewal)).toBe("ok");
});

test("a member that expects access control in vain asks the leader, and warns once", () => {
  const asking = vi.spyOn(ModeCheck.prototype, "leadershipChanged").mockReturnValue();
  onTestFinished(() => asking.mockRestore());
  const s = new Cluster(3, {}, {}, undefined, { expectsAccessControl: true });
  const { coordinator } = s.replicas[2]!;
  expect(coordinator.refusalOf(null)).toMatchObject({ code: "UNAVAILABLE" });
  s.loop.advance(1_000);
  expect(coordinator.refusalOf(null)).toBeNull();
  expect(s.warnings.filter(one => /^n3.*--expect-access-control/.test(one))).toHaveLength(1);
});

test("a member that expects access control renews nothing while it lags and the leader is silent", () => {
  // Node 3 has not heard from a leader since its start.
  const asking = (["leadershipChanged", "tick"] as const).map(method =>
    vi.spyOn(ModeCheck.prototype, method).mockReturnValue(),
  );
  const s = new Cluster(3, {}, {}, undefined, { expectsAccessControl: true });
  s.result(s.client().call("user.add", ROOT));
  const { lease } = s.result(s.known(ROOT).call("lease.grant", { ttlMs: 60_000 }));
  s.loop.advance(100);
  losing(RPC.enforcedRevision, RPC.enforcementBegan)(s);
  s.log(3).lagging = true;
  s.result(s.client().call("auth.configure", FORCED));
  for (const spy of asking) spy.mockRestore();
  s.loop.advance(3_000);
  expect(s.machines[2]!.state.leases.has(lease)).toBe(true);
  expect(s.code(s.client(3).call("lease.keepalive", { lease }))).toBe("UNAVAILABLE");
});

test("a restarted member that finds no leader serves its own state after a second", () => {
  const { s, read } = withRestartedMember();
  s.loop.advance(800);
  expect(read.outcome).toMatchObject({ ok: true, result: { records: [{ key: "secret" }] } });
});

test("a member stores the commit index as soon as it has applied the change, and only then", () => {
  const { s, log, catchUp } = withStaleMember();
  const storeCommitIndex = vi.fn();
  Object.assign(log, { storeCommitIndex });
  s.loop.advance(100);
  expect(storeCommitIndex).not.toHaveBeenCalled();
  catchUp();
  s.loop.advance(100);
  expect(storeCommitIndex).toHaveBeenCalledOnce();
});

test("enabling names the members that have not applied the change, also when it is repeated", () => {
  const { s, catchUp } = withStaleMember();
  const enable = () => s.result(s.known({ token: ADMIN_TOKEN }).call("auth.configure", FORCED));
  expect(enable()).toEqual({ mode: "on", changed: false, unconfirmedMembers: ["n3"] });
  s.loop.after(300, catchUp);
  expect(enable()).toEqual({ mode: "on", changed: false });
});

test("a write whose token could not be checked fails with a retryable error", () => {
  const { s, log, token, catchUp } = withStaleMember();
  const known = log.leadership();
  log.see({ ...known, leader: null });
  const client = s.known({ token }, 3);
  log.see(known);
  const put = client.call("kv.put", { key: "a", value: "b" });
  s.loop.advance(200);
  catchUp();
  expect(s.code(put)).toBe("UNAVAILABLE");
});

test("it does not know the mode until the leader has answered", () => {
  const asking = vi.spyOn(ModeCheck.prototype, "leadershipChanged").mockReturnValue();
  const s = new Cluster(3);
  asking.mockRestore();
  const { coordinator } = s.replicas[2]!;
  expect(coordinator.knowsAccessMode()).toBe(false);
  s.loop.advance(200);
  expect(coordinator.knowsAccessMode()).toBe(true);
});

/** Node 3 has an empty state, and its log reports `status`. */
function withEmptyMember(status: object) {
  const stale = withStaleMember();
  const { log, s } = stale;
  const own = log.status.bind(log);
  log.status = () => ({ ...own(), ...status });
  const applied = vi.spyOn(s.machines[2]!, "appliedIndex", "get").mockReturnValue(0 as never);
  return { ...stale, applied };
}

test("a new member serves only its own status until it has the state", () => {
  const { s, coordinator, applied, catchUp } = withEmptyMember({ isNewMember: true });
  const client = s.client(3);
  const calls = [
    client.call("kv.get", { key: "a", consistency: "serializable" }),
    client.call("cluster.members", {}),
    client.call("cluster.status", { member: "0000000000000001" }),
    client.call("diagnosis.list", {}),
  ];
  expect(calls.map(call => s.code(call))).toEqual(calls.map(() => "UNAVAILABLE"));
  expect(coordinator.refusalOf(null)).toMatchObject({ code: "UNAVAILABLE" });
  const status = s.result(client.call("cluster.status", {}));
  expect([status.state, status.members]).toEqual(["starting", []]);
  applied.mockRestore();
  catchUp();
  s.loop.advance(200);
  expect(s.code(client.call("cluster.members", {}))).toBe("NOT_AUTHENTICATED");
});

test("an initial member that waits for the others does not offer its empty state", () => {
  const { s, coordinator } = withEmptyMember({ waitingFor: "a connection with n1" });
  const client = s.client(3);
  const read = client.call("kv.get", { key: "a", consistency: "serializable" });
  expect(s.code(read)).toBe("UNAVAILABLE");
  const copied = vi.fn();
  coordinator.copyState(true, copied);
  expect(s.code(client.call("cluster.status", {}))).toBe("ok");
  expect(copied.mock.calls).toMatchObject([[{ code: "UNAVAILABLE" }]]);
});
