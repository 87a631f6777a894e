/** The web UI's conversions of times, output, values and limits, which need no browser. */
import { expect, test } from "vitest";
import { jobTime, runText, spanOfField, withJobTimes } from "../../src/ui/job-times.js";
import { limitTexts, tenantCommand } from "../../src/ui/tenant-text.js";
import { formatBytes, formatText } from "../../src/ui/value-text.js";
import { outputText } from "../../src/ui/words.js";

const JOB = { name: "report", tz: "Europe/Berlin" };

test("a time is shown in the job's zone, and only a scheduled run is called scheduled", () => {
  const ms = Date.parse("2026-12-24T23:00:00Z");
  expect(jobTime(JOB, ms)).toBe("Fri 2026-12-25 00:00 CET");
  expect(runText(JOB, ms)).toBe("the run scheduled for Fri 2026-12-25 00:00 CET");
  expect(runText(JOB, ms + 5_001)).toBe("the manual run of Fri 2026-12-25 00:00:05 CET");
});

test("the times in a finding are rewritten, but not the times in a quoted note", () => {
  const sentence = "2026-12-25T00:00:00+01:00 failed: no row for 2026-01-01T00:00:00Z";
  const rewritten = withJobTimes(JOB, sentence, [{ slot: Date.parse("2026-12-24T23:00:00Z") }]);
  expect(rewritten).toBe("Fri 2026-12-25 00:00 CET failed: no row for 2026-01-01T00:00:00Z");
});

test.each([
  ["2026-12-24T03:00", "2026-12-24T02:00:00.000Z", "2026-12-24T02:00:00.999Z"],
  ["2026-03-29T03:30:05", "2026-03-29T01:30:05.000Z", "2026-03-29T01:30:05.999Z"],
  // The clocks skip the first of these times, and repeat the second.
  ["2026-03-29T02:30", "2026-03-29T00:30:00.000Z", "2026-03-29T01:30:00.999Z"],
  ["2026-10-25T02:30", "2026-10-25T00:30:00.000Z", "2026-10-25T01:30:00.999Z"],
])("the entered time %s covers every reading in the job's zone", (value, first, last) => {
  expect(spanOfField(JOB, value).map(ms => new Date(ms).toISOString())).toEqual([first, last]);
});

test("output loses its colors, and control characters hide nothing", () => {
  const output = "\u001b[1;31mred\u001b[0m\r\n10%\r99%\tx\b\u202e\u001b]0;title\u0007\u001b";
  expect(outputText(output)).toBe("red\n10%\n99%\tx\\x08\\u{202e}\\x1b");
});

test("JSON is indented without changing its numbers or strings", () => {
  expect(formatText('{"id":9007199254740993,"a":[1.0,{}],"s":"x\\",{:"}')).toBe(
    '{\n  "id": 9007199254740993,\n  "a": [\n    1.0,\n    {}\n  ],\n  "s": "x\\",{:"\n}',
  );
  const long = JSON.stringify(["x".repeat(100_000)]);
  expect(formatText(long)).toBe(long);
  expect(formatText("[".repeat(1_000) + "]".repeat(1_000)).length).toBeLessThan(100_000);
});

test("other values keep every character, with escapes for the invisible characters", () => {
  expect(formatText("{a, b}\r\n\u001b[31m\u202e")).toBe("{a, b}\\x0d\n\\x1b[31m\\u{202e}");
  const bytes = Uint8Array.from([...Buffer.from("0123456789abcdef"), 0xff, 0x41]);
  expect(formatBytes(bytes).split("\n")).toEqual([
    "0000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  0123456789abcdef",
    `0010  ${"ff 41".padEnd(48)} .A`,
  ]);
});

test("a tenant's limits state the exact window, and mark the exceptions", () => {
  const limits = { rateLimit: 1_000, rateWindowMs: 1_500, maxItems: 1 };
  expect(limitTexts(limits, { maxClaimed: 0, maxItems: 1 })).toEqual([
    ["no concurrency limit", true],
    ["1,000 per 1.5 s", false],
    ["1 item", true],
  ]);
  expect(limitTexts({})).toEqual([]);
});

test.each([
  ["acme", "holdfast queue items q --tenant acme"],
  ["--all", "holdfast queue items q --tenant=--all"],
  ["it's $(id) #1", "holdfast queue items q --tenant 'it'\\''s $(id) #1'"],
  ["a\nb", null],
  ["a\u001b[2J", null],
  ["a\u202eb", null],
])("the tenant %j is one word of a command, or has no command", (tenant, command) => {
  expect(tenantCommand("items", "q", tenant)).toBe(command);
});
