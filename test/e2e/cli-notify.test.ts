/** `holdfast notify`, `cron --notify` and `cron --mail` against a real node and a local receiver. */
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect } from "holdfast-client";
import { afterEach, expect, onTestFinished, test } from "vitest";
import type { Message } from "../../src/cli/notify/message.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

const SECRET = "T0-s3cret";

afterEach(endAll);

async function startReceiver(): Promise<{ url: string; received: Message[] }> {
  const received: Message[] = [];
  const server = createServer(async (request, response) => {
    received.push(request.method === "GET" ? {} : JSON.parse(await text(request)));
    response.end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${SECRET}`, received };
}

test("a failed line of a crontab is posted and mailed, and the URL stays secret", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-notify-"));
  const cluster = await Cluster.start(1);
  const endpoints = cluster.endpoints[0] ?? "";
  const client = connect(endpoints);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
    rmSync(directory, { recursive: true });
  });
  const { url, received } = await startReceiver();
  const [file, sendmail] = [join(directory, "shop.crontab"), join(directory, "sendmail")];
  const command = `env > ${directory}/env; echo exporting; echo no disk >&2; exit 3`;
  writeFileSync(file, `MAILTO=ops\n# holdfast: report\n0 0 29 2 * ${command}\n`);
  writeFileSync(sendmail, '#!/bin/sh\ncat > "$0.new"; mv "$0.new" "$0.$2"\n', { mode: 0o755 });
  const PATH = `${directory}:${process.env.PATH}`;
  const environment = { PATH, HOLDFAST_WEBHOOK: url, CHAT_URL: url };
  const args = ["cron", file, "--notify", url, "--with-output", "--mail", "--unreachable", "2s"];
  const heartbeat = await startReceiver();
  const host = new Holdfast([...args, "--heartbeat", heartbeat.url], { endpoints, environment });
  await host.said(/report: waiting for runs/);
  await host.said(/this process now sends the messages/);
  await client.call("job.run", { job: "report" });
  await until("the message and the mail", () => received[0] && existsSync(`${sendmail}.ops`));
  expect(received[0]?.text).toMatch(/\nProblem with job `report`.*no disk.*```\n.*exporting/s);
  expect(readFileSync(`${sendmail}.ops`, "utf8")).toMatch(/^To: ops\n.*\n\n.*exporting/ms);

  await until("a heartbeat", () => heartbeat.received.length > 0);
  const stored = await client.call("kv.range", { prefix: ".holdfast/notify/" });
  const title = process.platform === "linux" ? readFileSync(`/proc/${host.pid}/cmdline`) : "";
  host.signal("SIGTERM");
  const { code, out, err } = await host.ended;
  expect(code).toBe(0);
  expect(err).not.toContain("MAILTO");
  expect(
    [out, err, title, JSON.stringify(stored), readFileSync(join(directory, "env"))].join(),
  ).not.toContain(SECRET);
});

test("--test sends an example to a command, and a wrong URL is not printed", async () => {
  const sent = await holdfast(["notify", "--test", "--", "cat"]);
  expect(JSON.parse(sent.out)).toMatchObject({ events: [{ event: "test" }] });
  const wrong = await holdfast(["notify", "--test", "--webhook", `chat/${SECRET}`]);
  expect(wrong).toMatchObject({ code: 2, err: expect.not.stringContaining(SECRET) });
});

/** Returns the files of a host whose webhook was saved on Windows. */
async function prepareHost(crontab: string) {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-notify-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { url, received } = await startReceiver();
  const [file, webhook] = [join(directory, "shop.crontab"), join(directory, "webhook")];
  writeFileSync(file, crontab);
  writeFileSync(webhook, `\ufeff${url}\r\n`);
  const args = ["cron", file, "--notify-file", webhook, "--cluster-name", "live"];
  return { file, args, received, environment: { TMPDIR: directory } };
}

test("a host that cannot start says so once, however often it is restarted", async () => {
  const { args, received, environment } = await prepareHost("0 25 * * * true\n");
  for (let count = 0; count < 2; count++)
    expect((await holdfast(args, { environment })).code).toBe(2);
  expect(received.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^Cluster `live`\nCritical problem with host .* exits.*line 1/),
  ]);
});

test("hosts report a wrong line, an empty crontab and a rejected login", async () => {
  const cluster = await Cluster.start(1);
  const endpoints = cluster.endpoints[0] ?? "";
  const client = connect(endpoints);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
  });
  const deploy = async (text: string): Promise<Message[]> => {
    const { file, args, received, environment } = await prepareHost("0 0 29 2 * true\n");
    const host = new Holdfast(args, { endpoints, environment });
    await host.said(/waiting for runs/);
    writeFileSync(file, text);
    host.signal("SIGHUP");
    await until("a message", () => received.length > 0);
    return received;
  };
  const [wrong, empty] = await Promise.all([deploy("0 25 * * * true\n"), deploy("# Header\n")]);
  expect(wrong[0]?.events).toMatchObject([{ code: "crontab-not-loaded" }]);
  expect(empty[0]?.events).toMatchObject([{ code: "crontab-empty" }]);
  await client.call("user.add", { user: "root", password: "a password" });
  await client.call("user.grant", { user: "root", role: "root" });
  await client.call("auth.configure", { mode: "on" });
  const { args, received, environment } = await prepareHost("0 0 29 2 * true\n");
  expect((await holdfast(args, { endpoints, environment })).code).toBe(4);
  expect(received).toMatchObject([{ events: [{ code: "host-exited", severity: "critical" }] }]);
});
