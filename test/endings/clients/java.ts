/** The tests of how work ends in the Java client. Each test runs once for each kind of work. */
import type { Cell, ClientEndings, Event, Proof } from "../table.js";

const CLIENT = "holdfast-client/src/main/java/holdfast/client/";
const SPRING = "holdfast-spring-boot/src/main/java/holdfast/spring/";

const testsIn =
  (directory: string, name: string) =>
  (method: string): Proof => ({
    file: `clients/java/${directory.replace("/main/", "/test/")}${name}.java`,
    title: `void ${method}(`,
  });
const ending = testsIn(CLIENT, "EndingTest");
const inTime = testsIn(CLIENT, "EndingInTimeTest");
const shedLock = testsIn(SPRING, "HoldfastLockProviderTest");
const shutdown = testsIn(SPRING, "ShutdownTest");

const PAUSE = [
  inTime("aCheckFindsTheLeasesDeadlineBeforeAnyTimer"),
  inTime("aTimeLimitCountsAPause"),
] as const;

const EVERY_KIND = {
  return: [ending("aReturnIsRecordedAndIsNoLoss")],
  failure: [ending("aFailureIsReportedAndIsNoLoss")],
  loss: [
    ending("aLossIsToldAndALaterReturnIsNoSuccess"),
    inTime("aMissedDeadlineIsALossThatKeepsTheHoldUntilTheWorkHasStopped"),
    inTime("aDeadlineInAKeepAliveIsToldAMarginEarly"),
    testsIn(CLIENT, "RestoreTest")("holdersAreToldAndWaitersContinueOnNewLeases"),
  ],
  "time limit": [inTime("aTimeLimitIsToldAndALaterReturnIsNoSuccess")],
  freeze: [...PAUSE, inTime("aReturnBeforeAnyTimerFailsOnlyTheCallerOfALock")],
  suspension: [
    ...PAUSE,
    inTime("allWorkIsToldAfterASuspensionWithoutACheck"),
    inTime("workThatArrivesAfterAPauseWaitsForAKeepAlive"),
  ],
  close: [
    ending("aCloseTellsTheWorkAndKeepsItsHoldUntilItHasStopped"),
    ending("aCloseWaitsForTheResultOfFinishedWork"),
    ending("aCloseGivesUpAllWorkThatIgnoresItAfterTheStopTime"),
  ],
} as const satisfies Partial<Record<Event, Cell>>;

const LOCK = {
  ...EVERY_KIND,
  loss: [...EVERY_KIND.loss, ending("theReleaseFindsALossThatNoKeepAliveHasReported")],
  "time limit": [
    ...EVERY_KIND["time limit"],
    inTime("holdAtMostTellsTheWorkAndReleasesAMarginLater"),
  ],
  drain: [ending("aDrainIgnoresWorkWithoutAWorker")],
} as const;

const WORKER_DRAIN = ending("aDrainStopsALeaderAndLetsOtherHandlersFinish");

const CLAIM = {
  ...EVERY_KIND,
  drain: [
    WORKER_DRAIN,
    inTime("theEndOfTheDrainTimeIsToldAndGivesTheWorkBack"),
    inTime("theReturnOfAnUnawareHandlerDependsOnTheOrder"),
  ],
} as const;

export const ENDINGS: ClientEndings = {
  cells: {
    // A ShedLock method holds a handle. Its provider adds an interrupt, a limit and a drain.
    hold: {
      ...LOCK,
      loss: [...LOCK.loss, shedLock("interruptsInAnOutageBeforeTheLockPassesOn")],
      "time limit": [
        ...LOCK["time limit"],
        shedLock("interruptsAtLockAtMostForAndCleansUpAfterAFailedExtension"),
      ],
      drain: [
        ...LOCK.drain,
        shutdown("letsTheWorkFinishBeforeItsBeansAreDestroyed"),
        shutdown("interruptsTheWorkOfTheApplicationsOwnClientAfterTheDrainTime"),
      ],
    },
    "lock function": LOCK,
    leader: { ...LOCK, drain: [WORKER_DRAIN] },
    partition: { absent: "The client has no partition workers." },
    item: {
      ...CLAIM,
      close: [
        ...CLAIM.close,
        ending("aCloseRevokesTheLeaseOnlyAfterRetrying"),
        inTime("aCloseFailsAStuckItemThatIsPastItsTimeLimit"),
      ],
    },
    run: CLAIM,
    tick: { absent: "The client runs only jobs with a stored definition." },
  },
  sites: {
    directory: "clients/java/",
    pattern: /new (Grant|HoldState)\(|implements (FencedLock|\w*LockProvider)\b/,
    kinds: {
      [`${CLIENT}Acquisition.java`]: ["hold", "lock function", "leader"],
      [`${CLIENT}DistributedLock.java`]: ["hold", "lock function"],
      [`${CLIENT}Election.java`]: ["hold"],
      [`${CLIENT}JobWorker.java`]: ["run"],
      [`${CLIENT}LeaderWorker.java`]: ["leader"],
      [`${CLIENT}QueueWorker.java`]: ["item"],
      [`${CLIENT}ReentrantView.java`]: ["hold"],
      [`${SPRING}HoldfastLockProvider.java`]: ["hold"],
    },
  },
};
