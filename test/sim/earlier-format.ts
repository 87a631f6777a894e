/** The stand-in for the previous release, whose clusters may have stayed on an earlier format. */
import { randomStream } from "../../src/base/random.js";
import type { ReplicaCore } from "../../src/replica/kernel/core.js";
import { ENTRY_FORMAT, PREVIOUS_BASE_FORMAT } from "../../src/state/index.js";

/** The format from which a seed's cluster is upgraded. */
export const earlierFormat = (seed: number): number =>
  PREVIOUS_BASE_FORMAT +
  randomStream(seed, "earlier format").below(ENTRY_FORMAT - PREVIOUS_BASE_FORMAT);

/** Makes a leader keep the log's format, as the previous release does, and start on `format`. */
export function keepFormat(core: ReplicaCore, format: number): void {
  const get = (): number => Math.max(core.machine.entryFormat, format);
  Object.defineProperty(core.formats, "next", { get });
}
