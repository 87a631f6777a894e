/**
 * Runs the containers of the Helm chart as local processes, with TLS. Only addresses and paths are
 * changed: each pod gets its own loopback ports, and a directory for each volume and Secret.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import {
  environmentOf,
  type Manifest,
  manifestOf,
  manifestsIn,
  render,
  SECURE,
  type Variables,
} from "../../deploy/chart.js";
import { Authority } from "../../tls/authority.js";
import { freePorts } from "./ports.js";
import { PROGRAMS } from "./programs.js";
import { until } from "./until.js";

/** The ordinal of a node's pod, or another pod of the chart. */
export type Pod = number | "backup" | "notifier";

const PORTS = ["2379", "2380", "2381"];
const MAX_NODES = 3;

/** A stand-in for `kubectl exec`, which takes the pod's name from the last word before `--`. */
const KUBECTL = `#!/bin/sh
while [ "$1" != -- ]; do pod=$1; shift; done
shift
set -a
. "./$pod.env"
exec "$@"
`;

export class Pods {
  readonly directory = mkdtempSync(join(tmpdir(), "holdfast-chart-"));
  readonly #path = [this.directory, dirname(process.execPath), process.env.PATH].join(delimiter);
  readonly #clients = new Authority("clients");
  readonly #peers = new Authority("peers");
  readonly #ports: readonly number[];
  readonly #running = new Map<Pod, ChildProcess>();
  readonly #logs = new Map<Pod, string>();
  readonly #secrets: Manifest[] = [];
  #release: Manifest[] = [];

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    symlinkSync(PROGRAMS.cli, join(this.directory, "holdfast"));
    writeFileSync(join(this.directory, "kubectl"), KUBECTL, { mode: 0o755 });
    const issuers = { client: this.#clients, backup: this.#clients, peer: this.#peers };
    for (const [name, ca] of Object.entries(issuers)) {
      const { certFile, keyFile } = ca.issue(name);
      const files = Object.entries({
        "tls.crt": certFile,
        "tls.key": keyFile,
        "ca.crt": ca.caFile,
      });
      const data = files.map(([key, file]) => [key, readFileSync(file, "utf8")]);
      this.createSecret(name, Object.fromEntries(data));
    }
  }

  static async create(): Promise<Pods> {
    return new Pods(await freePorts(MAX_NODES * PORTS.length));
  }

  get nodes(): number[] {
    return [...Array(manifestOf(this.#release, "StatefulSet").spec.replicas).keys()];
  }

  createSecret(name: string, data: Variables): void {
    mkdirSync(join(this.directory, name));
    for (const [key, text] of Object.entries(data))
      writeFileSync(join(this.directory, name, key), text);
    this.#secrets.push({ kind: "Secret", metadata: { name }, data } as Manifest);
  }

  /** Renders the chart for the pods that start from now on. */
  upgrade(values: string): void {
    this.#release = [...manifestsIn(render(`${SECURE},${values}`)), ...this.#secrets];
  }

  volumeOf(pod: Pod, name = "data"): string {
    return join(this.directory, `${name}-${pod}`);
  }

  /** The output of the pod's latest container. */
  logOf(pod: Pod): string {
    return this.#logs.get(pod) ?? "";
  }

  /** Like `kubectl exec`. Without `command`, runs the container's own command. */
  async exec(pod: Pod, command?: string): Promise<string> {
    const { env, local, words } = this.#containerOf(pod);
    const [program = "", ...args] = command === undefined ? words : ["sh", "-c", local(command)];
    return (await promisify(execFile)(program, args, { env })).stdout;
  }

  /** Runs a script in `directory`, as on a workstation whose `kubectl` supports only `exec`. */
  async shell(script: string): Promise<void> {
    for (const pod of this.nodes) {
      const variables = Object.entries(this.#containerOf(pod).env);
      const lines = variables.map(([name, text]) => `${name}='${text}'\n`);
      writeFileSync(join(this.directory, `holdfast-${pod}.env`), lines.join(""));
    }
    const options = { cwd: this.directory, env: { PATH: this.#path } };
    await promisify(execFile)("sh", ["-ec", script], options);
  }

  start(...pods: Pod[]): void {
    for (const pod of pods) {
      const { env, words } = this.#containerOf(pod);
      const child = spawn(words[0] ?? "", words.slice(1), { env, stdio: "pipe" });
      this.#logs.set(pod, "");
      for (const stream of [child.stdout, child.stderr])
        stream.on("data", text => this.#logs.set(pod, this.logOf(pod) + text));
      this.#running.set(pod, child);
    }
  }

  /** Waits until the readiness probes of the running nodes succeed. Idle pods have no probe. */
  async ready(): Promise<void> {
    for (const pod of this.nodes) {
      const { scheme, path } = this.#containerOf(pod).container.readinessProbe?.httpGet ?? {};
      if (scheme === undefined) continue;
      const url = `${scheme}://127.0.0.1:${this.#portOf(pod, "2379")}${path}`;
      const probe = () =>
        new Promise<boolean>(resolve => {
          const request = get(url, { ca: this.#clients.ca, agent: false }, response =>
            resolve(response.resume().statusCode === 200),
          );
          request.on("error", () => resolve(false));
        });
      await until(`pod ${pod} to be ready`, probe, 90_000).catch(error => {
        throw new Error([error, ...this.#logs.values()].join("\n"));
      });
    }
  }

  async kill(...pods: Pod[]): Promise<void> {
    for (const pod of pods) {
      const child = this.#running.get(pod);
      if (child?.kill("SIGKILL")) await once(child, "close");
      this.#running.delete(pod);
    }
  }

  async close(): Promise<void> {
    await this.kill(...this.#running.keys());
    for (const authority of [this.#clients, this.#peers]) authority.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }

  #portOf(pod: number, port: string): number | undefined {
    return this.#ports[pod * PORTS.length + PORTS.indexOf(port)];
  }

  #containerOf(pod: Pod) {
    const release = this.#release;
    const { spec } =
      pod === "backup"
        ? manifestOf(release, "CronJob").spec.jobTemplate.spec.template
        : manifestOf(release, pod === "notifier" ? "Deployment" : "StatefulSet").spec.template;
    const [container] = spec.containers;
    const own = typeof pod === "number" ? pod : 0;
    const local = (text: string): string => {
      let result = text.replace(
        /(?:holdfast-(\d)\.holdfast-nodes|holdfast|localhost|0\.0\.0\.0):(\d+)/g,
        (_, at: string | undefined, port: string) =>
          `127.0.0.1:${this.#portOf(Number(at ?? own), port)}`,
      );
      for (const { name, mountPath } of container.volumeMounts) {
        // Local files are below /tmp already.
        if (mountPath === "/tmp") continue;
        const secret = spec.volumes?.find(one => one.name === name)?.secret?.secretName;
        const volume = secret ? join(this.directory, secret) : this.volumeOf(pod, name);
        mkdirSync(volume, { recursive: true });
        result = result.replaceAll(`${mountPath}/`, `${volume}/`);
      }
      return result;
    };
    const variables = Object.entries(environmentOf(release, container, `holdfast-${pod}`));
    const mapped = Object.fromEntries(variables.map(([name, text]) => [name, local(text)]));
    const env = { PATH: this.#path, TMPDIR: this.directory, ...mapped };
    const { command = ["holdfast"], args = container.command ? [] : ["serve"] } = container;
    return { container, env, local, words: [...command, ...args].map(local) };
  }
}
