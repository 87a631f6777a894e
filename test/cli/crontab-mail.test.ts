/** How `sendmail` is started, and how output that SMTP cannot carry reaches it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Envelope, envelopeOf, Mailer } from "../../src/cli/crontab/mail.js";

/** Mails `output` through a script, and returns what the script has written to descriptor 3. */
async function mailed(output: string, script: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-mail-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const sendmail = join(directory, "sendmail");
  writeFileSync(sendmail, `#!/bin/sh\nexec 3> "$0.out"\n${script}\n`, { mode: 0o755 });
  const mailer = new Mailer(sendmail);
  const envelope = envelopeOf({ user: "ana", title: "report", environment: {} }) as Envelope;
  const watcher = mailer.watch(envelope, () => {});
  watcher.add(Buffer.from(output));
  watcher.end();
  await mailer.finish();
  return readFileSync(`${sendmail}.out`, "utf8");
}

test("sendmail shares no pipe with the host, whose writes would then block", async () => {
  const script = "for n in 1 2; do [ /proc/$$/fd/$n -ef /proc/$PPID/fd/$n ] && echo $n >&3; done";
  expect(await mailed("hello\n", script)).toBe("");
});

test.each([
  ["a long line", `a\n${"ä".repeat(500)}\n`],
  ["a NUL", "a\0b\n"],
  ["a lone carriage return", "10%\r99%\n"],
])("output with %s is mailed in base64", async (_, output) => {
  const [head, body = ""] = (await mailed(output, "cat >&3")).split("\n\n");
  expect(head).toContain("Content-Transfer-Encoding: base64");
  expect(body).toMatch(/^(.{1,76}\n)+$/);
  expect(Buffer.from(body, "base64").toString()).toBe(output);
});
