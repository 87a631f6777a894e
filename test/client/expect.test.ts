/** `expect` on locks, elections and queues, against a real node. */
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

async function start() {
  const t = await begin({ nodes: 1 });
  const hf = t.connect();
  await t.advance(2_000);
  const declared = async (name: string) =>
    (await t.until(hf.call("diagnosis.explain", { name }))).uses[0]?.expected;
  return { t, hf, declared };
}

test("declares what is normal for every name, and an empty declaration removes it", async () => {
  const { t, hf, declared } = await start();
  await t.until(hf.lock(["a", "b"]).expect({ holdMs: 5_000 }));
  await t.until(hf.election("e").expect({ permanent: true }));
  await t.until(hf.queue("q").expect({ holdMs: 1_000, waitMs: 2_000 }));
  await t.until(hf.lock("a").expect({}));
  expect(await declared("a")).toBeUndefined();
  expect(await declared("b")).toEqual({ holdMs: 5_000 });
  expect(await declared("e")).toEqual({ permanent: true });
  expect(await declared("q")).toEqual({ holdMs: 1_000, waitMs: 2_000 });
});

test("rejects a field that does not apply, and keeps the declaration", async () => {
  const { t, hf, declared } = await start();
  await t.until(hf.lock("a").expect({ permanent: true }));
  // @ts-expect-error Only queues have `waitMs`.
  await expect(hf.lock("a").expect({ waitMs: 1 })).rejects.toMatchObject({ code: "UNKNOWN_FIELD" });
  // @ts-expect-error A permanent lock has no longest hold.
  const both = hf.lock("a").expect({ permanent: true, holdMs: 1 });
  await expect(t.until(both)).rejects.toThrow("not both");
  expect(await declared("a")).toEqual({ permanent: true });
});
