/** Finds one page of the leases that have a key, a claim or a membership in a namespace. */
import {
  type LeaseDetails,
  type LeaseList,
  leaseKeysInside,
  listLeases,
} from "../../../state/index.js";
import { type PendingCall, withState } from "../../kernel/calls/call.js";
import { cancelled } from "../../kernel/results/failure.js";

/** Examining this many leases and keys takes a few milliseconds. */
const LEASES_PER_STEP = 500;
const KEYS_PER_STEP = 20_000;
/** A page ends early at this many leases, which fit in a response with the longest labels. */
const MAX_LEASES = 500;

/** Leases have no names, so the search may examine all of them, in several long reads. */
export function findPageInNamespace(
  call: PendingCall<"lease.list">,
  { prefix, after, limit }: Readonly<{ prefix: string; after: string; limit: number }>,
  done: (page: LeaseList) => void,
): void {
  const leases: LeaseDetails[] = [];
  const step = (from: string): void => {
    if (call.connection.hasLeft || call.expensive?.isAbandoned() === true) {
      call.fail(cancelled());
      return;
    }
    const { state } = call.core.machine;
    const page = listLeases(state, from, LEASES_PER_STEP);
    let [last, keys] = [from, 0];
    for (const { lease, keyCount: allKeys } of page.leases) {
      if (keys >= KEYS_PER_STEP) break;
      const keyCount = leaseKeysInside(state, prefix, lease.id);
      if (keyCount !== null && leases.length >= Math.min(limit, MAX_LEASES)) {
        done({ leases, more: true });
        return;
      }
      if (keyCount !== null) leases.push({ lease, keyCount });
      keys += allKeys + state.workQueues.countClaims(lease.id);
      last = lease.id;
    }
    if (!page.more && last === (page.leases.at(-1)?.lease.id ?? from))
      done({ leases, more: false });
    else withState(call, { consistency: "serializable" }, () => step(last), true);
  };
  step(after);
}
