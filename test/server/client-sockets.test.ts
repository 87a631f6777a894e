import { pino } from "pino";
import { expect, test } from "vitest";
import { clientSockets } from "../../src/server/client-sockets.js";
import { configurationFrom } from "../../src/server/configuration.js";
import { connectionAdvice } from "../../src/server/heap.js";

const configured = (maxConnections: string) => configurationFrom({ maxConnections });

test("--max-connections sets the limit of each listener", () => {
  const { limits } = clientSockets(configured("25000"), 1, pino({ level: "silent" }));
  expect(limits?.maxConnections).toBe(25_000);
});

test.each(["0", "15", "1000001", "many", "1.5"])("--max-connections %s is rejected", value => {
  expect(() => configured(value)).toThrow(/max-connections/);
});

test("the heap size that the warning recommends is large enough", () => {
  const [, mib] = /--max-old-space-size=(\d+)/.exec(connectionAdvice(2 ** 28, 25_000) ?? "") ?? [];
  expect(Number(mib)).toBeGreaterThan(256);
  expect(connectionAdvice(Number(mib) * 2 ** 20, 25_000)).toBeNull();
});
