/**
 * Runs the client under test in a separate process, which receives commands and reports results.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Fields } from "./healthy-answer.js";

export interface Told extends Fields {
  /** The name of the command that this report belongs to. */
  readonly of: string;
  readonly atMs: number;
}

export class Driver {
  readonly exited: Promise<unknown>;
  readonly #command: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  readonly #child: ChildProcess;
  readonly #told: Told[] = [];
  #said = "";

  /** `command` is the program followed by its arguments. */
  constructor(command: readonly string[], environment = process.env) {
    this.#command = command;
    this.#environment = environment;
    const [program = "", ...args] = command;
    this.#child = spawn(program, args, { env: environment });
    this.exited = new Promise(resolve => this.#child.once("exit", resolve));
    this.#child.stdin?.on("error", () => {}); // A driver that has exited is reported below.
    const lines = createInterface({ input: this.#child.stdout as NodeJS.ReadableStream });
    lines.on("line", line => {
      this.#told.push({ ...(JSON.parse(line) as Told), atMs: performance.now() });
    });
    this.#child.stderr?.on("data", text => {
      this.#said += text;
    });
    this.#child.once("exit", code => {
      this.#said += `\nthe driver exited with code ${code}`;
    });
  }

  /** Starts a second process of the same driver. The caller must close it. */
  another(): Driver {
    return new Driver(this.#command, this.#environment);
  }

  /** The driver's stderr output and exit status. */
  get said(): string {
    return this.#said;
  }

  send(command: Fields): void {
    // A scenario that was not selected may still be playing after the driver was closed.
    if (this.#child.stdin?.writable) this.#child.stdin.write(`${JSON.stringify(command)}\n`);
  }

  /** Returns all reports about a command, oldest first. */
  told(of: string): readonly Told[] {
    return this.#told.filter(one => one.of === of);
  }

  async close(): Promise<void> {
    this.#child.stdin?.end();
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), 10_000);
    await this.exited;
    clearTimeout(timer);
  }
}
