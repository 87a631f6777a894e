/** A crontab is a file or a directory, and a change counts only once it is complete. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CHECK_EVERY_MS, CrontabChanges, readVersion } from "../../src/cli/crontab/changes.js";
import { readCrontab } from "../../src/cli/crontab/read.js";

const OPTIONS = { name: "app", system: false, hostZone: () => "UTC" };
const [OLD, NEW] = ["@daily old\n", "@daily new\n"];

let directory = "";
const at = (name: string): string => join(directory, name);
const write = (name: string, text: string): void => fs.writeFileSync(at(name), text);
const follow = async (path: string) => new CrontabChanges(path, await readVersion(path));

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), "holdfast-changes-"));
  write("crontab", OLD);
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

/** Returns what the checks of `ms` milliseconds report. */
async function reportsIn(changes: CrontabChanges, ms: number): Promise<string[]> {
  const reports: string[] = [];
  for (let elapsed = CHECK_EVERY_MS; elapsed <= ms; elapsed += CHECK_EVERY_MS) {
    const change = await changes.check();
    const version = typeof change === "string" ? change : change?.version;
    if (typeof version === "object") reports.push(version.files.map(({ text }) => text).join(""));
    else if (version !== undefined) reports.push(version);
  }
  return reports;
}

test.each([
  ["an edit", () => write("crontab", NEW), NEW],
  ["an edit without a final newline", () => write("crontab", NEW.trim()), "cut-off"],
  ["an emptied file", () => write("crontab", ""), "cut-off"],
  ["a deletion", () => fs.rmSync(at("crontab")), "the file does not exist"],
])("%s is reported once within a minute", async (_, change, expected) => {
  const changes = await follow(at("crontab"));
  change();
  expect(await reportsIn(changes, 60_000)).toEqual([expected]);
  expect(await reportsIn(changes, 60_000)).toEqual([]);
});

test("a file that has lost its final newline waits for a signal, whatever came in between", async () => {
  const changes = await follow(at("crontab"));
  fs.rmSync(at("crontab"));
  await reportsIn(changes, 60_000);
  for (const text of ["@daily purge /srv", "@daily purge /srv/app"]) {
    write("crontab", text);
    expect(await reportsIn(changes, 60_000)).toEqual(["cut-off"]);
  }
  await changes.readNow();
  write("crontab", NEW.trim());
  expect(await reportsIn(changes, 60_000)).toEqual([NEW.trim()]);
});

test("a new file without a final newline in a directory waits for a signal", async () => {
  const changes = await follow(directory);
  write("extra", NEW.trim());
  expect(await reportsIn(changes, 60_000)).toEqual(["cut-off"]);
});

test("a swap of a ConfigMap's symbolic link is noticed, even if size and time stay equal", async () => {
  for (const [name, text] of Object.entries({ "..1": OLD, "..2": NEW })) {
    fs.mkdirSync(at(name));
    write(`${name}/app`, text);
    fs.utimesSync(at(`${name}/app`), 1, 1);
  }
  fs.rmSync(at("crontab"));
  fs.symlinkSync("..1", at("..data"));
  fs.symlinkSync("..data/app", at("app"));
  const followers = [await follow(at("app")), await follow(directory)];
  fs.symlinkSync("..2", at("..next"));
  fs.renameSync(at("..next"), at("..data"));
  for (const changes of followers) expect(await reportsIn(changes, 15_000)).toEqual([NEW]);
});

test("a file that is added to a directory is noticed", async () => {
  const changes = await follow(directory);
  write("extra", NEW);
  expect(await reportsIn(changes, 15_000)).toEqual([OLD + NEW]);
});

test("a file that is growing, empty or cut off within a line is not reported early", async () => {
  const changes = await follow(at("crontab"));
  const steps = { "": 30_000, "@daily rm -r /tmp": 30_000, [NEW]: 6_000, [NEW + NEW]: 6_000 };
  for (const [text, ms] of Object.entries(steps)) {
    write("crontab", text);
    expect(await reportsIn(changes, ms)).toEqual([]);
  }
  expect(await reportsIn(changes, 3_000)).toEqual([NEW + NEW]);
});

test.runIf(process.platform === "linux")("a change waits until its writer is done", async () => {
  const changes = await follow(at("crontab"));
  const descriptor = fs.openSync(at("crontab"), "w");
  fs.writeSync(descriptor, NEW);
  expect(await reportsIn(changes, 60_000)).toEqual(["writing"]);
  fs.closeSync(descriptor);
  expect(await reportsIn(changes, 60_000)).toEqual([NEW]);
});

test("a version that a signal has reloaded is not reported as a change", async () => {
  const changes = await follow(at("crontab"));
  write("crontab", NEW);
  await changes.readNow();
  expect(await reportsIn(changes, 60_000)).toEqual([]);
});

test("the files of a directory have separate variables, and ignored files are named", async () => {
  write("a.cron", `A=1\n${NEW}`);
  for (const name of ["a.dpkg-old", "a~", ".a.swp"]) write(name, "@daily ignored\n");
  const { jobs, warnings } = await readCrontab(directory, OPTIONS);
  expect(jobs.map(({ file, environment }) => [file, environment])).toEqual([
    ["a.cron", { A: "1" }],
    ["crontab", {}],
  ]);
  expect(warnings).toEqual([expect.stringMatching(/^ignoring a.dpkg-old, a~; /)]);
  write("wrong", "\n61 * * * * a");
  await expect(readCrontab(directory, OPTIONS)).rejects.toThrow(/^line 2 of wrong: /);
});
