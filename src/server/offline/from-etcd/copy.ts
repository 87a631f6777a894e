/** Reads etcd's keys at one revision, and its leases, into a snapshot of the state. */
import {
  type EtcdCalls,
  isCompacted,
  readLeases,
  readPages,
  readPosition,
} from "../../../etcd/client/reads.js";
import { HEAP_FOR_ALL_BYTES, stateWithin } from "../../../replica/index.js";
import { type Imported, StateImport, type StateLimits } from "../../../state/index.js";
import { nodeBytes } from "../../ports/index.js";
import { CommandError } from "../failure.js";

export interface Progress {
  /** Reports how far the copy is. The receiver may drop such lines if they come too often. */
  step(line: string): void;
  note(line: string): void;
}

export interface CopyOptions {
  readonly heapBytes: number;
  readonly progress: Progress;
}

export interface Copy extends Imported {
  /** The revision at which etcd was read. */
  readonly etcdRevision: number;
  readonly wallMs: number;
  readonly limits: StateLimits;
}

const MAX_ATTEMPTS = 3;
const MIB = 1024 * 1024;

/** Starts again at a newer revision if etcd compacts the revision that is being read. */
export async function copyEtcd(etcd: EtcdCalls, options: CopyOptions): Promise<Copy> {
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    try {
      return await copyOnce(etcd, options);
    } catch (error) {
      if (!isCompacted(error)) throw error;
      options.progress.note("etcd compacted the revision that was being read");
    }
  }
  throw new CommandError(
    "HISTORY_GONE",
    `etcd compacted its history during each of ${MAX_ATTEMPTS} attempts to copy it. Stop the ` +
      "clients that write to etcd, or let etcd keep its history for longer",
  );
}

async function copyOnce(etcd: EtcdCalls, { heapBytes, progress }: CopyOptions): Promise<Copy> {
  const { revision, keys } = await readPosition(etcd);
  const wallMs = Date.now();
  const state = new StateImport(nodeBytes, revision, wallMs);
  progress.note(`reading ${keys} keys at revision ${revision}`);
  let read = 0;
  const checkSize = (): void => {
    if (state.sizeBytes > stateWithin(heapBytes)) throw tooLarge(state, heapBytes, read, keys);
  };
  for await (const page of readPages(etcd, revision)) {
    for (const key of page) state.addKey(key);
    read += page.length;
    checkSize();
    progress.step(`read ${read} of ${keys} keys (${Math.round(state.sizeBytes / MIB)} MiB)`);
  }
  if (read !== keys)
    throw new CommandError("ETCD_REJECTED", `etcd counted ${keys} keys, but returned ${read}`);
  const { limits } = state;
  await readLeases(etcd, state.usedLeases(), (id, ttlMs) => {
    state.addLease(id, ttlMs);
    checkSize();
    if (state.leases > limits.maxLeases)
      throw new CommandError("STATE_FULL", `etcd has more than ${limits.maxLeases} leases`);
    progress.step(`read ${state.leases} leases`);
  });
  return { ...state.finish(), etcdRevision: revision, wallMs, limits };
}

function tooLarge(state: StateImport, heapBytes: number, read: number, keys: number): CommandError {
  const mib = (bytes: number): number => Math.ceil(bytes / MIB);
  const fitting = stateWithin(heapBytes);
  const size = `${read} of etcd's ${keys} keys already take more than ${mib(fitting)} MiB`;
  return new CommandError(
    "STATE_FULL",
    fitting < state.limits.maxStateBytes
      ? `${size}, which is all that fits in a heap of ${mib(heapBytes)} MiB. Run this command, ` +
          "the restore and the nodes with a larger heap: " +
          `NODE_OPTIONS=--max-old-space-size=${mib(HEAP_FOR_ALL_BYTES)} allows the maximum`
      : `${size}, which is the most that a Holdfast cluster can store`,
  );
}
