/** Lists mutes and expectations, so that an operator can find the ones to remove. */
import { pageByName } from "../../kernel/byte-budget.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import type { Expectation, ExpectedKind } from "./expectations.js";
import { type Mute, muteKey } from "./mutes.js";

const MUTE_BYTES = 200;
const EXPECTATION_BYTES = 80;

export interface MuteList {
  readonly mutes: readonly Mute[];
  /** The `after` of the next page, or null on the last page. */
  readonly next: string | null;
}

/** Expired mutes are stored until their space is needed, so a page can be short or empty. */
export function listMutes(
  { mutes, limits }: ReadonlyState,
  { after, limit, wallMs }: Readonly<{ after: string; limit: number; wallMs: number }>,
  isShown: (mute: Mute) => boolean = () => true,
): MuteList {
  // The number of mutes is limited, so hidden mutes need not be skipped in ranges.
  const shown: Pick<typeof mutes, "scan"> = {
    scan: (from, to, visit) => mutes.scan(from, to, (key, one) => !isShown(one) || visit(key, one)),
  };
  const bytes = MUTE_BYTES + limits.maxOwnerBytes + limits.maxProgressBytes;
  const { found, more } = pageByName(shown, ["", after, limit], limits.maxRangeBytes, bytes);
  const last = found.at(-1);
  const next = more && last !== undefined ? muteKey(last) : null;
  return { mutes: found.filter(({ untilWallMs }) => untilWallMs > wallMs), next };
}

export function listExpectations(
  { expectations, limits }: ReadonlyState,
  kind: ExpectedKind,
  { prefix, after, limit }: Readonly<{ prefix: string; after: string; limit: number }>,
): { readonly found: readonly Expectation[]; readonly more: boolean } {
  return pageByName(
    expectations[kind],
    [prefix, after, limit],
    limits.maxRangeBytes,
    EXPECTATION_BYTES,
  );
}
