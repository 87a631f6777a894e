import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { InstalledLibraries } from "./installed.js";

test("installing Python libraries does not need the system's pip", () => {
  const libraries = new InstalledLibraries();
  onTestFinished(() => {
    vi.unstubAllEnvs();
    libraries.remove();
  });
  writeFileSync(join(libraries.directory, "requirements.txt"), "");
  vi.stubEnv("PATH", libraries.directory);
  expect(() => libraries.pip("--no-index", "--requirement=requirements.txt")).not.toThrow();
});
