/**
 * Records which leases a leader has granted or renewed. A renewal is not in the log, and its
 * response may be lost, so it is observed in the leader itself.
 */
import { LeaseClock } from "../../src/replica/features/leases/lease-clock.js";

/** The job model clears the set when a term begins. */
export const renewedLeases = new Set<string>();

const { extend, granted } = LeaseClock.prototype;
LeaseClock.prototype.extend = function (id) {
  renewedLeases.add(id);
  return extend.call(this, id);
};
LeaseClock.prototype.granted = function (lease) {
  renewedLeases.add(lease.id);
  granted.call(this, lease);
};
