/** With `--give-way-needs-evidence`, a suspicion alone slows no worker down. */
import { expect, it, onTestFinished } from "vitest";
import { startTestCluster } from "../../../../src/testing/index.js";
import { Fleet, name } from "./fleet.js";

const options = { giveWayNeedsEvidence: true };

it("a worker does not give way while others have completed only two of its items", () => {
  const verdicts = [new Fleet(), new Fleet(options)].map(w => w.play("bbbGGbbGb").verdict());
  expect(verdicts.map(({ isFailing }) => isFailing)).toEqual([true, undefined]);
});

it("with evidence, a worker still gives way and leaves last retries to the others", () => {
  const w = new Fleet(options);
  w.do("queue.configure", { name, maxAttempts: 2 });
  w.play("bGGbGbGbGb");
  const asked = w.s.client(2).call("queue.claim", { name, lease: w.leases.bad, waitMs: -1 });
  w.pass(20_000);
  expect([asked.outcome, w.verdict().isFailing]).toEqual([null, true]);
});

it.each([
  [{}, false],
  [options, true],
])("in a test cluster with %o, an item passes bad items at once: %s", async (given, passes) => {
  const t = await startTestCluster({ nodes: 1, ...given });
  onTestFinished(() => t.close());
  const queueOf = (owner: string) => t.connect({ owner, quiet: true }).queue<string>(name);
  const busy = queueOf("busy");
  await busy.configure({ maxAttempts: 1 });
  await busy.pushAll(["long", ...Array(10).fill("bad"), "good"].map(value => ({ value })));
  await busy.claim();
  let hasPassed = false;
  const handle = ({ value }: { value: string }): void => {
    if (value === "bad") throw new Error("invalid item");
    hasPassed = true;
  };
  queueOf("idle")
    .work(handle, { onError() {} })
    .catch(() => {});
  await t.advance(5_000);
  expect(hasPassed).toBe(passes);
});
