/** What the web UI needs from access control: logout, and reads during an outage. */
import { expect, it } from "vitest";
import { Cluster } from "../../cluster.js";

const ROOT = { user: "root", password: "secret of root" };
const ANA = { user: "ana", password: "secret of ana" };

function enforcing(): Cluster {
  const s = new Cluster(3);
  for (const user of [ROOT, ANA]) s.result(s.client().call("user.add", user));
  s.result(s.client().call("auth.configure", { mode: "on" }));
  s.loop.settle();
  return s;
}

it("logout revokes an exclusive session, and no other session or API token", () => {
  const s = enforcing();
  const login = (exclusive: boolean) =>
    s.result(s.client().call("auth.login", { ...ANA, exclusive })).token;
  const tokens = [login(false), login(true), login(false), login(true)];
  tokens.push(s.result(s.known(ANA).call("token.create", {})).token);
  const logout = (token: string) => s.result(s.known({ token }).call("auth.logout", {})).changed;
  expect([logout(tokens[1]!), logout(tokens[4]!)]).toEqual([true, false]);
  const users = tokens.map(token => s.result(s.known({ token }).call("auth.whoami", {})).user);
  expect(users).toEqual(["ana", undefined, "ana", "ana", "ana"]);
});

it("without a leader, reads of the node's own state are authorized immediately", () => {
  const s = enforcing();
  s.logs.depose();
  s.loop.settle();
  const ana = s.known(ANA, 2);
  const reads = [{ operation: "cluster.status", params: {} }] as const;
  const calls = [
    s.client(2).call("live.next", { reads }),
    ana.call("cluster.status", {}),
    ana.call("lock.inspect", { name: "a", consistency: "serializable" }),
    ana.call("lock.inspect", { name: "a" }),
    ana.call("cluster.transfer", {}),
  ];
  expect(calls.map(call => s.code(call))).toEqual([
    "NOT_AUTHENTICATED",
    "ok",
    "PERMISSION_DENIED",
    "UNAVAILABLE",
    "UNAVAILABLE",
  ]);
});

it("a read that waits for the leader does not hold up the other reads of a poll", () => {
  const s = enforcing();
  const ana = s.known(ANA, 2);
  s.logs.isolate(s.log(2));
  const reads = [
    { operation: "cluster.status", params: {} },
    { operation: "election.list", params: {} },
  ] as const;
  const poll = ana.call("live.next", { reads });
  s.loop.advance(1_500);
  expect(poll.outcome).toMatchObject({ result: { results: [{ operation: "election.list" }] } });
});
