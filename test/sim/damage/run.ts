/**
 * The scenario `damagedDisk`. Any number of members crash, and the disk of one of them is damaged.
 * Other members may lag, and the members return in any order.
 *
 * A shortened file or a flipped bit must lose no acknowledged write. A lost synced write can, but
 * then the members that remain ready must have the same state. Only if a forgotten election has
 * given one term two leaders may their states differ, and the members must then report that.
 */

import type { LogFailure } from "../../../src/log/port/index.js";
import { nodeChecksum } from "../../../src/server/ports/index.js";
import { ClusterIds } from "../cluster-ids.js";
import { oneOf } from "../disaster/choice.js";
import { Machine, type MachineSite } from "../disaster/machine.js";
import { ROOMY } from "../disaster/site.js";
import { type Category, Violation } from "../truth.js";
import type { Simulation } from "../verdict.js";
import { World } from "../world.js";
import { DAMAGES, type Damage, damage } from "./damages.js";

const NAMES = ["n1", "n2", "n3", "n4", "n5"];
/** Members exchange their fingerprints once a minute. */
const WITHIN_MS = 150_000;

export function damagedDiskOf(seed: number): Simulation {
  const run = new DamageRun(seed);
  return {
    world: run,
    play: () => run.play(),
    finish: violation => ({ digest: run.digestWith(""), counts: run.counts, violation }),
  };
}

class DamageRun extends World implements MachineSite {
  /** Members may apply different entries here, so only their final states are compared. */
  readonly era: MachineSite["era"] = {
    committed: (_, index, payload, term) => this.#committed(`${index} in ${term}`, payload),
    compare(): void {},
    fingerprinted(): void {},
    clusterIds: new ClusterIds(what => this.#fail(what)),
  };
  readonly counts: Record<string, number> = { scenarios: 1 };
  readonly #machines: readonly Machine[];
  readonly #damage: Damage = oneOf(this.random, [...DAMAGES, "lost write"]);
  #victim: Machine | null = null;
  readonly #acknowledged: string[] = [];
  #written = 0;
  #isWriting = true;
  #isAlarmed = false;
  /** The checksums of the committed entries, by index and term. */
  readonly #entries = new Map<string, number>();
  #isTermReused = false;

  constructor(seed: number) {
    super(seed, ROOMY);
    const names = NAMES.slice(0, oneOf(this.random, [3, 3, 3, 5]));
    this.#machines = names.map(name => new Machine(this, name));
    for (const machine of this.#machines) machine.install(names, false);
  }

  async play(): Promise<void> {
    for (const machine of this.#machines) machine.start();
    this.#write();
    await this.#mustCome("the first writes", () => this.#acknowledged.length >= 10);
    await this.#startAgain(await this.#strike());
    const before = this.#acknowledged.length;
    await this.#mustCome("further writes", () => this.#acknowledged.length > before + 10);
    // A member with another history may be ahead of the leader, and is compared only after that.
    const highest = Math.max(...this.#running.map(({ log }) => log?.status().lastIndex ?? 0));
    await this.#mustCome("the leader overtakes all members", () => this.#leaderIndex > highest);
    this.#isWriting = false;
    await this.#mustCome("all running members catch up", () => this.#areLevel());
    await this.#check();
  }

  stopped(machine: Machine, { code, message }: LogFailure): void {
    this.note(`${machine.name} stops: ${code} ${message}`);
    const isVictim = machine === this.#victim;
    const isExpected = isVictim
      ? code === "WAL_DAMAGED" || code === "MEMBER_REPLACED"
      : code === "LOG_CONFLICT" && this.#damage === "lost write";
    if (!isExpected) this.#fail(`${machine.name} stops: ${code} ${message}`);
    this.#count(code);
    const { process } = machine;
    this.loop.after(0, () => machine.process === process && machine.crash(false));
  }

  alarmed({ name }: Machine, message: string): void {
    if (this.#damage !== "lost write") this.#fail(`${name} raises a false alarm: ${message}`);
    this.#isAlarmed = true;
  }

  #committed(position: string, payload: Uint8Array): void {
    const checksum = nodeChecksum.crc32(payload);
    if ((this.#entries.get(position) ?? checksum) !== checksum) this.#isTermReused = true;
    this.#entries.set(position, checksum);
  }

  /** Stops a minority, lets the others continue, and then crashes some or all of those. */
  async #strike(): Promise<Machine[]> {
    const { random } = this;
    await this.run(random.below(1_500));
    const [victim, ...others] = this.#shuffled(this.#machines) as [Machine, ...Machine[]];
    const lagging = others.splice(0, random.below(4) === 0 ? 0 : others.length / 2);
    for (const machine of lagging) machine.crash(false);
    await this.run(random.below(3_000));
    const isTotal = random.below(4) > 0;
    const crashed = others.filter(() => isTotal || random.below(2) === 0);
    for (const machine of [victim, ...crashed]) machine.crash(random.below(4) === 0);
    this.#victim = victim;
    this.note(`${victim.name}: ${damage(victim.disk, this.#damage, random)}`);
    // The damage does the most harm if the members with the whole log return last.
    const order = [victim, ...lagging, ...crashed];
    return random.below(4) === 0 ? this.#shuffled(order) : order;
  }

  async #startAgain(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      machine.start();
      await this.run(this.random.below(oneOf(this.random, [100, 2_000, 5_000])));
    }
  }

  /** Writes a new key through every member that considers itself the leader. */
  #write(): void {
    if (!this.#isWriting) return;
    for (const { serves, process, replica } of this.#machines) {
      if (!serves || replica === null) continue;
      const key = `key${this.#written++}`;
      const value = "v".repeat(this.random.below(oneOf(this.random, [20, 20, 2_000])));
      process?.enter(() => {
        const calls = replica.coordinator.connect(null);
        calls.call("kv.put", { key, value }, {}, ({ ok }) => {
          if (ok) this.#acknowledged.push(key);
          calls.close(false);
        });
      });
    }
    this.loop.after(1 + this.random.below(80), () => this.#write());
  }

  get #running(): Machine[] {
    return this.#machines.filter(({ isUp }) => isUp);
  }

  get #leaderIndex(): number {
    return this.#machines.find(({ serves }) => serves)?.log?.status().lastIndex ?? -1;
  }

  #areLevel(): boolean {
    const index = this.#leaderIndex;
    return this.#running.every(one => one.replica && one.isAt(index));
  }

  async #check(): Promise<void> {
    const hashes = new Set(this.#running.map(({ replica }) => replica?.hash().hash));
    if (hashes.size > 1) {
      if (!this.#isTermReused)
        this.#fail("two ready members serve different histories, although their terms differ");
      if (!(await this.run(WITHIN_MS, () => this.#isAlarmed)))
        this.#fail("two ready members serve different histories without a finding");
      this.#count("different states were reported");
    }
    const lost = this.#acknowledged.filter(key => !this.#exists(key));
    this.#count(lost.length > 0 ? "acknowledged writes were lost" : "nothing was lost");
    if (lost.length > 0 && this.#damage !== "lost write")
      this.#fail(`a ${this.#damage} has lost acknowledged writes (${lost.slice(0, 5)})`);
  }

  #exists(key: string): boolean {
    const { replica } = this.#running[0] as Machine;
    return replica?.coordinator.versionToDelete(key, null) !== undefined;
  }

  #shuffled(machines: readonly Machine[]): Machine[] {
    const rest = [...machines];
    return machines.flatMap(() => rest.splice(this.random.below(rest.length), 1));
  }

  #count(what: string): void {
    const name = `${this.#damage}: ${what}`;
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  async #mustCome(what: string, condition: () => boolean): Promise<void> {
    if (!(await this.run(WITHIN_MS, condition))) this.#fail(`never came: ${what}`, "liveness");
  }

  #fail(what: string, category?: Category): never {
    const violation = new Violation(what, category);
    this.failure ??= violation;
    throw violation;
  }
}
