import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { DataPresence } from "../../src/server/disk/presence.js";
import { IDENTITY_NAME } from "../../src/storage/names.js";

test("an emptied data directory is logged once, and is missing until its files return", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-presence-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const logger = { error: vi.fn() };
  const presence = new DataPresence(directory, logger);
  for (const isMissing of [false, true, true, false]) {
    if (isMissing) rmSync(join(directory, IDENTITY_NAME), { force: true });
    else writeFileSync(join(directory, IDENTITY_NAME), "");
    await presence.check();
    expect(presence.isMissing).toBe(isMissing);
  }
  expect(logger.error).toHaveBeenCalledOnce();
});
