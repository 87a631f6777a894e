/** A lookup that fails temporarily is treated like a late lookup. */
import dns from "node:dns";
import { afterEach, expect, test, vi } from "vitest";
import type { WireEvents } from "../../clients/typescript/core/index.js";
import { type Dialled, lookupFor } from "../../clients/typescript/node/lookup.js";

afterEach(() => vi.restoreAllMocks());

/** Each lookup gets the next answer, which is an address or the code of an error. */
function answering(...answers: string[]) {
  type Done = (error: object | null, found?: object[]) => void;
  return vi.spyOn(dns, "lookup").mockImplementation(((_host: string, _how: object, done: Done) => {
    const answer = answers.shift() ?? "EAI_AGAIN";
    if (answer.startsWith("E")) setImmediate(done, { code: answer });
    else setImmediate(done, null, [{ address: answer, family: 4 }]);
  }) as never);
}

/** The lookups are never late, so only a failure can lead to an earlier address. */
const resolve = (name: string, isUrgent = true, dialled?: Dialled) =>
  new Promise(done => {
    const events: Partial<WireEvents> = {
      lookupLateAfterMs: 600_000,
      onLateLookup: known => (isUrgent ? known : []),
    };
    lookupFor(events as WireEvents, dialled)(name, {}, (error, address) =>
      done(error?.code ?? address),
    );
  });

test("the earlier address is used only if it is urgent and the name may still exist", async () => {
  answering("127.0.0.1", "EAI_AGAIN", "EAI_AGAIN", "ENOTFOUND", "EAI_AGAIN");
  const results = [];
  for (const isUrgent of [true, false, true, true, true])
    results.push(await resolve("failing.test", isUrgent));
  expect(results).toEqual(["127.0.0.1", "EAI_AGAIN", "127.0.0.1", "ENOTFOUND", "EAI_AGAIN"]);
});

test("the lookup is repeated until an answer contradicts the address", async () => {
  const lookup = answering("127.0.0.1", "EAI_AGAIN", "EAI_AGAIN", "127.0.0.2");
  const dialled = { isClosed: () => false, onOutdated: vi.fn() };
  await resolve("moved.test");
  expect(await resolve("moved.test", true, dialled)).toBe("127.0.0.1");
  await expect.poll(() => dialled.onOutdated.mock.calls).toHaveLength(1);
  expect(await resolve("moved.test")).toBe("127.0.0.2");
  expect(lookup).toHaveBeenCalledTimes(4);
});

test("the lookup is not repeated for a closed connection", async () => {
  const lookup = answering("127.0.0.1");
  const dialled = { isClosed: vi.fn(() => true), onOutdated: vi.fn() };
  await resolve("closed.test");
  await resolve("closed.test", true, dialled);
  await expect.poll(() => dialled.isClosed.mock.calls).toHaveLength(1);
  expect(lookup).toHaveBeenCalledTimes(2);
});
