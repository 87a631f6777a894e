/** A cluster can stay on any format from the base format on, so the seeds cover each of them. */
import { randomStream } from "../../src/base/random.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../src/state/index.js";

/** The newest format of the release from which a seed's cluster is upgraded. */
export const earlierFormat = (seed: number): number =>
  BASE_ENTRY_FORMAT + randomStream(seed, "earlier format").below(ENTRY_FORMAT - BASE_ENTRY_FORMAT);
