import { expect, onTestFinished, test, vi } from "vitest";
import { encodeAll } from "../../bench/limits/transports.js";

test("encoding a flood does not block the holder, which runs on the same thread", async () => {
  let encoded = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => encoded * 1_000);
  onTestFinished(() => clock.mockRestore());
  const encodedBeforeHolder = new Promise(resolve => setImmediate(() => resolve(encoded)));
  const flood = await encodeAll(
    { copies: 10, bytes: 4 },
    () => encoded++,
    () => 1,
  );
  expect(flood).toEqual([0, 1, 2, 3]);
  expect(await encodedBeforeHolder).toBe(1);
});
