/**
 * Pastes printed commands into a shell. The cluster requires TLS, client certificates and
 * permissions, and the names need quoting.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { shellWord } from "holdfast-protocol";
import { afterAll, beforeAll, expect, test } from "vitest";
import { commandText } from "../../src/ui/words.js";
import { Authority, type Issued } from "../tls/authority.js";
import { freePorts } from "./harness/ports.js";
import { PROGRAMS } from "./harness/programs.js";
import { until } from "./harness/until.js";

const authority = new Authority();
const peerAuthority = new Authority("peer CA");
const root = authority.issue("root");
/** This user has permissions only below `app/`. */
const operator = authority.issue("operator");
const ANONYMOUS = { certFile: "", keyFile: "" };
type User = Pick<Issued, "certFile" | "keyFile">;

const stops: (() => Promise<unknown>)[] = [];
let url: string;
let client: Client;

function start(line: string, user: User = operator) {
  const env = {
    PATH: `${authority.directory}${delimiter}${process.env.PATH}`,
    HOLDFAST_ENDPOINTS: url,
    HOLDFAST_CACERT: authority.caFile,
    HOLDFAST_CERT: user.certFile,
    HOLDFAST_KEY: user.keyFile,
  };
  const child = spawn("sh", ["-c", `exec ${line}`], { cwd: authority.directory, env });
  child.stdin.end();
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", part => (output += part));
  const result = once(child, "close").then(([code]) => ({ code, output }));
  stops.push(() => {
    child.kill("SIGKILL");
    return result;
  });
  /** Waits for output that matches, and returns the match. */
  const prints = async (pattern: RegExp): Promise<string> => {
    await Promise.race([until(`${pattern}`, () => pattern.test(output)), result]);
    expect(output).toMatch(pattern);
    return pattern.exec(output)?.[0] ?? "";
  };
  return { result, prints };
}

async function succeeds(line: string, user?: User): Promise<string> {
  const { code, output } = await start(line, user).result;
  expect(code, `${line}\n${output}`).toBe(0);
  return output;
}

/** Runs `line`, and then the command in its output that matches `advice`. */
const follow = async (line: string, advice: RegExp): Promise<string> =>
  succeeds(await start(line).prints(advice));

function nodeFlags(name: string): string {
  const [own, peer] = [authority.issue(name), peerAuthority.issue(name)];
  const flags = [
    ...["--data-dir", name, "--trusted-ca-file", authority.caFile],
    ...["--cert-file", own.certFile, "--key-file", own.keyFile],
    ...["--peer-cert-file", peer.certFile, "--peer-key-file", peer.keyFile],
    ...["--peer-trusted-ca-file", peerAuthority.caFile],
  ];
  return flags.map(shellWord).join(" ");
}

async function serve(name: string, port = 0, peerPort = 0): Promise<void> {
  const urls = `--listen-client-urls https://127.0.0.1:${port} --listen-peer-urls https://127.0.0.1:${peerPort}`;
  await start(`holdfast serve --name ${name} ${urls} ${nodeFlags(name)}`).prints(/became leader/);
}

async function expectProtected(port = 0): Promise<void> {
  const put = (scheme: string) => `holdfast put a 1 --endpoints ${scheme}://127.0.0.1:${port}`;
  await succeeds(`${put("https")} --timeout 1m`, root);
  await start(put("https"), operator).prints(/PERMISSION_DENIED/);
  await start(put("https"), ANONYMOUS).prints(/client certificate missing/);
  await start(put("http"), ANONYMOUS).prints(/requires TLS/);
}

function awkward(kind: string): { name: string; quoted: string } {
  const name = `app/Ann's ${kind}; $x`;
  return { name, quoted: shellWord(name) };
}

beforeAll(async () => {
  const script = `#!/bin/sh\nexec ${shellWord(process.execPath)} ${shellWord(PROGRAMS.cli)} "$@"\n`;
  writeFileSync(join(authority.directory, "holdfast"), script, { mode: 0o755 });
  const [port, peerPort] = await freePorts(2);
  url = `https://127.0.0.1:${port}`;
  await serve("n1", port, peerPort);
  for (const line of [
    "role add app",
    "role grant app read,write,configure app/ --prefix",
    "user add operator --no-password --role app",
    "user add root --no-password --role root",
    "auth enable",
  ])
    await succeeds(`holdfast ${line}`, root);
  client = connect(url, { tls: { ca: authority.ca, cert: root.cert, key: root.key } });
});

afterAll(async () => {
  await client?.close();
  await Promise.all(stops.map(stop => stop()));
  for (const one of [authority, peerAuthority]) one.remove();
});

test("the commands for a lock work", async () => {
  const { name, quoted } = awkward("lock");
  const held = await client.lock(name).acquire();
  expect(await follow(`holdfast why ${quoted}`, /holdfast who .*/)).toContain(`${held.token}`);
  await follow(`holdfast yield ${quoted} --to ${quoted}/1`, /holdfast who .* --json/);
  await succeeds(`holdfast expect lock ${quoted} --hold 1s`);
  await until(
    "a finding",
    async () => (await client.call("diagnosis.explain", { name })).findings[0],
  );
  await follow(`holdfast why ${quoted}`, /holdfast yield .*/);
  await succeeds(`${commandText("yield", name)} --grace 0`);
  const breaking = await start(`holdfast why ${quoted}`).prints(/holdfast break .*/);
  await succeeds(`${breaking} --force`);
  expect((await client.lock(name).inspect()).holders).toEqual([]);
});

test("the commands for a queue work", async () => {
  const { name, quoted } = awkward("queue");
  const queue = client.queue(name);
  await queue.push("item", { group: "a" });
  await succeeds(`holdfast queue configure ${quoted} --pause --max-attempts 1 --block-on-dead yes`);
  const resume = await start(`holdfast why ${quoted}`).prints(/holdfast queue configure .*/);
  const worker = start(`holdfast queue work ${quoted} -- false`);
  expect(await worker.prints(/holdfast queue configure .*/)).toBe(resume);
  await succeeds(resume);
  await until("a dead item", async () => (await queue.inspect()).dead === 1);
  await follow(`holdfast why ${quoted}`, /holdfast queue requeue .*/);
  await succeeds(`${commandText("queue", "items", name)}`);
});

test("the commands for a job work", async () => {
  const { name: job, quoted } = awkward("job");
  const work = `holdfast job work ${quoted} --cron '0 0 29 2 *' -- false`;
  await start(work).prints(/waiting for runs/);
  await succeeds(`holdfast job pause ${quoted}`);
  await follow(work, /holdfast job resume .*/);
  await succeeds(`holdfast job run ${quoted}`);
  await until("a failed run", async () => {
    const { runs } = await client.call("job.runs", { job });
    return runs[0]?.state === "failed";
  });
  const stop = await start(`holdfast break ${quoted} --reason x`).prints(/holdfast job stop .*/);
  await start(stop).prints(/\$x has no run in progress/);
  await follow(`holdfast job run ${quoted} --at 2021-01-01`, /holdfast job show .*(?= lists)/);
  await follow(`holdfast why ${quoted}`, /(?<=^ +)holdfast job run .*/m);
});

test("the command that stores a file works", async () => {
  const { quoted } = awkward("key");
  writeFileSync(join(authority.directory, "a file"), "content");
  await follow(`holdfast put ${quoted} '@a file'`, /holdfast put .*/);
  expect(await succeeds(`holdfast get ${quoted}`)).toBe("content");
});

test("the permission that a notifier asks for is sufficient", async () => {
  const notify =
    "holdfast notify --only app/ -- sh -c 'if grep -q paused; then touch notified; fi'";
  const grant = await start(notify).prints(/holdfast role grant .* --prefix/);
  await succeeds(grant.replace("ROLE", "app"), root);
  await client.queue("app/paused").push("item");
  await succeeds("holdfast queue configure app/paused --pause");
  await succeeds("holdfast expect queue app/paused --wait 1s", root);
  // The first message reports the earlier tests' findings, and the next one follows much later.
  await until("a warning", async () => {
    const { findings } = await client.call("diagnosis.list", {});
    return findings.some(({ code, severity }) => code === "queue-paused" && severity !== "notice");
  });
  start(notify);
  await until("a notification", () => existsSync(join(authority.directory, "notified")));
});

test("restore states the size of tokens, and its advice keeps the cluster protected", async () => {
  const [port, peerPort] = await freePorts(2);
  await succeeds("holdfast backup save saved", root);
  const output = await succeeds(
    "holdfast backup restore saved --name restored --data-dir restored --quiet-time 0 " +
      `--initial-advertise-peer-urls https://127.0.0.1:${peerPort}`,
  );
  expect(output).toMatch(/TLS flags.*tokens will have 16 digits/s);
  await serve("restored", port, peerPort);
  await expectProtected(port);
  const lock = `holdfast lock app/a --endpoints https://127.0.0.1:${port}`;
  expect(await succeeds(`${lock} -- printenv HOLDFAST_FENCING_TOKEN`)).toMatch(/^\d{16}$/m);
});

test("member add prints a command that starts an equally protected member", async () => {
  const [port, peerPort] = await freePorts(2);
  const added = start(`holdfast member add n2 --peer-urls https://127.0.0.1:${peerPort}`, root);
  const line = await added.prints(/holdfast serve .*:2379$/m);
  expect(line).not.toContain("http://");
  start(`${line.replace(/2379$/, `${port}`)} ${nodeFlags("n2")}`);
  await succeeds(await added.prints(/holdfast member promote .*/), root);
  await expectProtected(port);
  expect(await succeeds("holdfast status")).toContain("n2");
});
