/** All tests of h2spec, a conformance test for HTTP/2 servers. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { serveEcho } from "../http2/echo.js";

test("a connection conforms to HTTP/2", async () => {
  const { port, stop } = await serveEcho();
  const flags = ["--strict", "--host=127.0.0.1", `--port=${port}`, "--timeout=20"];
  const run = promisify(execFile)(pathOf("h2spec"), flags, { timeout: 250_000 });
  // It fails if one of the tests does, and then lists them.
  const output = await run.then(
    ({ stdout }) => stdout,
    (error: { stdout: string }) => error.stdout,
  );
  expect(output.split("Failures:")[1]).toBeUndefined();
  expect(output).toMatch(/1\d\d passed, 0 skipped, 0 failed/);
  await stop();
});
