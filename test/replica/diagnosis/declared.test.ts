/** The lists of mutes and expectations. */
import { expect, test } from "vitest";
import { Cluster } from "../cluster.js";

test("the pages of mutes omit expired mutes, and continue after them", () => {
  const s = new Cluster(3);
  const client = s.client();
  for (const [name, forMs] of [
    ["a", 1_000],
    ["b", 60_000],
  ] as const)
    s.result(client.call("diagnosis.mute", { kind: "lock", name, forMs, why: "known" }));
  s.loop.advance(2_000);
  const { mutes, next = "" } = s.result(client.call("diagnosis.mutes", { limit: 1 }));
  expect([mutes, next === ""]).toEqual([[], false]);
  expect(s.result(client.call("diagnosis.mutes", { after: next, limit: 1 }))).toEqual({
    mutes: [{ kind: "lock", name: "b", why: "known", endsInMs: expect.any(Number) }],
  });
});

test("expectations are listed in pages", () => {
  const s = new Cluster(3);
  const [client, kind] = [s.client(), "lock" as const];
  for (const name of ["a", "b"])
    s.result(client.call("diagnosis.expect", { kind, name, holdMs: 5 }));
  const page = (after: string) =>
    s.result(client.call("diagnosis.expectations", { kind, after, limit: 1 }));
  expect(page("")).toEqual({ expectations: [{ name: "a", holdMs: 5 }], more: true });
  expect(page("a")).toEqual({ expectations: [{ name: "b", holdMs: 5 }], more: false });
});
