/** The output of job commands. */
import { PassThrough } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { forwardLines, MAX_LINE_BYTES } from "../../src/cli/job/output.js";
import { rowsOfRun } from "../../src/cli/job/tables.js";
import { zonedTime } from "../../src/cli/job/times.js";

async function forwarded(...chunks: readonly string[]): Promise<string> {
  const [source, target] = [new PassThrough(), new PassThrough()];
  const output = buffer(target);
  const closed = forwardLines(source, target, "[a] ");
  for (const chunk of chunks) source.write(Buffer.from(chunk, "latin1"));
  source.end();
  await closed;
  target.end();
  return (await output).toString("latin1");
}

test("each line of output gets the job's name, however the bytes arrive", async () => {
  expect(await forwarded("on", "e\n\ntw\xff", "o")).toBe("[a] one\n[a] \n[a] tw\xffo\n");
  const long = "x".repeat(MAX_LINE_BYTES);
  expect(await forwarded(`${long}\n`, long, "y\n")).toBe(`[a] ${long}\n[a] ${long}\n[a] y\n`);
});

test("the two occurrences of a repeated hour are shown with their offsets", () => {
  const show = (time: string): string => zonedTime(Date.parse(time), "Europe/London");
  expect(show("2024-10-27T00:30Z")).toBe("Sun 2024-10-27 01:30:00 +01:00");
  expect(show("2024-10-27T01:30Z")).toBe("Sun 2024-10-27 01:30:00 +00:00");
});

test("every attempt has a row, and so has a run that is waiting or never started", () => {
  const killed = { state: "abandoned", token: 1, owner: "web1" } as const;
  const done = { state: "done", token: 2, owner: "web2" } as const;
  expect(rowsOfRun({ slot: 1, state: "done", attempts: [killed, done] }, String)).toEqual([
    ["1", "done", "", "web2", ""],
    ["1", "abandoned", "", "web1", ""],
  ]);
  expect(rowsOfRun({ slot: 1, state: "due", attempts: [killed] }, String)).toHaveLength(2);
  expect(rowsOfRun({ slot: 1, lastSlot: 9, state: "missed", attempts: [] }, String)).toEqual([
    ["1", "missed", "", "", "every run up to 9"],
  ]);
});
