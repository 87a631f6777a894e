/** What nodes and commands report before and after a short-lived certificate expires. */
import { copyFileSync } from "node:fs";
import { pino } from "pino";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { watchCluster } from "../../src/cli/held/messages.js";
import { openCertificates } from "../../src/server/tls/certificates.js";
import { expiryReports } from "../../src/server/tls/expiry-reports.js";
import { Authority } from "./authority.js";
import { nodeWith } from "./node-with-tls.js";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

afterEach(() => void vi.useRealTimers());

function newAuthority(): Authority {
  const authority = new Authority();
  onTestFinished(() => authority.remove());
  return authority;
}

const forDays = (authority: Authority, days: number) =>
  authority.issue("n1", undefined, undefined, days);

function opened(days: number) {
  vi.useFakeTimers({ now: 0, toFake: ["Date", "setInterval", "clearInterval"] });
  const authority = newAuthority();
  const logger = pino({ level: "silent" });
  const warn = vi.spyOn(logger, "warn");
  const pair = forDays(authority, days);
  const files = {
    pair,
    trustedCaFile: null,
    crlFile: null,
    minVersion: "TLSv1.2",
    ciphers: null,
  } as const;
  const certificates = openCertificates(files, logger, 5);
  onTestFinished(() => certificates.stop());
  const warningsIn = (ms: number): unknown[] => {
    vi.advanceTimersByTime(ms);
    return warn.mock.calls.splice(0).map(([, text]) => text);
  };
  return { authority, pair, certificates, warningsIn };
}

test.each([
  [1, 8 * HOUR, /expires in 7 ?h/],
  [90, 30 * DAY, /expires in 29 days/],
  [365, 30 * DAY, /expires in 29 days/],
])("the log warns 30 times about a certificate for %i days", (days, periodMs, first) => {
  const { warningsIn } = opened(days);
  expect(warningsIn(days * DAY - periodMs - 1)).toEqual([]);
  const warnings = warningsIn(periodMs + 1);
  expect(warnings).toHaveLength(30);
  expect(warnings[0]).toMatch(first);
});

test("after a renewal, the log warns only about the new certificate", async () => {
  const { authority, pair, certificates, warningsIn } = opened(1);
  const renewed = forDays(authority, 6);
  // The copy is repeated, because the watcher misses a change before its first poll.
  await vi.waitFor(() => {
    copyFileSync(renewed.keyFile, pair.keyFile);
    copyFileSync(renewed.certFile, pair.certFile);
    expect(certificates.current.key).toBe(renewed.key);
  }, 10_000);
  expect(warningsIn(3 * DAY)).toEqual([]);
  expect(warningsIn(2 * DAY)).not.toEqual([]);
});

test.each([
  [25, 0, 26, 1],
  [35, 0, 40, 40],
  [35, 23, 36, 1],
])(
  "under a CA for 40 days, a one-day certificate from day %i at %i hours reports day %i",
  (day, hours, endDay, lifetimeDays) => {
    vi.useFakeTimers({ now: 0 });
    const authority = newAuthority();
    vi.advanceTimersByTime(day * DAY);
    const current = { cert: forDays(authority, 1).cert, ca: authority.ca };
    vi.advanceTimersByTime(hours * HOUR);
    const { health, metrics } = expiryReports(null, { current });
    const lifetimes = { peer: lifetimeDays * DAY };
    expect(health()).toEqual({
      certificateEnds: { peer: endDay * DAY },
      certificateLifetimes: lifetimes,
    });
    expect(metrics()).toEqual({ ends: { peer: (day + 1) * DAY }, lifetimes });
  },
);

test.each(["node", "client"])(
  "a waiting command reports the %s's expired certificate",
  async whose => {
    const authority = newAuthority();
    const { certFile, keyFile } = forDays(authority, whose === "node" ? -1 : 1);
    const { cert, key } = forDays(authority, whose === "client" ? -1 : 1);
    const node = await nodeWith({
      certFile,
      keyFile,
      trustedCaFile: authority.caFile,
      clientCertAuth: true,
    });
    onTestFinished(() => node.stop());
    const client = connect(node.url, { tls: { ca: authority.ca, cert, key }, quiet: true });
    onTestFinished(() => client.close());
    client.ready().catch(() => {});
    await vi.waitUntil(() => client.connectionFailure, 10_000);
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    const announce = vi.fn();
    watchCluster(client, announce, node.url);
    vi.runAllTimers();
    vi.useRealTimers();
    expect(announce.mock.calls[0]?.[1]).toMatch(
      new RegExp(`${node.url}: .*${whose}.*certificate.*has expired`),
    );
  },
);
