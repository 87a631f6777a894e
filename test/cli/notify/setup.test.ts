import { afterEach, expect, test, vi } from "vitest";
import { takeDestination } from "../../../src/cli/notify/setup.js";

afterEach(() => vi.unstubAllEnvs());

test("a heartbeat without a webhook causes a warning that omits its URL", () => {
  const lines: string[] = [];
  const take = () =>
    takeDestination(
      { url: undefined, file: undefined },
      {},
      (_event, text) => void lines.push(text),
    );
  expect([take(), lines]).toEqual([null, []]);
  vi.stubEnv("HOLDFAST_HEARTBEAT_URL", "https://monitor.invalid/s3cret");
  expect(take()).toBeNull();
  expect(lines).toEqual(["the heartbeat is not sent without a webhook; set HOLDFAST_WEBHOOK_FILE"]);
});
