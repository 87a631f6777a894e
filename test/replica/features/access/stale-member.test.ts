/** A member that has not learned since its start that access control is enabled. */
import { expect, test, vi } from "vitest";
import { Cluster } from "../../cluster.js";

const ROOT = { user: "root", password: "secret of root" };

/** Node 3 has applied nothing. */
function withStaleMember() {
  const s = new Cluster(3);
  const log = s.log(3);
  log.lagging = true;
  s.loop.runUntil(() => s.code(s.client().call("user.add", ROOT)) === "ok", 5_000);
  s.result(s.client().call("auth.configure", { mode: "on" }));
  const { token } = s.result(s.client().call("auth.login", ROOT));
  const catchUp = (): void => {
    log.lagging = false;
    log.catchUp();
  };
  return { s, log, token, catchUp, coordinator: s.replicas[2]!.coordinator };
}

test("an anonymous caller cannot change the members through it", () => {
  const { s, catchUp } = withStaleMember();
  const onChange = vi.spyOn(s.log(1), "onChange");
  const removal = s.client(3).call("cluster.remove", { member: "2" });
  s.loop.advance(200);
  catchUp();
  expect(s.code(removal)).toBe("NOT_AUTHENTICATED");
  expect(onChange).not.toHaveBeenCalled();
});

test("an anonymous caller cannot renew a user's lease through it", () => {
  const { s, token, catchUp } = withStaleMember();
  const { lease } = s.result(s.known({ token }).call("lease.grant", { ttlMs: 60_000 }));
  const renewal = s.client(3).call("lease.keepalive", { lease });
  s.loop.advance(200);
  catchUp();
  expect(s.code(renewal)).toBe("NOT_AUTHENTICATED");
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

test("it does not know the mode until it has caught up", () => {
  const s = new Cluster(3);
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
