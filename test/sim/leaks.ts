/**
 * The most that a cluster without clients may keep: its own links and two snapshots per node. In a
 * run without faults, the log since the older snapshot has a bound too.
 */
import type { ReplicaCore } from "../../src/replica/kernel/core.js";
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";

/** The newest two, and one that is being written. */
const MAX_SNAPSHOTS = 3;
/**
 * The log's bytes since the older snapshot, in multiples of the length at which a snapshot is due.
 */
const SNAPSHOTS_APART = 3;
/** Large batches have segments of their own, and arrive while a snapshot is being written. */
const SEGMENTS_BESIDES = 30;

function countFiles({ disk }: SimNode, form: RegExp): number {
  return disk.present.paths().filter(path => form.test(path)).length;
}

/** Describes by how much the node's log exceeds its bound, or returns null. */
export function excessLogOf({ name, disk, limits }: SimNode): string | null {
  const { snapshotAfterBytes = 0 } = limits.replicaLimits;
  const { segmentBytes } = limits.logLimits.storage;
  const sizes = disk.present
    .paths()
    .filter(path => /segment-/.test(path))
    .map(path => Math.min(1, (disk.present.inode(path)?.sizeBytes ?? 0) / segmentBytes));
  const segments = Math.ceil(sizes.reduce((sum, size) => sum + size, 0));
  const most = SEGMENTS_BESIDES + Math.ceil((SNAPSHOTS_APART * snapshotAfterBytes) / segmentBytes);
  return segments > most ? `${segments} segments of ${name}, not ${most}` : null;
}

export function leaksOf({ members: nodes, network, truth }: SimCluster): string[] {
  const leaks: string[] = [];
  // Each node dials each other one, and each connection has two sides.
  const links = nodes.length * (nodes.length - 1) * 2;
  if (network.openConnections > links) leaks.push(`${network.openConnections} connections`);
  for (const node of nodes) {
    const { name } = node;
    const snapshots = countFiles(node, /snapshot-.*(?<!\.damaged)$/);
    if (snapshots > MAX_SNAPSHOTS) leaks.push(`${snapshots} snapshots of ${name}`);
    const parts = countFiles(node, /snapshot-.*\.part$/);
    if (parts > 0) leaks.push(`${parts} snapshots of ${name} that were begun and left`);
    const { reads } = (node.replica?.internals ?? {}) as Partial<ReplicaCore>;
    if (reads?.expensive.reservedBytes) leaks.push(`memory that reads of ${name} have reserved`);
    const excess = truth.isCalm ? excessLogOf(node) : null;
    if (excess !== null) leaks.push(excess);
  }
  return leaks;
}
