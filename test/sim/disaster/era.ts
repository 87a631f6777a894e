/**
 * The life of one cluster, from its first start, its restore or `--force-new-cluster` until it is
 * lost. A reference state machine applies each entry when the first node delivers it. Every other
 * node must deliver the same entries and reach the same states.
 */
import type { Fingerprint } from "../../../src/replica/index.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import {
  BASE_ENTRY_FORMAT,
  ENTRY_FORMAT,
  type MachineOutput,
  SILENT,
  StateMachine,
} from "../../../src/state/index.js";
import { ClusterIds } from "../cluster-ids.js";
import { sometimes } from "../coverage.js";
import { load } from "./backup.js";
import { SEQUENCES } from "./ledger.js";
import { Precautions } from "./precautions.js";
import type { Site } from "./site.js";
import { TenantHistory, type TenantInput } from "./tenant-history.js";

export const HASH_EVERY = 32;

interface Fork {
  readonly from: Era;
  /** The entry that `--force-new-cluster` appends. Earlier entries belong to the lost cluster. */
  readonly entry: Uint8Array;
  /** The lost cluster has replaced an entry that is still in the survivor's log. */
  hasDiverged: boolean;
}

/** A restored state, and the inputs of the tenants' model that led to that state. */
interface Base {
  readonly state: Uint8Array;
  readonly tenants: readonly TenantInput[];
}

export class Era {
  readonly number: number;
  readonly machine: StateMachine;
  readonly precautions: Precautions;
  readonly tenants: TenantHistory;
  readonly clusterIds: ClusterIds;
  readonly #site: Site;
  /** The restored state that precedes the log, or null if the log begins with an empty state. */
  readonly #base: Base | null;
  readonly #entries = new Map<number, Uint8Array>();
  readonly #hashes = new Map<number, string>();
  #fork: Fork | null = null;
  #output: MachineOutput = SILENT;
  /** The log format that a recovered cluster must keep, once its recovery is applied. */
  #format: number | null = null;
  isLost = false;

  private constructor(site: Site, before: Era | null, base: Base | null, quietMs: number) {
    this.#site = site;
    this.#base = base;
    this.number = before === null ? 0 : before.number + 1;
    this.machine = base === null ? new StateMachine(nodeBytes) : load(base.state);
    this.tenants = new TenantHistory(this.machine, base?.tenants ?? [], site.fail.bind(site));
    this.clusterIds = new ClusterIds(what => site.fail(what), before?.clusterIds);
    this.precautions = new Precautions(site, this.machine, before?.precautions ?? null, quietMs);
  }

  static first(site: Site): Era {
    return new Era(site, null, null, 0).#begin();
  }

  static restored(site: Site, base: Base, quietMs: number, format: number): Era {
    const era = new Era(site, site.era, base, quietMs);
    era.#keep(format);
    return era.#begin();
  }

  static forced(site: Site, entry: Uint8Array, quietMs: number): Era {
    const from = site.era;
    const era = new Era(site, from, from.#base, quietMs);
    era.#fork = { from, entry, hasDiverged: false };
    return era;
  }

  /** Whether the cluster has applied its restore and a later entry. */
  get hasBegun(): boolean {
    return this.#fork === null && !this.machine.awaitsJump;
  }

  committed(node: string, index: number, payload: Uint8Array): void {
    const known = this.#entries.get(index);
    if (known !== undefined) {
      if (Buffer.compare(known, payload) !== 0)
        this.#site.fail(`${node} applies another entry at ${index}`);
      return;
    }
    const fork = this.#fork;
    // The survivor starts from its snapshot, and does not deliver the entries before it again.
    for (let at = this.machine.appliedIndex + 1; at < index; at += 1)
      this.#apply(
        (fork === null ? undefined : fork.from.#entries.get(at)) ??
          this.#site.fail(`${node} applies ${index} before any node applied ${at}`),
      );
    if (fork === null) this.#apply(Uint8Array.from(payload));
    else this.#replay(fork, index, Uint8Array.from(payload));
  }

  /** Applies an entry of the survivor's own log, which the lost cluster may not have committed. */
  #replay(fork: Fork, index: number, payload: Uint8Array): void {
    const committed = fork.from.#entries.get(index);
    if (committed !== undefined && Buffer.compare(committed, payload) !== 0)
      fork.hasDiverged = true;
    const nextOf = (name: string): number => this.machine.state.sequences.get(name)?.next ?? 1;
    const before = SEQUENCES.map(name => ({ name, first: nextOf(name) }));
    const { entryFormat } = this.machine;
    this.#apply(payload);
    if (fork.hasDiverged)
      for (const { name, first } of before) this.#site.ledger.diverged(name, first, nextOf(name));
    if (Buffer.compare(payload, fork.entry) !== 0) return;
    if (fork.from.machine.appliedIndex >= index) sometimes("a survivor lacked committed entries");
    this.#fork = null;
    this.#keep(entryFormat);
    this.#begin();
  }

  compare(node: string, { index, hash }: { index: number; hash: string }): void {
    const isNewest = index === this.machine.appliedIndex;
    const expected = this.#hashes.get(index) ?? (isNewest ? this.machine.hash() : null);
    this.#site.count("hashes");
    if (hash !== expected) this.#site.fail(`${node}'s state differs at ${index}`);
  }

  fingerprinted(node: string, { index, digest }: Fingerprint): void {
    const expected = this.#hashes.get(index) ?? digest;
    this.#hashes.set(index, expected);
    this.#site.count("fingerprints");
    if (digest !== expected) this.#site.fail(`${node}'s state differs at ${index} (fingerprint)`);
  }

  /** `copied` is the format of the backup, or of the survivor's log. */
  #keep(copied: number): void {
    this.#format = Math.max(copied, BASE_ENTRY_FORMAT);
    sometimes(`a recovery kept the ${copied === ENTRY_FORMAT ? "newest" : "previous"} format`);
    this.#checkFormat();
  }

  #checkFormat(): void {
    const { entryFormat } = this.machine;
    if (entryFormat !== (this.#format ?? entryFormat))
      this.#site.fail(`the recovered cluster has format ${entryFormat}, not ${this.#format}`);
  }

  #begin(): this {
    this.#output = this.precautions.begin();
    return this;
  }

  #apply(payload: Uint8Array): void {
    const { machine } = this;
    const index = machine.appliedIndex + 1;
    this.#entries.set(index, payload);
    this.tenants.apply(payload, this.#output);
    this.#checkFormat();
    if (index % HASH_EVERY === 0) this.#hashes.set(index, machine.hash());
  }
}
