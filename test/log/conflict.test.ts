/** A member stops if the cluster has continued without entries that the member has committed. */
import { expect, test } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

test("a member whose committed log contradicts the leader's stops with LOG_CONFLICT", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  const intact = cluster.leader();
  const [lagging, forgetful] = cluster.followers() as [TestNode, TestNode];
  cluster.append("kept");
  cluster.untilAllHave("kept");
  cluster.advance(500);
  lagging.crash();
  const earlier = forgetful.disk.copy(cluster.diskOptions(forgetful.name));
  for (const text of ["lost", "lost too"]) {
    cluster.append(text);
    cluster.untilAllHave(text);
  }
  for (const node of [intact, forgetful]) node.crash();
  forgetful.disk = earlier;
  for (const node of [lagging, forgetful]) node.start();
  cluster.append("other");
  cluster.untilAllHave("other");
  intact.start();
  const failure = () => intact.host.failures[0] ?? intact.started?.failure ?? null;
  cluster.until(() => failure() !== null, "the member stops");
  expect(failure()?.code).toBe("LOG_CONFLICT");
  expect(intact.host.texts).not.toContain("other");
});
