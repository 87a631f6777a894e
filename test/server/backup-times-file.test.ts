/** The times of backups survive a restart, and their file never stops a node. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, onTestFinished, test } from "vitest";
import { saveBackup } from "../../src/cli/backup/save.js";
import { BackupTimesFile } from "../../src/server/backup-times-file.js";
import { configurationFrom } from "../../src/server/configuration.js";
import { startNode } from "../../src/server/node.js";
import { until } from "../e2e/harness/until.js";

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-backup-times-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test("the last write wins, and damaged lines are ignored", async () => {
  const directory = temporaryDirectory();
  const file = new BackupTimesFile(directory);
  expect(file.read()).toEqual([]);
  file.write([1]);
  file.write([1, 2]);
  await file.flushed();
  expect(file.read()).toEqual([1, 2]);
  writeFileSync(join(directory, "backup-times"), "1\n-2\n\0\0\n1e99\n3\n");
  expect(file.read()).toEqual([1, 3]);
});

test("a failed write is ignored", async () => {
  const file = new BackupTimesFile(join(temporaryDirectory(), "missing"));
  file.write([1]);
  await expect(file.flushed()).resolves.toBeUndefined();
});

test("a restarted node exports the time of its last backup", async () => {
  const directory = temporaryDirectory();
  const anyPort = "http://127.0.0.1:0";
  const flags = {
    dataDir: join(directory, "n1"),
    listenClientUrls: anyPort,
    listenPeerUrls: anyPort,
  };
  const metricAfter = async (use: (url: string) => unknown): Promise<number> => {
    const configuration = configurationFrom(flags, () => true);
    const node = await startNode(configuration, pino({ level: "silent" }));
    try {
      const [url = ""] = node.clientUrls;
      await until("the node leads", async () => (await fetch(`${url}/readyz`)).status === 200);
      await use(url);
      const text = await (await fetch(`${url}/metrics`)).text();
      return Number(/^holdfast_backup_last_success_timestamp_seconds (.*)/m.exec(text)?.[1]);
    } finally {
      await node.stop();
    }
  };
  const beforeMs = Date.now();
  const saved = await metricAfter(endpoints => saveBackup(join(directory, "b"), { endpoints }));
  expect(saved).toBeGreaterThanOrEqual(beforeMs / 1_000);
  expect(await metricAfter(() => {})).toBe(saved);
});
