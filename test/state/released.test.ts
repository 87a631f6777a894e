/**
 * Log entries of released formats, and the states that the released programs reached with them.
 * During an upgrade both programs apply the same log, so the current one must reach the same state.
 */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { Driver } from "./driver.js";
import { FOREST_LIMITS, forest } from "./random/forest.js";
import { type RecordedLog, recordLogs } from "./random/record.js";
import { RELEASES, readRecording, recordingFiles } from "./recorded/recording.js";
import { replayLog } from "./recorded/replay.js";

const recorded = new URL("./testdata/released-entries.base64", import.meta.url);

/** Each line is a log entry in base64, or the hash of the state after the entries before it. */
function replay(driver: Driver, lines: readonly string[]): void {
  for (const line of lines) {
    if (line.startsWith("hash ")) expect(`hash ${driver.machine.hash()}`).toBe(line);
    else expect(driver.applyBytes(Buffer.from(line, "base64"))).toBeNull();
  }
}

test("entries of the first release lead to the state that it recorded", () => {
  const driver = new Driver({
    historyRevisions: 200,
    endedEntriesKept: 50,
    requestWindowPerClient: 16,
    maxRequestClients: 6,
    maxIdempotencyKeys: 10,
    slotsPerJob: 4,
    requestClientKeptMs: 20_000,
    idempotencyKeptMs: 15_000,
  });
  replay(driver, readFileSync(recorded, "utf8").trimEnd().split("\n"));
  expect(driver.machine.entryFormat).toBe(2);
});

const logsOf = (release: string) => new URL(`${release}.entries.gz`, RELEASES);

const { RECORD_RELEASE, CAPTURED_LOGS } = process.env;
// The flag keeps newer code from overwriting the logs of a release.
if (RECORD_RELEASE !== undefined) {
  writeFileSync(logsOf(RECORD_RELEASE), gzipSync(JSON.stringify(recordLogs())), { flag: "wx" });
  const { recordRelease } = await import("./recorded/record-release.js");
  await recordRelease(RECORD_RELEASE, CAPTURED_LOGS);
}

const releases = readdirSync(RELEASES).flatMap(file => file.match(/.+(?=\.entries\.gz$)/) ?? []);

// 0.8.0 has no file, because it recorded the same bytes as 0.7.0.
test.each(releases)("random logs lead to the states that %s recorded", release => {
  const logs = JSON.parse(gunzipSync(readFileSync(logsOf(release))).toString()) as RecordedLog[];
  expect(logs.length).toBeGreaterThanOrEqual(20);
  for (const { limits, lines } of logs) {
    const driver = new Driver(limits);
    replay(driver, lines);
    const [format] = Buffer.from(lines[0] ?? "", "base64");
    expect(driver.machine.entryFormat).toBe(format);
  }
});

test.each(recordingFiles())("%s leads to the recorded states, results and events", file => {
  const recording = readRecording(new URL(file, RELEASES));
  const fields = new Set(recording.fields);
  expect(recording.logs).not.toHaveLength(0);
  for (const log of recording.logs) replayLog(log, fields, 3);
});

// The digests were recorded with release 0.3.0, and must never be recorded again with newer code.
test.each([
  [3, 1, "a0fe54b3e15e3a08"],
  [3, 2, "32fc2b4081535b25"],
  [3, 3, "1cf9abb7656069de"],
  [3, 4, "bc28aa2caa06920d"],
  [4, 1, "2aab7c4963b43255"],
  [4, 2, "41ecfe9f89d07161"],
  [4, 3, "c448748b86b9f6e4"],
  [4, 4, "3a4a980b82e2bae9"],
])("nested directories in format %i end as in release 0.3.0 (seed %i)", (format, seed, digest) => {
  const driver = new Driver(FOREST_LIMITS);
  driver.format = format;
  const states = createHash("sha256");
  for (const commands of forest(seed, 100)) {
    driver.nowMs += 1_000;
    driver.apply(...commands.map(command => ({ command })));
    if (driver.nowMs % 10_000 === 0) states.update(driver.machine.hash());
  }
  expect(states.digest("hex").slice(0, 16)).toBe(digest);
});
