/** The reason that a queue item reports when it reaches a deadline. */
import { expect, test } from "vitest";
import { ClaimedItem } from "../../clients/typescript/core/queue/queue-item.js";

test.each([
  ["denied", "broken"],
  ["overdue", "expired"],
])("an item that reaches its %s deadline is lost as %s", (reason, loss) => {
  const lease = { items: new Map(), deadlines: { forget() {} } } as never;
  const on = { queue: "jobs", lease, lost: new AbortController().signal };
  const context = { platform: {} } as never;
  const item = new ClaimedItem(context, on, { id: 1, token: 7, attempt: 1, ageMs: 0 }, 1);
  item.reachDeadline({ reason });
  expect(item.told.reason).toMatchObject({ reason: loss });
});
