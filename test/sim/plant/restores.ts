/** Bugs in the precautions that a cluster takes after a restore or `--force-new-cluster`. */
import { parseDisaster } from "../disaster/plan.js";
import type { Bug } from "./bug.js";

const LEASES = "dist/state/core/lease/restored.js";
const SEQUENCES = "dist/state/features/queues/sequences/restored.js";
const JUMP = "dist/state/machine/system/jump.js";

const inDisaster = (plan: string, withinSeeds = 3) => ({
  withinSeeds,
  overrides: { disaster: parseDisaster(`${plan},tenants=off`) },
});

export const RESTORE_BUGS: readonly Bug[] = [
  {
    ...inDisaster("outage=short"),
    name: "restore: an old lease is renewed",
    file: "dist/replica/features/leases/keepalive-service.js",
    find: " || this.#state.isRestored(lease))",
    replace: ")",
    why: "its client keeps a lock that the cluster has forgotten",
    by: /is renewed|old leases end/,
  },
  {
    ...inDisaster("first=force,outage=short"),
    name: "restore: a forced cluster keeps its leases",
    file: "dist/state/machine/system/restore.js",
    find: "command.keepsLeases !== true",
    replace: "command.isForced !== true",
    why: "a client that sees no cluster ID, as over HTTP, cannot notice the loss",
    by: /from before the restore/,
  },
  {
    ...inDisaster("outage=short"),
    name: "restore: an old lease requests a lock",
    file: LEASES,
    find: 'isRestoredLease(state, lease)\n    ? refuse("LEASE_ENDED"',
    replace: 'false\n    ? refuse("LEASE_ENDED"',
    why: "a lock is granted to a lease that is about to expire",
    by: /is requested with a lease/,
  },
  {
    ...inDisaster("first=restore", 6),
    name: "restore: dead workers stay in their set",
    file: "dist/state/machine/system/restore.js",
    find: "leaveAllSets(state, lease.id);",
    replace: "",
    why: "live workers with a newer count stop with COUNT_MISMATCH",
    by: /a partition worker has stopped/,
  },
  {
    ...inDisaster("outage=short,quiet=covers"),
    name: "restore: locks ignore the quiet time",
    file: "dist/state/machine/replicated-state.js",
    find: "this.quietTime.untilMs > this.clusterTimeMs",
    replace: "false",
    why: "a lock is granted while a holder of the lost cluster still works",
    by: /granted during the quiet time/,
  },
  {
    ...inDisaster("outage=short,quiet=covers,format=newest"),
    name: "restore: etcd's mutex ignores the quiet time",
    file: "dist/state/core/kv/check.js",
    find: "state.applying.format < SINCE.quietEtcdLocks",
    replace: "true",
    why: "the mutex is held as soon as its key is the oldest",
    by: /created during the quiet time/,
  },
  {
    ...inDisaster("outage=short,quiet=covers,format=newest"),
    name: "restore: the grants after the quiet time have no revision",
    file: "dist/state/machine/system/quiet-time.js",
    find: "state.beginWrite();",
    replace: ";",
    why: "an observer that was disconnected at that moment never learns of the leader",
    by: /which observers have seen/,
  },
  {
    ...inDisaster("sequences=jump,quiet=covers"),
    name: "restore: a number is issued during the quiet time",
    file: SEQUENCES,
    find: "quietForMs > 0 ?",
    replace: "false ?",
    why: "the operator has no time to set the sequence back",
    by: /issues \d+ during the quiet time/,
  },
  {
    ...inDisaster("sequences=hold,quiet=tooShort"),
    name: "restore: a held sequence issues a number",
    file: SEQUENCES,
    find: "sequence === undefined || sequence.isUnset === true",
    replace: "sequence === undefined",
    why: "an invoice receives a number with 16 digits",
    by: /while it is held/,
  },
  {
    ...inDisaster("sequences=hold,quiet=tooShort"),
    name: "restore: a sequence that is not in the copy is not held",
    file: SEQUENCES,
    find: "sequence === undefined || sequence.isUnset === true",
    replace: "sequence?.isUnset === true",
    why: "the sequence starts at 1 again",
    by: /held and not in the copy/,
  },
  {
    ...inDisaster("sequences=setBack,quiet=covers"),
    name: "restore: a sequence cannot be set back after its jump",
    file: SEQUENCES,
    find: "sequence?.lowest ?? sequence?.next ?? 1",
    replace: "sequence?.next ?? 1",
    why: "invoice numbers continue with 16 digits",
    by: /cannot be set back/,
  },
  {
    ...inDisaster("first=restore,second=sameBackup", 6),
    name: "restore: revisions jump by a constant",
    file: JUMP,
    find: "continueAt(state, counted(state.revision));",
    replace: "continueAt(state, state.revision + REVISIONS_SKIPPED);",
    why: "a second restore of the same backup repeats the tokens of the first",
    by: /token/,
  },
];
