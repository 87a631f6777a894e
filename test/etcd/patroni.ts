/** PostgreSQL servers under Patroni, which keeps their leader's lock in a cluster of Holdfast. */
import { type ChildProcess, spawn } from "node:child_process";
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../e2e/harness/ports.js";
import { postgresPrograms, postgresUser } from "../e2e/harness/postgres.js";
import { until } from "../e2e/harness/until.js";

/** Of the system: the user that runs PostgreSQL may not be able to read another one. */
const PYTHON = "/usr/bin/python3";

interface Member {
  readonly name: string;
  readonly role: string;
  readonly state: string;
  readonly timeline: number;
}

/** JSON is YAML. */
const settings = (name: string, directory: string, api: string, own: string, etcd: string[]) => ({
  scope: "test",
  name,
  restapi: { listen: api, connect_address: api },
  etcd3: { hosts: etcd },
  bootstrap: {
    dcs: { ttl: 20, loop_wait: 1, retry_timeout: 3 },
    initdb: [{ encoding: "UTF8" }, { auth: "trust" }, "no-sync"],
    pg_hba: ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
  },
  postgresql: {
    listen: own,
    connect_address: own,
    data_dir: join(directory, name),
    pgpass: join(directory, `${name}.pgpass`),
    // The path may only have links to some of the programs.
    bin_dir: postgresPrograms(),
    authentication: { superuser: { username: "postgres" }, replication: { username: "copies" } },
    parameters: { unix_socket_directories: directory, fsync: "off" },
  },
});

export class Patroni {
  readonly name: string;
  readonly #api: string;
  readonly #directory: string;
  readonly #process: ChildProcess;
  readonly #closed: Promise<unknown>;

  private constructor(name: string, api: string, directory: string, process: ChildProcess) {
    this.name = name;
    this.#api = api;
    this.#directory = directory;
    this.#process = process;
    this.#closed = new Promise(resolve => process.once("close", resolve));
  }

  /** `libraries`: the folder with Patroni's modules. */
  static async start(name: string, directory: string, libraries: string, endpoints: string[]) {
    const [api, own] = (await freePorts(2)).map(port => `127.0.0.1:${port}`);
    const hosts = endpoints.map(endpoint => new URL(endpoint).host);
    const file = join(directory, `${name}.yaml`);
    writeFileSync(file, JSON.stringify(settings(name, directory, api ?? "", own ?? "", hosts)));
    const log = join(directory, `${name}.log`);
    const output = openSync(log, "w");
    const child = spawn(PYTHON, ["-B", "-m", "patroni", file], {
      ...postgresUser(),
      cwd: directory,
      env: { PATH: process.env["PATH"], HOME: directory, PYTHONPATH: libraries },
      stdio: ["ignore", output, output],
    });
    closeSync(output);
    return new Patroni(name, api ?? "", directory, child);
  }

  /** Waits until its view of the PostgreSQL cluster is this one. */
  async shows(what: string, isSo: (members: readonly Member[]) => boolean): Promise<void> {
    const ask = async () => {
      const response = await fetch(`http://${this.#api}/cluster`);
      return isSo(((await response.json()) as { members: readonly Member[] }).members);
    };
    await until(what, ask, 90_000).catch(error => {
      throw new Error(`${error}\n${this.#file(`${this.name}.log`).slice(-3_000)}`);
    });
  }

  /** With its PostgreSQL server, as when the machine fails. */
  async kill(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    this.#process.kill("SIGKILL");
    await this.#closed;
    const lock = join(this.name, "postmaster.pid");
    const server = Number(this.#file(lock).split("\n")[0]);
    if (server > 0) process.kill(server, "SIGQUIT");
    await until("its PostgreSQL server to end", () => this.#file(lock) === "");
  }

  /** "" if it is not there. */
  #file(name: string): string {
    const path = join(this.#directory, name);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }
}

/** A folder that the user of PostgreSQL owns. */
export function patroniFolder(): { readonly path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), "holdfast-patroni-"));
  chmodSync(path, 0o700);
  const { uid, gid } = postgresUser();
  chownSync(path, uid, gid);
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}
