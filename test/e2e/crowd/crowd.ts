/**
 * Many sessions in a few processes (crowd-program.js) that compete for the same locks, and their
 * results.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Forked, untilWith } from "../harness/forked.js";
import type { Tenure } from "./grant-order.js";

const PROGRAM = fileURLToPath(new URL("crowd-program.js", import.meta.url));

/** For a machine that is busy with other work; two idle cores need a tenth. */
const PATIENCE_MS = 120_000;

/** Locks of one kind, with their names. */
export interface Place {
  readonly kind: "exclusive" | "shared" | "permit" | "leader" | "several";
  readonly names: readonly string[];
  /** How many may hold a semaphore at once. */
  readonly permits?: number;
}

export interface CrowdOptions {
  readonly endpoints: readonly string[];
  readonly processes: number;
  /** In each process. */
  readonly sessions: number;
  /** One for each session; starts again from the first when all are used. */
  readonly places: readonly Place[];
  /** The longest time for which a lock is held. */
  readonly holdMs: number;
  readonly ttlMs: number;
}

class CrowdProcess extends Forked {
  /** By session, how many grants it has had. */
  tenures: readonly number[];

  constructor(name: string, argument: object, sessions: number) {
    super(PROGRAM, name, argument, said => {
      this.tenures = (said as { tenures: number[] }).tenures;
    });
    this.tenures = Array(sessions).fill(0);
  }
}

export class Crowd {
  readonly #processes: readonly CrowdProcess[];
  readonly #directory = mkdtempSync(join(tmpdir(), "holdfast-crowd-"));
  readonly #files: string[] = [];

  constructor({ endpoints, processes, ttlMs, ...rest }: CrowdOptions) {
    const { sessions } = rest;
    this.#processes = Array.from({ length: processes }, (_, at) => {
      const name = `p${at}`;
      const file = join(this.#directory, `${name}.jsonl`);
      this.#files.push(file);
      const turned = endpoints.map((_, i) => endpoints[(i + at) % endpoints.length]);
      const options = { ttlMs, timeoutMs: PATIENCE_MS };
      const argument = { ...rest, endpoints: turned, file, name, options };
      return new CrowdProcess(name, argument, sessions);
    });
  }

  /** By session, of all processes. */
  get tenures(): number[] {
    return this.#processes.flatMap(one => one.tenures);
  }

  get count(): number {
    return this.tenures.reduce((sum, tenures) => sum + tenures, 0);
  }

  /** Waits for `count` more grants than now, of any sessions. */
  async more(count: number): Promise<void> {
    const goal = this.count + count;
    await this.#until(`${count} more tenures`, () => this.count >= goal);
  }

  /** Waits for `count` more grants than now of every single session. */
  async moreOfEach(count: number): Promise<void> {
    const goals = this.tenures.map(tenures => tenures + count);
    const late = () => goals.flatMap((goal, i) => ((this.tenures[i] ?? 0) < goal ? [i] : []));
    await this.#until(`${count} more tenures of each`, () => late().length === 0).catch(error => {
      const { length } = late();
      throw new Error(`${length} sessions wait on: ${late().slice(0, 20)}`, { cause: error });
    });
  }

  /** Stops all sessions after their present grants. */
  async finish(): Promise<{ tenures: Tenure[]; failures: string[] }> {
    let isOver = false;
    const stopped = Promise.all(this.#processes.map(one => one.stop())).then(() => {
      isOver = true;
    });
    await this.#until("all who stand in line to be granted", () => isOver);
    await stopped;
    const tenures: Tenure[] = [];
    const failures: string[] = [];
    for (const file of this.#files)
      for (const line of readFileSync(file, "utf8").split("\n").filter(Boolean)) {
        const one = JSON.parse(line) as Tenure | { readonly failed: string };
        if ("failed" in one) failures.push(one.failed);
        else tenures.push(one);
      }
    return { tenures, failures };
  }

  /** Kills everything that still runs. */
  async close(): Promise<void> {
    await Promise.all(this.#processes.map(one => one.kill()));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #until(what: string, isSo: () => boolean): Promise<void> {
    return untilWith(this.#processes, what, isSo, PATIENCE_MS);
  }
}
