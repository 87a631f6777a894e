/** The embedded replicated log. ./port defines its interface, and README.md states its contract. */
export { deriveNodeId, type InitialCluster, type InitialMember } from "./cluster.js";
export { createEmbeddedLog } from "./embedded.js";
export {
  DEFAULT_LOG_LIMITS,
  type EmbeddedLogOptions,
  type LogLimits,
  type LogNote,
  withMemory,
  withTiming,
} from "./options.js";
export { type InitialState, restoreDirectory } from "./restored-directory.js";
