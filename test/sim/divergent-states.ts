/**
 * Makes pairs of states that differ in one bit of one table. The tables are the items of the
 * snapshot format, and their content comes from the random logs that the newest release recorded.
 */
import { readdirSync, readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { DecodeError, Reader } from "../../src/base/codec.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { SILENT, SINCE, STATE_LIMITS, StateMachine } from "../../src/state/index.js";
import { ITEM } from "../../src/state/kernel/snapshot/format.js";
import type { MachineState } from "../../src/state/machine/observed-state.js";
import { bytesOf, load } from "./disaster/backup.js";

export type Table = Exclude<keyof typeof ITEM, "header" | "end">;

/** The first and the last item only frame a snapshot. */
export const TABLES = Object.keys(ITEM).filter(
  (name): name is Table => name !== "header" && name !== "end",
);

export interface DivergentStates {
  readonly usual: Uint8Array;
  readonly changed: Uint8Array;
}

const RELEASES = new URL("../compat/releases/", import.meta.url);
const SNAPSHOT_EVERY = 20;

/** Fills the tables that the recorded logs leave empty. A new table needs a line here. */
function fillRareTables(state: MachineState): void {
  state.skipped = ["70.2.5f3a9c01"];
  state.clearings.push({ directory: "d/", from: "d/a", revision: 1, isExpired: false });
  state.outputs.droppedToken = 7;
  state.clusterId = "00c0ffee00c0ffee";
  state.longestTtlMs = 3_600_000;
  const user = { id: state.access.nextId++, name: "ci", password: "", passwordId: 0, roleIds: [] };
  state.access.putUser(user);
  const token = { hash: "h".repeat(32), label: "", passwordId: 0, ttlMs: 2, endsMs: 2 };
  state.access.putToken({ id: state.access.nextId++, user: user.id, ...token });
  const texts = { owner: "", command: "", text: "", note: "", isTruncated: false };
  const kept = [{ slot: 1, token: 8, state: "done" as const, endedWallMs: 1, ...texts }];
  state.outputs.set({ job: "job", kept, droppedDone: 0, droppedFailed: 0 });
  state.upgrade(SINCE.tenants);
  const queue = state.workQueues.open("tenants");
  const tenantConfig = { label: "customer", isOn: true, returnDelaysTenant: false, defaults: {} };
  state.workQueues.setTenantConfig(queue, tenantConfig);
  state.workQueues.tenants.open(queue, "");
}

function* snapshots(): Generator<Uint8Array> {
  const newest = readdirSync(RELEASES)
    .filter(file => file.endsWith(".entries.gz"))
    .sort((a, b) => b.localeCompare(a, "en", { numeric: true }))[0];
  const logs: { limits: object; lines: string[] }[] = JSON.parse(
    gunzipSync(readFileSync(new URL(String(newest), RELEASES))).toString(),
  );
  for (const { limits, lines } of logs) {
    const machine = new StateMachine(nodeBytes, { ...STATE_LIMITS, ...limits });
    for (const line of lines.filter(one => !one.startsWith("hash "))) {
      machine.apply(machine.appliedIndex + 1, Buffer.from(line, "base64"), SILENT);
      const isDue = machine.appliedIndex % SNAPSHOT_EVERY === 0;
      if (isDue || machine.awaitsJump) yield bytesOf(machine.snapshot());
    }
    fillRareTables(machine.state as MachineState);
    yield bytesOf(machine.snapshot());
  }
}

/** Yields the offsets of the content of the items with this tag, from the end of each item. */
function* offsetsOf(snapshot: Uint8Array, tag: number): Generator<number> {
  const reader = new Reader(nodeBytes, snapshot);
  for (let end = 0; end < snapshot.length; ) {
    reader.reset(snapshot, end, snapshot.length);
    const length = reader.count("item");
    const start = snapshot.length - reader.remaining;
    end = start + length;
    if (snapshot[start] === tag) for (let at = end - 1; at > start; at--) yield at;
  }
}

function isValid(snapshot: Uint8Array): boolean {
  try {
    return Buffer.compare(bytesOf(load(snapshot).snapshot()), snapshot) === 0;
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

function withChangedBit(snapshot: Uint8Array, table: Table): Uint8Array | null {
  for (const at of offsetsOf(snapshot, ITEM[table])) {
    const changed = Uint8Array.from(snapshot);
    changed[at] = (changed[at] as number) ^ 1;
    if (isValid(changed)) return changed;
  }
  return null;
}

/** A table is missing from the result if no state has a record in that table. */
export function divergentStates(): ReadonlyMap<Table, DivergentStates> {
  const found = new Map<Table, DivergentStates>();
  for (const usual of snapshots()) {
    for (const table of TABLES) {
      const changed = found.has(table) ? null : withChangedBit(usual, table);
      if (changed !== null) found.set(table, { usual, changed });
    }
    if (found.size === TABLES.length) break;
  }
  return found;
}
