/** How work ends in the Go client. Most of these tests run for every form of work. */
import type { ClientEndings, Proof } from "../table.js";

const testIn =
  (file: string) =>
  (name: string): Proof => ({ file: `clients/go/${file}`, title: `func Test${name}(` });
const ending = testIn("endings_test.go");

const EVERY_KIND = {
  return: [ending("WorkThatReturns")],
  failure: [ending("WorkThatFails")],
  loss: [
    ending("WorkThatLosesItsGrant"),
    ending("WorkThatLosesItsLease"),
    ending("WorkWhoseKeepAlivesAreNotAnswered"),
    testIn("restore_test.go")("WorkIsLostInARestoredCluster"),
  ],
  "time limit": [
    ending("WorkThatReachesItsTimeLimit"),
    ending("SuspendedWorkNoticesItsTimeLimitBeforeAnyTimer"),
  ],
  freeze: [
    ending("FrozenWorkNoticesItsLossBeforeAnyTimer"),
    ending("WorkThatReturnsRightAfterAFreeze"),
  ],
  suspension: [
    ending("SuspendedWorkNoticesItsLossBeforeAnyTimer"),
    ending("BlockedWorkIsWokenWithinASecondOfASuspension"),
  ],
  drain: [ending("WorkWhoseCallerCancelsItsContext")],
  close: [
    ending("CloseWaitsForWorkAndForItsLastRequest"),
    ending("CloseRevokesTheLeaseOfWorkThatContinues"),
  ],
} as const;

const FINISHED = ending("CloseWaitsForTheResultOfFinishedWork");
const FUNCTION = { ...EVERY_KIND, close: [...EVERY_KIND.close, FINISHED] } as const;
const HANDLE = {
  ...EVERY_KIND,
  drain: { absent: "A handle has no worker, and outlives the context of its request." },
  close: [ending("CloseRevokesTheLeaseOfWorkThatContinues"), FINISHED],
} as const;
const HANDLER = {
  ...EVERY_KIND,
  loss: [...EVERY_KIND.loss, ending("HandlerThatNeverLookedHasFinishedAfterALoss")],
  drain: [...EVERY_KIND.drain, ending("HandlerThatOutlastsTheDrainTimeIsGivenBack")],
  close: [
    ...FUNCTION.close,
    ending("HandlerThatNeverLookedHasFinishedDuringCloseOnlyWithFinishOnClose"),
  ],
} as const;

export const ENDINGS: ClientEndings = {
  cells: {
    hold: { ...HANDLE, loss: [...HANDLE.loss, ending("LeaseHandleReportsEachLoss")] },
    "lock function": FUNCTION,
    leader: FUNCTION,
    partition: {
      ...EVERY_KIND,
      drain: [...EVERY_KIND.drain, ending("PartitionIsKeptAfterItsGrace")],
    },
    item: HANDLER,
    run: { ...HANDLER, "time limit": [ending("RunThatReachesMaxRunStaysClaimedAndFails")] },
    // The program's own scheduler calls the function, between Schedule.Claim and Run.Finish.
    tick: {
      ...HANDLE,
      loss: [
        ...HANDLE.loss,
        testIn("holdfastgocron/locker_test.go")("RunsDoNotOverlapAndALostLockCancelsTheTask"),
      ],
      "time limit": { absent: "Schedule.Claim ignores MaxRun." },
    },
  },
  sites: {
    directory: "clients/go/",
    pattern: /grantClaim\(|\.attach\(\w+[,.]|\bh\.perform\(|\bw\.spawn\(|\(gocron\.Lock, error\)/,
    kinds: {
      "election.go": ["hold", "leader"],
      "holdfastgocron/locker.go": ["tick"],
      "kv_lease.go": ["hold"],
      "lock.go": ["hold", "lock function", "leader"],
      "partition_tenure.go": ["partition"],
      "queue.go": ["hold", "item"],
      "queue_worker.go": ["item"],
      "schedule.go": ["tick"],
      "schedule_worker.go": ["run"],
      "worker.go": ["partition", "item", "run"],
    },
  },
};
