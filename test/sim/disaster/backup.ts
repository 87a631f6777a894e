/** Backups of a disaster run, without the framing of a backup file. */
import { nodeBytes } from "../../../src/server/ports/index.js";
import { SILENT, SnapshotLoader, type StateMachine } from "../../../src/state/index.js";
import { oneOf } from "./choice.js";
import type { Site } from "./site.js";
import type { TenantInput } from "./tenant-history.js";

const SLICE_BYTES = 65_536;
const RETRY_MS = 200;
const MAX_TRIES = 200;

export interface Backup {
  readonly state: Uint8Array;
  readonly wallMs: number;
  readonly tenants: readonly TenantInput[];
}

/** Asks random nodes for a copy until one succeeds. One in four copies is local and may lag. */
export async function takeBackup(site: Site): Promise<Backup> {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    const { running, machines } = site;
    const { name, process, replica } = oneOf(site.random, running.length > 0 ? running : machines);
    const isLocal = site.random.below(4) === 0;
    const taken: Backup[] = [];
    process?.enter(() =>
      replica?.coordinator.copyState(isLocal, copy => {
        if (!("next" in copy)) return;
        // A member that has just joined has no state yet.
        if (copy.index > 0) {
          const tenants = site.era.tenants.upTo(copy.index);
          taken.push({ state: bytesOf(copy), wallMs: copy.wallMs, tenants });
        }
        copy.release();
      }),
    );
    await site.run(RETRY_MS, () => taken.length > 0);
    if (taken[0] === undefined) continue;
    site.note(`${name} has saved a ${isLocal ? "local " : ""}backup`);
    return taken[0];
  }
  return site.fail("never came: a backup", "liveness");
}

export function load(state: Uint8Array): StateMachine {
  const loader = new SnapshotLoader(nodeBytes);
  loader.add(state);
  return loader.finish();
}

/** Returns the state that `holdfast backup restore` writes to each member's data directory. */
export function restoredState(backup: Backup, entry: Uint8Array): Uint8Array {
  const machine = load(backup.state);
  machine.apply(machine.appliedIndex + 1, entry, SILENT);
  return bytesOf(machine.snapshot());
}

export function bytesOf(source: { next(maxBytes: number): unknown }): Uint8Array {
  const slices: Uint8Array[] = [];
  for (let slice = source.next(SLICE_BYTES); slice !== null; slice = source.next(SLICE_BYTES)) {
    if (!(slice instanceof Uint8Array)) throw new Error("the node has aborted a backup");
    slices.push(Uint8Array.from(slice));
  }
  return Buffer.concat(slices);
}
