/** A server program with a temporary directory, which is removed when the server is closed. */
import { type ChildProcess, spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { until } from "../e2e/harness/until.js";
import { RARE_GO_COLLECTIONS } from "./programs.js";

export class ServerProcess {
  readonly #directory: string;
  readonly #process: ChildProcess;
  readonly #closed: Promise<void>;
  #said = "";

  constructor(program: string, flags: readonly string[], directory: string) {
    this.#directory = directory;
    const env = { ...process.env, ...RARE_GO_COLLECTIONS };
    this.#process = spawn(program, flags, { env, stdio: ["ignore", "ignore", "pipe"] });
    this.#process.stderr?.on("data", (text: Buffer) => {
      this.#said = (this.#said + text.toString()).slice(-4_000);
    });
    this.#closed = new Promise(resolve => this.#process.once("close", () => resolve()));
  }

  /** A failure shows its last output. */
  async until(what: string, ask: () => Promise<boolean>, limitMs?: number): Promise<void> {
    await until(what, ask, limitMs).catch(error => {
      throw new Error(`${error}\n${this.#said}`);
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  async close(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#closed;
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
