/** A random choice among values. */
import type { Random } from "../../../src/base/ports.js";

export const oneOf = <T>(random: Random, from: readonly T[]): T =>
  from[random.below(from.length)] as T;
