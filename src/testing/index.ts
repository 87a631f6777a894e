/**
 * `holdfast/testing` provides `startTestCluster()`, which runs a whole cluster in this process on a
 * virtual clock, for testing programs that use Holdfast. It also exports the underlying parts for
 * testing programs that embed Holdfast's modules: a virtual event loop, an in-memory network and
 * disk, and seeded random numbers.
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
export {
  /** The released name of `VirtualEventLoop`. */
  VirtualEventLoop as TurnedLoop,
  VirtualEventLoop,
} from "./virtual-loop.js";
