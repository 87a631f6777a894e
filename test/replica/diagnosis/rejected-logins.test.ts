/** The advice about a missing worker mentions that the cluster keeps rejecting logins. */
import { expect, test } from "vitest";
import { Audit } from "../../../src/replica/features/access/audit.js";
import { nobodyAt } from "../../../src/replica/kernel/permissions/caller.js";
import { MINUTE, Rig } from "../../cli/notify/rig.js";
import { HOUR, Situation } from "./situation.js";

const HINT = /^The cluster keeps rejecting logins or tokens/;

/** A queue, a job, a partition set and a permanent lock, all without a worker, and a pause. */
function abandoned() {
  const w = new Situation();
  w.do("queue.push", { name: "q", items: [{ value: "x" }] });
  w.do("queue.configure", { name: "paused", paused: true });
  w.do("job.define", { job: "j", cron: "0 0 29 2 *" });
  const lease = w.alive("worker");
  w.do("partition.join", { name: "p", count: 2, lease });
  w.do("lease.revoke", { lease });
  w.do("diagnosis.expect", { kind: "lock", name: "l", permanent: true });
  w.do("user.add", { user: "root", password: "secret" });
  w.do("user.grant", { user: "root", role: "root" });
  w.do("user.add", { user: "guest", password: "secret" });
  w.findings();
  w.pass(5 * MINUTE);
  const root = w.s.known({ user: "root", password: "secret" }, 3);
  const hinted = (): string[] => {
    w.pass(2_000);
    const { findings } = w.s.result(root.call("diagnosis.list", {}));
    return findings.flatMap(({ name, advice }) => (HINT.test(advice) ? name : [])).sort();
  };
  const enforce = () => w.s.result(root.call("auth.configure", { mode: "on" }));
  const reject = (node: number) =>
    w.s.code(w.s.known({ token: "revoked" }, node).call("kv.get", { key: "k" }));
  return { w, root, hinted, enforce, reject };
}

test("repeated rejections on other members appear in the advice until they stop", () => {
  const { w, root, hinted, enforce, reject } = abandoned();
  enforce();
  for (let count = 0; count < 5; count++) expect(reject(1)).toBe("NOT_AUTHENTICATED");
  expect(hinted()).toEqual([]);
  reject(2);
  expect(hinted()).toEqual([]);
  reject(1);
  expect(hinted()).toEqual(["j", "l", "p", "q"]);
  const { answer } = w.s.result(root.call("diagnosis.explain", { name: "q" }));
  expect(answer).toContain("keeps rejecting logins");
  w.pass(HOUR / 4);
  expect(hinted()).toEqual([]);
});

test("a missing permission is no rejected login", () => {
  const { w, hinted, enforce } = abandoned();
  enforce();
  const guest = w.s.known({ user: "guest", password: "secret" });
  for (let count = 0; count < 4; count++) {
    expect(w.s.code(guest.call("kv.get", { key: "k" }))).toBe("PERMISSION_DENIED");
    expect(hinted()).toEqual([]);
  }
});

test("wrong passwords explain a missing worker only if access control is on", () => {
  const { w, hinted, enforce } = abandoned();
  for (let count = 0; count < 3; count++) {
    w.s.code(w.s.client().call("auth.login", { user: "guest", password: "wrong" }));
    expect(hinted()).toEqual([]);
  }
  enforce();
  expect(hinted()).toEqual(["j", "l", "p", "q"]);
});

test("a throttled login counts as rejected", () => {
  const audit = new Audit(
    () => {},
    () => 0,
  );
  audit.ended("auth.login", {}, nobodyAt("10.0.0.1"), { code: "TOO_MANY_LOGINS", message: "" });
  expect(audit.rejectedLogins.count(0)).toBe(1);
});

test("a notification about a worker with a revoked token names the cause", async () => {
  const rig = new Rig(1);
  const login = await rig.enableAccessControl(await rig.operator(), HOUR);
  const { client: root } = rig.host(login);
  const { token, id } = await rig.until(root.call("token.create", { ttlMs: HOUR }));
  const { client } = rig.host({ token });
  void Promise.resolve(client.queue("q").work(() => {}, { onError() {} })).catch(() => {});
  rig.start({}, login);
  await rig.advance(10_000);
  await rig.until(root.call("token.revoke", { id }));
  await rig.advance(10_000);
  await rig.until(root.queue("q").push(1));
  await rig.advance(2.5 * MINUTE);
  expect(rig.events).toMatchObject([{ code: "no-worker", advice: expect.stringMatching(HINT) }]);
});
