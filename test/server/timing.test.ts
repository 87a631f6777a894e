import { expect, test } from "vitest";
import { DEFAULT_LOG_LIMITS, withTiming } from "../../src/log/index.js";
import { configurationFrom } from "../../src/server/configuration.js";
import { readSources } from "../../src/server/sources.js";
import { timingOf } from "../../src/server/timing.js";

test("the default timing leaves the log's limits unchanged", () => {
  expect(withTiming(DEFAULT_LOG_LIMITS, timingOf({}))).toEqual(DEFAULT_LOG_LIMITS);
});

test.each([
  ["100", "1000", 100, 1_000],
  ["250", "1250", 240, 1_260],
  ["200", "", 200, 1_000],
  ["", "5000", 60, 5_000],
  ["", "200", 40, 200],
  ["1", "5", 20, 100],
])(
  "interval '%s' and timeout '%s' give %i and %i ms",
  (interval, timeout, heartbeatIntervalMs, electionTimeoutMs) => {
    const { flags } = readSources(
      {},
      { ETCD_HEARTBEAT_INTERVAL: interval, ETCD_ELECTION_TIMEOUT: timeout },
    );
    expect(configurationFrom(flags).timing).toEqual({ heartbeatIntervalMs, electionTimeoutMs });
  },
);

test.each([
  [{ electionTimeout: "1s" }, /--election-timeout: "1s" must be a whole number of milliseconds/],
  [{ electionTimeout: "50001" }, /from 1 to 50000/],
  [{ heartbeatInterval: "0" }, /--heartbeat-interval: "0"/],
  [{ heartbeatInterval: "250", electionTimeout: "1000" }, /specify at least 1250/],
])("%o is rejected", (flags, message) => {
  expect(() => configurationFrom(flags)).toThrow(message);
});
