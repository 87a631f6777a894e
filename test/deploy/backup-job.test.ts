/** The script of the backup job, with a stand-in for `holdfast` that simulates a small volume. */
import { spawnSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { read } from "../tidy/repository.js";
import { manifestOf, manifestsIn } from "./chart.js";

/** `save` fails with $ERROR while the volume contains $FITS files. `verify` exits with $VERIFY. */
const HOLDFAST = `#!/bin/sh
[ "$2" = verify ] && exit "$VERIFY"
[ "$(ls "$(dirname "$3")" | wc -l)" -lt "$FITS" ] && echo new > "$3" && exit 0
echo "$3 cannot be written: $ERROR" >&2
exit 6
`;
/** From oldest to newest, which is not the alphabetical order. */
const OLD = ["Sun-22.backup", "Sun-23.backup", "Mon-00.backup"];

/** Returns the job's exit code, and the contents of the files by name. */
function runJob(variables: Record<string, string>, now = "Mon-01") {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-backup-job-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const volume = join(directory, "backups");
  mkdirSync(volume);
  for (const [at, name] of OLD.entries()) {
    writeFileSync(join(volume, name), "old");
    utimesSync(join(volume, name), at + 1, at + 1);
  }
  writeFileSync(join(directory, "holdfast"), HOLDFAST, { mode: 0o755 });
  writeFileSync(join(directory, "date"), `#!/bin/sh\necho ${now}\n`, { mode: 0o755 });
  const job = manifestOf(manifestsIn(read("deploy/kubernetes/backup.yaml")), "CronJob");
  const [{ command = [], args = [] }] = job.spec.jobTemplate.spec.template.spec.containers;
  const [shell = "", ...words] = [...command, ...args].map(word =>
    word.replaceAll("/backups/", `${volume}/`),
  );
  const PATH = [directory, process.env.PATH].join(delimiter);
  const env = { PATH, VERIFY: "0", ERROR: "ENOSPC: no space left on device", ...variables };
  const { status } = spawnSync(shell, words, { env });
  const names = readdirSync(volume).filter(name => name.endsWith(".backup"));
  const files = names.map(name => [name, readFileSync(join(volume, name), "utf8").trim()]);
  return { status, files: Object.fromEntries(files) };
}

const UNCHANGED = Object.fromEntries(OLD.map(name => [name, "old"]));

test("on a full volume, the job deletes the oldest backups until the new backup fits", () => {
  const files = { "Mon-00.backup": "old", "Mon-01.backup": "new" };
  expect(runJob({ FITS: "2" })).toEqual({ status: 0, files });
});

test("the job fails rather than delete the newest backup", () => {
  expect(runJob({ FITS: "1" })).toEqual({ status: 1, files: { "Mon-00.backup": "old" } });
});

test("the job deletes nothing if the backup fails for another reason", () => {
  const result = runJob({ FITS: "0", ERROR: "EIO: i/o error" });
  expect(result).toEqual({ status: 1, files: UNCHANGED });
});

test("a backup that fails verification does not replace a good backup", () => {
  expect(runJob({ FITS: "9", VERIFY: "1" }, "Sun-22")).toEqual({ status: 1, files: UNCHANGED });
});
