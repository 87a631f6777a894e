import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

test("a wait can be cancelled while its node catches up with a new permission", () => {
  const s = new Cluster(3);
  const [root, ana] = ["root", "ana"].map(user => ({ user, password: `secret of ${user}` }));
  for (const user of [root!, ana!]) s.result(s.client().call("user.add", user));
  s.result(s.client().call("role.add", { role: "r" }));
  s.result(s.client().call("user.grant", { user: "ana", role: "r" }));
  s.result(s.client().call("user.grant", { user: "root", role: "root" }));
  s.result(s.client().call("auth.configure", { mode: "on", force: true }));
  const [admin, waiter] = [s.known(root!), s.known(ana!, 3)];
  const lock = { name: "a", ttlMs: 600_000, waitMs: -1 };
  s.result(admin.call("lock.acquire", lock));
  admin.call("lock.acquire", lock);
  const { key } = s.result(admin.call("lock.inspect", { name: "a" })).waiters[0]!;
  expect(s.code(waiter.call("lock.wait", { key }))).toBe("PERMISSION_DENIED");

  s.log(3).lagging = true;
  s.result(admin.call("role.grant", { role: "r", verbs: ["lock", "break"], prefix: "a" }));
  const wait = waiter.call("lock.wait", { key });
  wait.call.cancel();
  s.loop.advance(100);
  s.log(3).lagging = false;
  s.log(3).catchUp();
  expect(s.code(wait)).toBe("CANCELLED");
  expect(s.result(admin.call("lock.inspect", { name: "a" })).waiterCount).toBe(0);
});
