/** The tests of how work ends in the TypeScript client. Each test has a row for every kind. */
import type { Cell, ClientEndings, Event, Proof } from "../table.js";

const tests = (name: string, first: string, ...others: string[]): [Proof, ...Proof[]] => {
  const proof = (title: string): Proof => ({ file: `test/client/${name}.test.ts`, title });
  return [proof(first), ...others.map(proof)];
};

const STOPPED = tests(
  "stopped-process",
  "%s: every check reports the loss before any timer has fired",
  "%s: a holder that only listens is told, although renewals succeed",
);

const HOLD: Readonly<Record<Event, Cell>> = {
  return: tests(
    "returned-work",
    "%s: a return is recorded before the caller learns of it",
    "%s: a return during an outage is recorded afterwards",
  ),
  failure: tests("failure-signal", "a handle is released when its block throws"),
  loss: tests(
    "lost-work",
    "%s: the holder is told at once, and its return is no success",
    "%s: a holder that missed the event is told after it reconnects",
    "%s: the holder is told at once that its lease has ended",
    "%s: the holder is told a margin before its lease is given up",
  ),
  "time limit": tests(
    "hold-deadlines",
    "%s: the holder is told in time, and its return is no success",
  ),
  freeze: STOPPED,
  suspension: STOPPED,
  drain: tests("drained-work", "%s: work that returns within the drain time has finished"),
  close: tests("closing", "%s: close() waits for a function, whose return is no success"),
};

const FUNCTION: Readonly<Record<Event, Cell>> = {
  ...HOLD,
  failure: tests(
    "failure-signal",
    "%s: without abortOnFailure, a failure fires only a partition's signal",
    "%s: after a failure, the signal fires before the work passes on",
  ),
};

const WORKER: Readonly<Record<Event, Cell>> = {
  ...FUNCTION,
  drain: tests(
    "drained-work",
    "%s: work that returns within the drain time has finished",
    "%s: even an unaware function that returns has not finished",
    "%s: a function that continues keeps its work",
  ),
};

const STARTS_WORK = /new AcquireFlow\(|running = \w+\.begin\(/;
const IS_HOLD = /class \S+ (extends Held|implements (Held|Item|Partition)\b)/;

export const ENDINGS: ClientEndings = {
  cells: {
    hold: HOLD,
    "lock function": FUNCTION,
    leader: FUNCTION,
    partition: WORKER,
    item: WORKER,
    run: WORKER,
    tick: FUNCTION,
  },
  sites: {
    directory: "clients/typescript/core/",
    pattern: new RegExp(`${STARTS_WORK.source}|${IS_HOLD.source}`),
    kinds: {
      "job/held-claim.ts": ["run", "tick"],
      "job/job-run.ts": ["run"],
      "job/job-worker.ts": ["run"],
      "job/schedule.ts": ["tick"],
      "lock/acquire.ts": ["hold", "lock function", "leader", "partition", "run", "tick"],
      "lock/election.ts": ["hold", "leader"],
      "lock/held-leadership.ts": ["hold", "leader"],
      "lock/held.ts": ["hold", "lock function"],
      "lock/lock.ts": ["hold", "lock function", "leader"],
      "partition/held-partition.ts": ["partition"],
      "partition/partition-call.ts": ["partition"],
      "partition/partition-worker.ts": ["partition"],
      "queue/queue-item.ts": ["item"],
      "queue/queue-worker.ts": ["item"],
    },
  },
};
