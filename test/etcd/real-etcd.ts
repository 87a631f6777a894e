/** An etcd process on loopback, with a temporary data directory. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathOf } from "../../scripts/test/programs.js";
import { freePorts } from "../e2e/harness/ports.js";
import { ServerProcess } from "./server-process.js";

export class RealEtcd {
  readonly url: string;
  readonly #server: ServerProcess;

  private constructor(url: string, server: ServerProcess) {
    this.url = url;
    this.#server = server;
  }

  /**
   * Does not wait until it is ready. Without a `--discovery` flag it is a cluster of one. With
   * `--cert-file`, it serves clients over TLS.
   */
  static async start(
    name: string,
    more: readonly string[],
    program = pathOf("etcd"),
  ): Promise<RealEtcd> {
    const directory = mkdtempSync(join(tmpdir(), "holdfast-etcd-"));
    const [clientPort, peerPort] = await freePorts(2);
    const scheme = more.some(flag => flag.startsWith("--cert-file")) ? "https" : "http";
    const [client, peer] = [`${scheme}://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`];
    const flags = [
      `--name=${name}`,
      `--data-dir=${directory}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      ...(more.some(flag => flag.startsWith("--discovery"))
        ? []
        : [`--initial-cluster=${name}=${peer}`]),
      ...more,
    ];
    return new RealEtcd(client, new ServerProcess(program, flags, directory));
  }

  ready(): Promise<void> {
    return this.#server.until(
      "etcd to be ready",
      async () => (await fetch(`${this.url}/health`)).ok,
    );
  }

  signal(signal: NodeJS.Signals): void {
    this.#server.signal(signal);
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}
