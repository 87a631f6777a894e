import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { takeDestination } from "../../../src/cli/notify/setup.js";

const directory = mkdtempSync(join(tmpdir(), "holdfast-urls-"));
afterAll(() => rmSync(directory, { recursive: true }));

function destinationIn(text: string, options = {}) {
  const file = join(directory, "webhook");
  writeFileSync(file, text);
  return takeDestination({ url: undefined, file }, options, () => {});
}

test.each(["200b", "2060", "ad", "1a"])("the character 0x%s is removed from URLs", code => {
  const invisible = String.fromCodePoint(Number.parseInt(code, 16));
  const text = ["", "https://chat.invalid/s3", "cret", "\u00a0\n"].join(invisible);
  const destination = destinationIn(text, { heartbeat: text });
  expect(destination?.identity).toBe("https://chat.invalid/s3cret");
});

test.each([
  ["\ufeff\r\n", /^the file with the webhook's URL is empty/],
  ["https://a.invalid/s3cret\u00a0https://b.invalid/", /^(?!.*s3cret).*contains a space/],
])("a webhook file that contains %j is rejected with the cause", (text, cause) => {
  expect(() => destinationIn(text)).toThrow(cause);
});
