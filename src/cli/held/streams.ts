/** The standard streams of a CMD that a worker runs: real pipes if possible, otherwise sockets. */
import type { ChildProcess } from "node:child_process";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { Socket } from "node:net";
import { closePipes, openPipes, type Pipe } from "./pipes.js";

export interface StreamUse {
  /** The bytes for CMD's standard input. If absent, CMD inherits the stream. */
  readonly input?: Uint8Array | string;
  /** If given, CMD's output goes to pipes, which this function must read. */
  readonly readOutput?: (stdout: Socket, stderr: Socket) => void;
  /** An alternative to `readOutput`, with which CMD inherits standard output. */
  readonly readErrors?: (stderr: Socket) => void;
  /** If true, CMD does not get the other descriptors that this process has inherited. */
  readonly isIsolated?: boolean;
}

type Stdio = number | "pipe" | "inherit" | "ignore";

const CLOSE_ON_EXEC = 0o2000000;

function isInherited(descriptor: number): boolean {
  try {
    const info = readFileSync(`/proc/self/fdinfo/${descriptor}`, "latin1");
    return (Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "", 8) & CLOSE_ON_EXEC) === 0;
  } catch {
    return false; // This was the descriptor of the listing.
  }
}

let masks: readonly Stdio[] | undefined;

/**
 * Returns the `stdio` entries from descriptor 3 on. Node hides inherited descriptors from its
 * children only up to the first gap after 15, so a wrapper script's `200>FILE` would reach CMD.
 * Node cannot close a descriptor in the child, so /dev/null takes its place.
 */
function masksOfInherited(): readonly Stdio[] {
  try {
    const inherited = readdirSync("/proc/self/fd").map(Number).filter(isInherited);
    const length = Math.max(2, ...inherited) - 2;
    const empty = length === 0 ? "ignore" : openSync("/dev/null", "r");
    return Array.from({ length }, (_, at) => (inherited.includes(at + 3) ? empty : "ignore"));
  } catch {
    return []; // There is no /proc.
  }
}

/** Returns the descriptors that CMD does not inherit. */
const pipedBy = ({ input, readOutput, readErrors }: StreamUse): number[] =>
  [input, readOutput, readOutput ?? readErrors].flatMap((use, at) => (use === undefined ? [] : at));

export class Streams {
  readonly #use: StreamUse;
  /** The pipes for the streams that CMD does not inherit, in order. Empty once they are in use. */
  #pipes: readonly Pipe[];
  #stdin: Socket | undefined;

  private constructor(use: StreamUse, pipes: readonly Pipe[]) {
    this.#use = use;
    this.#pipes = pipes;
  }

  /** Rejects if the system is out of processes, memory or descriptors. */
  static async open(use: StreamUse): Promise<Streams> {
    return new Streams(use, await openPipes(pipedBy(use).length));
  }

  /** The targets of the pipes' links in /proc. */
  get links(): readonly string[] {
    return this.#pipes.map(({ link }) => link);
  }

  #byDescriptor<T>(ends: readonly T[]): readonly (T | undefined)[] {
    return [0, 1, 2].map(descriptor => ends[pipedBy(this.#use).indexOf(descriptor)]);
  }

  /** The `stdio` option of `spawn`. */
  get stdio(): Stdio[] {
    const [stdin, stdout, stderr] = this.#byDescriptor(this.#pipes);
    const input = this.#use.input === undefined ? "inherit" : "pipe";
    const output = this.#use.readOutput === undefined ? "inherit" : "pipe";
    const own: Stdio[] = [
      stdin?.readEnd ?? input,
      stdout?.writeEnd ?? output,
      stderr?.writeEnd ?? (this.#use.readErrors === undefined ? output : "pipe"),
    ];
    if (this.#use.isIsolated !== true) return own;
    masks ??= masksOfInherited();
    return [...own, ...masks];
  }

  /** Writes the input and passes on the output of a CMD that has started. */
  connect(child: ChildProcess): void {
    const { input, readOutput, readErrors } = this.#use;
    const own = this.#pipes.map(({ readEnd, writeEnd }, at) => {
      const isInput = at === 0 && input !== undefined;
      closeSync(isInput ? readEnd : writeEnd);
      return new Socket({
        fd: isInput ? writeEnd : readEnd,
        readable: !isInput,
        writable: isInput,
      });
    });
    this.#pipes = [];
    const [stdin, stdout, stderr] =
      own.length > 0 ? this.#byDescriptor(own) : (child.stdio as unknown as Socket[]);
    if (stdout && stderr) readOutput?.(stdout, stderr);
    else if (stderr) readErrors?.(stderr);
    if (!stdin || input === undefined) return;
    this.#stdin = stdin;
    stdin.on("error", () => {}); // CMD does not have to read its input.
    stdin.write(input, () => stdin.destroy());
  }

  /** Discards unread input, and closes the pipes if CMD was not started. */
  close(): void {
    this.#stdin?.destroy();
    closePipes(this.#pipes);
    this.#pipes = [];
  }
}
