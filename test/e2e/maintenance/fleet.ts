/** The busy programs and the long-running commands of one user, and the checks on their health. */
import { expect } from "vitest";
import { until } from "../harness/until.js";
import type { Build } from "../mixes/build.js";
import { BusyProgram, Items, LANGUAGES } from "./busy-program.js";
import { Commands } from "./commands.js";
import type { SecuredCluster } from "./secured-cluster.js";

/** Only ends the wait for a call that hangs. A starved Java client leaves locks to expire. */
const PATIENCE_MS = 300_000;
/** The number of steps that each loop must finish before and after each action. */
const STEPS = 5;
const LOCK_LOST = 121;

const linesOf = (text: string): string[] => text.trimEnd().split("\n");

interface ListedLock {
  readonly name: string;
  readonly holders: readonly { readonly token: number; readonly yield?: unknown }[];
  readonly waiterCount: number;
}

export class Fleet {
  readonly programs: BusyProgram[] = [];
  readonly commands: Commands;
  readonly #site: SecuredCluster;
  readonly #items = new Items();
  #locksAtStart: ListedLock[] = [];
  #busySinceMs = 0;

  /** Starts the commands. `revision` is the next revision of the cluster. */
  constructor(site: SecuredCluster, env: Record<string, string>, revision: number) {
    this.#site = site;
    const { directory } = site.cluster;
    this.commands = new Commands({ directory, env, revision, items: this.#items });
  }

  /** Starts the programs, and waits until all hold their locks and are busy. */
  async start(build: Build, env: Record<string, string>): Promise<void> {
    const { holders } = this.commands;
    await this.#until("the commands to hold their locks", () => holders.every(({ out }) => out));
    for (const language of LANGUAGES)
      this.programs.push(new BusyProgram(language, build, env, this.#items));
    await this.#until("the programs to wait for the lock `inner`", async () => {
      this.#locksAtStart = await this.#lastingLocks();
      return this.#locksAtStart.some(({ waiterCount }) => waiterCount === LANGUAGES.length);
    });
    expect(this.#locksAtStart).toHaveLength(LANGUAGES.length + holders.length);
    this.#busySinceMs = performance.now();
    for (const program of this.programs) program.startLoops();
    await this.keepsWorking();
  }

  /** Waits until every loop, worker and watch has made progress since this call. */
  async keepsWorking(): Promise<void> {
    const goals = this.#counters().map(({ count, enough }) => count + enough);
    const stalled = () =>
      this.#counters().flatMap(({ name, count }, at) => (count < (goals[at] ?? 0) ? name : []));
    await this.#until(
      () => `progress of ${stalled().join(", ")}`,
      () => stalled().length === 0,
    );
  }

  /** Checks that nothing has been lost or repeated since the start, and stops the fleet. */
  async finish(): Promise<void> {
    await this.keepsWorking();
    const seconds = (performance.now() - this.#busySinceMs) / 1000;
    for (const program of this.programs) program.stopLoops();
    await this.#until("the last steps", () => this.programs.every(({ looping }) => looping === 0));
    await Promise.all([this.#renewsLeases(), this.#reportsFailure(), this.#sawEveryWrite()]);
    expect(await this.#lastingLocks()).toEqual(this.#locksAtStart);
    expect([...this.#items.handled].filter(([, times]) => times !== 1)).toEqual([]);
    for (const { lines } of this.commands.holders) expect(lines).toEqual(["started"]);
    expect(this.#faults()).toEqual([]);

    // Releasing `inner` completes the requests that have waited since the start.
    await this.commands.stop("SIGTERM");
    await this.#callsReturn();
    expect(this.programs.flatMap(({ failures }) => failures)).toEqual([]);
    await Promise.all(this.programs.map(({ worker }) => worker.close()));
    const rates = this.programs.map(one => `${one.language} ${Math.round(one.calls / seconds)}`);
    console.log(`calls per second for ${Math.round(seconds)} s: ${rates.join(", ")}`);
  }

  /** Checks that a fleet whose login has become invalid reports it and stops its work. */
  async isLockedOut(): Promise<void> {
    await this.#callsReturn();
    for (const { language, failures, worker } of this.programs) {
      const output = [...failures, ...worker.log].join("\n");
      expect(output, language).toMatch(/invalid or has expired|with this password/);
    }
    const { holders, each } = this.commands;
    await until("the holders to exit", () => holders.every(one => one.hasExited), PATIENCE_MS);
    expect((await each.lock.ended).code).toBe(LOCK_LOST);
  }

  async kill(): Promise<void> {
    const kills = this.programs.map(({ worker }) => worker.kill());
    await Promise.all([...kills, this.commands.stop("SIGKILL")]);
  }

  /** The last output of each process. */
  describe(): string {
    const logs = [
      ...this.#site.cluster.nodes.map(node => ({ name: node.name, log: linesOf(node.log()) })),
      ...this.#workers().map(({ owner, log }) => ({ name: owner, log })),
      ...Object.entries(this.commands.each).map(([name, { err }]) => ({
        name,
        log: linesOf(err),
      })),
    ];
    return logs.map(({ name, log }) => `${name}:\n  ${log.slice(-6).join("\n  ")}`).join("\n");
  }

  #workers() {
    return [...this.programs.map(({ worker }) => worker), this.commands.queue];
  }

  #counters(): { name: string; count: number; enough: number }[] {
    const once = (name: string, count: number) => ({ name, count, enough: 1 });
    const { each, handledItems } = this.commands;
    return [
      ...this.programs.flatMap(({ language, loops, handled }) => [
        ...loops.map(one => ({
          name: `${language}'s ${one.step} ${one.key}`,
          count: one.finished,
          enough: STEPS,
        })),
        ...Object.entries(handled).map(([kind, count]) => once(`${language}'s ${kind}s`, count)),
      ]),
      once("queue work", handledItems),
      once("job work", each.job.out.length),
      once("watch", each.watch.out.length),
    ];
  }

  #faults(): string[] {
    const exited = [
      ...this.#workers().flatMap(({ owner, state }) => (state === "running" ? [] : owner)),
      ...Object.entries(this.commands.each).flatMap(([name, one]) => (one.hasExited ? name : [])),
    ];
    const failures = this.programs.flatMap(program => program.failures);
    return [...failures, ...exited.map(name => `${name} has exited`)];
  }

  /** Waits for a condition, but fails as soon as a call has failed or a process has exited. */
  async #until(what: string | (() => string), isMet: () => unknown): Promise<void> {
    const ask = async () => this.#faults().length > 0 || Boolean(await isMet());
    await until("the fleet", ask, PATIENCE_MS).catch(cause => {
      throw new Error(`waited in vain for ${typeof what === "string" ? what : what()}`, { cause });
    });
    const faults = this.#faults();
    if (faults.length > 0) throw new Error(faults.join("\n"));
  }

  async #callsReturn(): Promise<void> {
    const haveReturned = () => this.programs.every(({ pending }) => pending === 0);
    await until("all calls to return", haveReturned, PATIENCE_MS);
  }

  /** Returns the locks that are held from the fleet's start to its end. */
  async #lastingLocks(): Promise<ListedLock[]> {
    const { locks } = await this.#site.call<{ locks: ListedLock[] }>("lock.list");
    return locks
      .filter(({ name }) => /^(inner|outer-|held\/)/.test(name))
      .map(({ name, holders, waiterCount }) => ({
        name,
        holders: holders.map(holder => ({ token: holder.token, yield: holder.yield })),
        waiterCount,
      }));
  }

  /** A client that can no longer renew its lease would lose its locks only after the test. */
  async #renewsLeases(): Promise<void> {
    const startMs = performance.now();
    await this.#until("a renewal of every lease", async () => {
      const elapsedMs = performance.now() - startMs;
      type Leases = { leases: { ttlMs: number; remainingMs: number }[] };
      const { leases } = await this.#site.call<Leases>("lease.list");
      return leases.every(({ ttlMs, remainingMs }) => ttlMs - remainingMs < elapsedMs);
    });
  }

  /** `cron` must still run a job, and `notify` must still report its failure. */
  async #reportsFailure(): Promise<void> {
    const { failingJob, each } = this.commands;
    await this.#site.run(["job", "run", failingJob]);
    await this.#until("the message of notify", () =>
      /run-failed/.test(each.notify.out + each.notify.err),
    );
  }

  /** Each step of a lock or an election writes its key once, and `watch` prints each write once. */
  async #sawEveryWrite(): Promise<void> {
    const written = this.programs
      .flatMap(({ loops }) => loops)
      .filter(({ step }) => step === "lock" || step === "election");
    const total = written.reduce((sum, { finished }) => sum + finished, 0);
    const { watch } = this.commands.each;
    await this.#until("the last changes of watch", () => watch.lines.length >= total);
    const changes = watch.lines.map(line => JSON.parse(line) as { key: string; version: number });
    for (const { key, finished } of written) {
      const versions = changes.filter(one => one.key === `doc/${key}`).map(one => one.version);
      expect(versions, `doc/${key}`).toEqual(Array.from({ length: finished }, (_, at) => at + 1));
    }
  }
}
