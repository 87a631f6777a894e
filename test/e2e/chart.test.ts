/**
 * Runs the containers of the Helm chart as local processes. Only addresses and paths are changed:
 * each pod gets its own loopback ports, and a directory for each volume.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { environmentOf, manifestOf, manifestsIn, render, SECURE } from "../deploy/chart.js";
import { Authority } from "../tls/authority.js";
import { freePorts } from "./harness/ports.js";
import { PROGRAMS } from "./harness/programs.js";
import { until } from "./harness/until.js";

const PORTS = ["2379", "2380", "2381"];
const BACKUP = "backup";

let directory: string;
let ports: number[];
let authorities: [Authority, Authority];
let release: ReturnType<typeof manifestsIn>;
const running = new Map<number, ChildProcess>();

const portOf = (pod: number, port: string) => ports[pod * PORTS.length + PORTS.indexOf(port)];
const upgrade = (values: string): void => {
  release = manifestsIn(render(`${SECURE},${values}`));
};

/** The container of the node with this ordinal, or of the backup job. */
function containerOf(pod: number | typeof BACKUP) {
  const { spec } =
    pod === BACKUP
      ? manifestOf(release, "CronJob").spec.jobTemplate.spec.template
      : manifestOf(release, "StatefulSet").spec.template;
  const [container] = spec.containers;
  const own = pod === BACKUP ? 0 : pod;
  const local = (text: string): string => {
    let result = text.replace(
      /(?:holdfast-(\d)\.holdfast-nodes|holdfast|localhost|0\.0\.0\.0):(\d+)/g,
      (_, at: string | undefined, port: string) => `127.0.0.1:${portOf(Number(at ?? own), port)}`,
    );
    for (const { name, mountPath } of container.volumeMounts) {
      const secret = spec.volumes?.find(one => one.name === name)?.secret?.secretName;
      const volume = join(directory, secret ?? `${name}-${pod}`);
      mkdirSync(volume, { recursive: true });
      result = result.replaceAll(`${mountPath}/`, `${volume}/`);
    }
    return result;
  };
  const variables = Object.entries(environmentOf(release, container, `holdfast-${pod}`));
  const PATH = [directory, dirname(process.execPath), process.env.PATH].join(delimiter);
  const env = { PATH, ...Object.fromEntries(variables.map(([name, text]) => [name, local(text)])) };
  const { command = ["holdfast"], args = container.command ? [] : ["serve"] } = container;
  return { container, env, local, words: [...command, ...args].map(local) };
}

/** Like `kubectl exec`. Without `command`, runs the container's own command. */
async function exec(pod: number | typeof BACKUP, command?: string): Promise<string> {
  const { env, local, words } = containerOf(pod);
  const [program = "", ...args] = command === undefined ? words : ["sh", "-c", local(command)];
  return (await promisify(execFile)(program, args, { env })).stdout;
}

/** Starts the pods, and waits until their readiness probes succeed. */
async function start(...pods: number[]): Promise<void> {
  let log = "";
  for (const pod of pods) {
    const { env, words } = containerOf(pod);
    const child = spawn(words[0] ?? "", words.slice(1), { env, stdio: "pipe" });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", text => (log += text));
    running.set(pod, child);
  }
  for (const pod of pods) {
    const { scheme = "", path } = containerOf(pod).container.readinessProbe?.httpGet ?? {};
    const url = `${scheme}://127.0.0.1:${portOf(pod, "2379")}${path}`;
    const probe = () =>
      new Promise<boolean>(resolve => {
        const options = { ca: authorities[0].ca, agent: false };
        const request = get(url, options, response =>
          resolve(response.resume().statusCode === 200),
        );
        request.on("error", () => resolve(false));
      });
    await until(`pod ${pod} to be ready`, probe, 90_000).catch(error => {
      throw new Error(`${error}\n${log}`);
    });
  }
}

async function killAll(): Promise<void> {
  for (const child of running.values()) if (child.kill("SIGKILL")) await once(child, "close");
  running.clear();
}

describe("the containers of the chart, with TLS", () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "holdfast-chart-"));
    ports = await freePorts(2 * PORTS.length);
    symlinkSync(PROGRAMS.cli, join(directory, "holdfast"));
    authorities = [new Authority("clients"), new Authority("peers")];
    const [clients, peers] = authorities;
    for (const [secret, ca] of Object.entries({ client: clients, backup: clients, peer: peers })) {
      const { certFile, keyFile } = ca.issue(secret);
      mkdirSync(join(directory, secret));
      const files = { "tls.crt": certFile, "tls.key": keyFile, "ca.crt": ca.caFile };
      for (const [name, file] of Object.entries(files))
        copyFileSync(file, join(directory, secret, name));
    }
  });
  afterAll(async () => {
    await killAll();
    for (const authority of authorities) authority.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  test("start, grow, save a backup and restore it as documented", async () => {
    upgrade("replicas=1");
    await start(0);
    await exec(0, "holdfast put kept yes");
    await exec(
      0,
      "holdfast member add holdfast-1 --peer-urls http://holdfast-1.holdfast-nodes:2380",
    );
    const grown = "replicas=2,membershipChange=added-holdfast-1";
    upgrade(grown);
    await start(1);
    await exec(0, "holdfast member promote holdfast-1 --wait 10m");
    await exec(BACKUP);

    await killAll();
    upgrade(`${grown},restore=true`);
    const backups = join(directory, `backups-${BACKUP}`);
    const file = join(backups, readdirSync(backups)[0] ?? "");
    for (const pod of [0, 1])
      await exec(pod, `rm -rf "$HOLDFAST_DATA_DIR" && holdfast backup restore - < "${file}"`);
    upgrade(grown);
    await start(0, 1);
    expect(await exec(1, "holdfast get kept")).toContain("yes");
  });
});
