/** The standard streams of a CMD that a worker runs: real pipes if possible, otherwise sockets. */
import type { ChildProcess } from "node:child_process";
import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { closePipes, openPipes, type Pipe } from "./pipes.js";

export interface StreamUse {
  /** The bytes for CMD's standard input. If absent, CMD inherits all three streams. */
  readonly input?: Uint8Array | string;
  /** If given, CMD's output goes to pipes, which this function must read. */
  readonly readOutput?: (stdout: Socket, stderr: Socket) => void;
}

export class Streams {
  readonly #use: StreamUse;
  /** The pipes for descriptors 0, 1 and 2, as far as they exist. Empty once they are in use. */
  #pipes: readonly Pipe[];

  private constructor(use: StreamUse, pipes: readonly Pipe[]) {
    this.#use = use;
    this.#pipes = pipes;
  }

  /** Rejects if the system is out of processes, memory or descriptors. */
  static async open(use: StreamUse): Promise<Streams> {
    if (use.input === undefined) return new Streams(use, []);
    return new Streams(use, await openPipes(use.readOutput === undefined ? 1 : 3));
  }

  /** The targets of the pipes' links in /proc, by descriptor. */
  get links(): readonly string[] {
    return this.#pipes.map(({ link }) => link);
  }

  /** The `stdio` option of `spawn`. */
  get stdio(): (number | "pipe" | "inherit")[] {
    const [stdin, stdout, stderr] = this.#pipes;
    const input = this.#use.input === undefined ? "inherit" : "pipe";
    const output = this.#use.readOutput === undefined ? "inherit" : "pipe";
    return [stdin?.readEnd ?? input, stdout?.writeEnd ?? output, stderr?.writeEnd ?? output];
  }

  /** Writes the input and passes on the output of a CMD that has started. */
  connect(child: ChildProcess): void {
    const { input, readOutput } = this.#use;
    const own = this.#pipes.map(({ readEnd, writeEnd }, at) => {
      const isInput = at === 0;
      closeSync(isInput ? readEnd : writeEnd);
      return new Socket({
        fd: isInput ? writeEnd : readEnd,
        readable: !isInput,
        writable: isInput,
      });
    });
    this.#pipes = [];
    const [stdin, stdout, stderr] = own.length > 0 ? own : (child.stdio as unknown as Socket[]);
    if (stdout && stderr) readOutput?.(stdout, stderr);
    if (!stdin || input === undefined) return;
    // CMD does not have to read its input, and a daemon that it leaves may keep the pipe open.
    stdin.on("error", () => {});
    stdin.unref();
    stdin.write(input, () => stdin.destroy());
  }

  /** Closes the pipes if CMD was not started. */
  close(): void {
    closePipes(this.#pipes);
    this.#pipes = [];
  }
}
