/** What a chat, a webhook, a command and `sendmail` receive. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Envelope, envelopeOf, KEPT_BYTES, Mailer } from "../../../src/cli/crontab/mail.js";
import { prose } from "../../../src/cli/notify/chat-text.js";
import { FORMATS } from "../../../src/cli/notify/formats.js";
import { messageOf } from "../../../src/cli/notify/message.js";
import { pipeTo } from "../../../src/cli/notify/piped-command.js";
import { webhookReceiver } from "../../../src/cli/notify/webhook.js";

const NEVER = new AbortController().signal;

test.each([
  ...["@channel", "a @all", "[a](b)@here", "#general", "<!channel>", "<@U123>", "~town-square"],
  ...["<https://a.example|b>", "[a](https://a.example)", "www.a.example", "a@b.example"],
  ...["10.0.0.1", "`\n@all `", "```\n# a", "\\", "*a* _b_ :smile:", "&commat;all", "tel:123"],
])("the name, note or output %j is neither markup nor a mention in the text", hostile => {
  const event = {
    ...({ id: "1", problem: "1", event: "began", severity: "warning", beganAtMs: 0 } as const),
    code: "run-failed",
    kind: "job",
    name: hostile,
    description: hostile,
    source: hostile,
    cause: `It failed: ${hostile}`,
    advice: `Fix ${hostile}`,
    command: `why ${hostile}`,
  };
  const { text } = messageOf([event], new Map([["1", hostile]]));
  expect(text).not.toMatch(/[<>]|:\/\/|\]\(|(^|[^a-z0-9])[@#]\w|\\`/);
  const outsideCode = text.replace(/^```\n[^`]*\n```$/m, "").replace(/`[^`\n]+`/g, "");
  expect(outsideCode).toMatch(/^[A-Za-z\s(),:]*$/);
});

test("ordinary sentences and times stay as they are", () => {
  const plain = "The run for 2026-12-24 03:00:00 +01:00 (job's 2nd) failed; use --at, then wait.";
  expect(prose(plain)).toBe(plain);
  expect(prose("It failed on ana@web1:7: no disk")).toBe("It failed on `ana@web1:7`: no disk");
});

async function urlOf(respond: RequestListener): Promise<URL> {
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  return new URL(`http://127.0.0.1:${port}/secret`);
}

const post = async (respond: RequestListener, signal = NEVER) =>
  webhookReceiver(await urlOf(respond))("{}", signal);

test.each([
  ["discord", [/^DiscordBot \(holdfast-notify, \d+\)$/], /404.*new webhook/],
  ["json", [/^holdfast-notify$/, /^holdfast-notify$/], /404$/],
] as const)("%s gets its user agent, and a retry after 404 if allowed", async (name, sent, why) => {
  const agents: unknown[] = [];
  const url = await urlOf(({ headers }, response) => {
    agents.push(headers["user-agent"]);
    response.writeHead(404).end();
  });
  const send = webhookReceiver(url, undefined, FORMATS[name]);
  await send("{}", NEVER);
  expect((await send("{}", NEVER))?.reason).toMatch(why);
  expect(agents).toEqual(sent.map(agent => expect.stringMatching(agent)));
});

test("a webhook's failures are classified, and never quote the URL or the response", async () => {
  const status = (code: number, headers = {}) =>
    post((request, response) => response.writeHead(code, headers).end(request.url));
  const inAnHour = new Date(Date.now() + 3_600_000).toUTCString();
  const limit = new AbortController();
  const results = [
    await status(204),
    await status(400),
    await status(500),
    await status(429, { "retry-after": "90" }),
    await status(503, { "retry-after": inAnHour }),
    await status(307, { location: "/secret/moved" }),
    await post(request => request.socket.destroy()),
    await post(() => limit.abort(), limit.signal),
  ];
  expect(results).toMatchObject([
    null,
    { rejection: "likely" },
    { rejection: "possible" },
    { retryAfterMs: 90_000, rejection: undefined },
    { retryAfterMs: expect.closeTo(3_600_000, -6) },
    { reason: expect.stringContaining("redirects are not followed") },
    { isUncertain: true },
    { isUncertain: true, reason: "the receiver did not respond in time" },
  ]);
  expect(JSON.stringify(results)).not.toMatch(/secret|127/);
});

test("a command's exit code decides, even if the command ignores its input", async () => {
  const input = "x".repeat(1_000_000);
  expect(await pipeTo(["true"], input, NEVER)).toBeNull();
  expect(await pipeTo(["false"], input, NEVER)).toEqual({ reason: "false exited with 1" });
  expect((await pipeTo(["/no/such"], input, NEVER))?.reason).toContain("ENOENT");
  const limit = new AbortController();
  const hanging = pipeTo(["sleep", "60"], "", limit.signal);
  limit.abort();
  expect(await hanging).toMatchObject({ isUncertain: true });
});

const envelope = (environment: Record<string, string>, title = "echo") =>
  envelopeOf({ user: "ana", title, environment });

test("mail goes to MAILTO or the user, and no variable or command adds a header", () => {
  expect(envelope({})).toMatchObject({ recipients: ["ana"] });
  expect(envelope({ MAILTO: "" })).toBeNull();
  for (const MAILTO of ["-oQ/tmp", "a\rBcc: b", "|cat", "/etc/passwd"])
    expect(envelope({ MAILTO })).toMatch(/^MAILTO must/);
  expect(envelope({ MAILFROM: "a\rBcc: b" })).toMatch(/^MAILFROM must/);
  expect(envelope({ CONTENT_TYPE: "a\rBcc: b" })).toMatch(/^CONTENT_TYPE/);
  for (const title of ["a\r\nBcc: b", "ä\nBcc: b".repeat(99)])
    for (const header of (envelope({}, title) as Envelope).headers)
      expect(header).toMatch(/^[\w-]+: [ -~]{1,300}(\n [!-~]{1,75})*$/);
});

test("a mail contains the beginning and the end of a long output, and silence sends none", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-mail-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const sendmail = join(directory, "sendmail");
  writeFileSync(sendmail, '#!/bin/sh\n{ echo "$*"; cat; } >> "$0.out"\n', { mode: 0o755 });
  const mailer = new Mailer(sendmail);
  const to = envelope({ MAILTO: "a@example.com, b", MAILFROM: "cron" }) as Envelope;
  mailer.watch(to, () => {}).end();
  const watcher = mailer.watch(to, () => {});
  for (const text of ["first\n", "x\n".repeat(1.5 * KEPT_BYTES), "last\n"])
    watcher.add(Buffer.from(text));
  watcher.end();
  await mailer.finish();
  expect(readFileSync(`${sendmail}.out`, "utf8")).toMatch(
    /^-i -f cron a@example.com b\nFrom: .*\n\nfirst\n[x\n]{65530}\n\[holdfast left out 65547 bytes\]\n[x\n]{65531}last\n$/s,
  );
});

test.each([
  "holdfast job stop m/hang --at 2026-12-28T08:25:00Z",
  "holdfast job run report --at 2026-12-28T08:25:00+01:00",
  "holdfast job run 'a  $b'\\''s c'",
  "holdfast expect lock a/b --clear",
  "--at 2026-12-28T08:25:00+01:00 --retry",
])("a sentence has no backticks inside %s", command => {
  for (const rest of [".", " if it hangs."])
    expect(prose(`Use ${command}${rest}`)).toBe(`Use \`${command}\`${rest}`);
});
