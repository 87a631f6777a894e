/** The tasks of a routine that throws are told to stop before the next holder can start. */
import { connect, FunctionFailed } from "holdfast-client";
import { Redlock, type RedlockAbortSignal } from "holdfast-client/redlock";
import { expect, onTestFinished, test } from "vitest";
import { oneNode } from "./node.js";

test("the signal of a routine that throws fires before the release, and is no loss", async () => {
  const node = await oneNode();
  const locker = new Redlock([connect(node.url)]);
  onTestFinished(() => locker.quit().then(() => node.stop()));
  const errors: Error[] = [];
  locker.on("error", error => errors.push(error));
  const boom = new Error("boom");
  const told: { error: unknown; isHeld: boolean }[] = [];
  const using = locker.using(["a"], 30_000, (signal: RedlockAbortSignal, { lock }) => {
    signal.onabort = () => told.push({ error: signal.error, isHeld: lock.expiration > 0 });
    throw boom;
  });
  await expect(using).rejects.toBe(boom);
  expect(told).toEqual([{ error: expect.any(FunctionFailed), isHeld: true }]);
  expect(errors).toEqual([]);
  expect((await locker.using(["a"], 30_000, signal => signal)).aborted).toBe(false);
});
