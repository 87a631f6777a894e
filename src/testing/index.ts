/**
 * `holdfast/testing` helps to test programs that use Holdfast. Its `startTestCluster()` runs a
 * whole cluster in this process on a virtual clock.
 *
 * For programs that embed Holdfast's modules, it also exports the underlying parts: a virtual event
 * loop, an in-memory network and disk, and seeded random numbers.
 */
export type { Disk, DiskError, DiskFile } from "../base/disk.js";
export type { Connection, Network, NetworkError } from "../base/network.js";
export type { Cancel, Clock, EndOfTurn, Random } from "../base/ports.js";
export { randomStream, type SeededRandom } from "../base/random.js";
export { startTestCluster, type TestCluster, type TestClusterOptions } from "./cluster.js";
export {
  type DiskOperation,
  type DiskOperationKind,
  MemoryDisk,
  type MemoryDiskOptions,
} from "./memory-disk.js";
export { MemoryNetwork, type MemoryNetworkOptions } from "./memory-network.js";
export { VirtualEventLoop } from "./virtual-loop.js";
