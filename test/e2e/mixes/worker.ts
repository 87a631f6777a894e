/** A process with one client, which runs the steps that it is sent. README.md has the protocol. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";

/** Matches the warning of `close()`, or its error in Go, about a lease that may still exist. */
const UNCONFIRMED = /was not confirmed while closing|the locks expire after their TTL/;

const EXITED = "the worker exited";

export class Worker {
  /** The owner of the client's leases, which is unique to this process. */
  readonly owner: string;
  readonly log: string[] = [];
  readonly ready: Promise<void>;
  state: "running" | "closing" | "closed" | "killed" | "failed" = "running";
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #exit: Promise<void>;
  readonly #steps = new Map<number, (error: string | null) => void>();

  constructor(
    owner: string,
    [command = "", ...args]: readonly string[],
    env: NodeJS.ProcessEnv,
    onEvent: (event: string) => void,
  ) {
    this.owner = owner;
    const child = spawn(command, args, { env: { ...process.env, ...env, MIX_OWNER: owner } });
    this.#child = child;
    for (const source of [child, child.stdin])
      source.on("error", (error: Error) => this.log.push(String(error)));
    createInterface(child.stderr).on("line", line => this.log.push(line));
    this.ready = new Promise(resolve => {
      createInterface(child.stdout).on("line", line => {
        const [kind, subject = "", ...error] = line.split(" ");
        if (kind === "ready") resolve();
        else if (kind === "event") onEvent(subject);
        else if (kind === "done") this.#finish(Number(subject), null);
        else if (kind === "failed") this.#finish(Number(subject), error.join(" "));
        else this.log.push(line);
      });
    });
    this.#exit = new Promise(resolve => {
      child.once("close", code => {
        if (this.state !== "killed")
          this.state = this.state === "closing" && code === 0 ? "closed" : "failed";
        for (const id of this.#steps.keys()) this.#finish(id, EXITED);
        resolve();
      });
    });
  }

  /** Whether the manual allows the leases of this process to remain until they expire. */
  get mayLeaveLeases(): boolean {
    if (this.state === "closed") return this.log.some(line => UNCONFIRMED.test(line));
    return this.state === "killed";
  }

  /** Resolves with the step's error, or with null if the step succeeded. */
  step(id: number, program: string, key: number, bytes: number): Promise<string | null> {
    if (this.state !== "running") return Promise.resolve(EXITED);
    this.#child.stdin.write(`${id} ${program} ${key} ${bytes}\n`);
    return new Promise(resolve => this.#steps.set(id, resolve));
  }

  /** Makes the process close its client and exit, without waiting for its steps. */
  close(): Promise<void> {
    if (this.state === "running") this.state = "closing";
    this.#child.stdin.end();
    return this.#exit;
  }

  kill(): Promise<void> {
    if (this.#child.kill("SIGKILL")) this.state = "killed";
    return this.#exit;
  }

  #finish(id: number, error: string | null): void {
    this.#steps.get(id)?.(error);
    this.#steps.delete(id);
  }
}
