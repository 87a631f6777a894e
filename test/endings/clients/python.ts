/** How work ends in the Python client. The tests run with threads and with asyncio. */
import type { ClientEndings, Proof } from "../table.js";

const ending = (name: string): Proof => ({
  file: "test/python/test_endings.py",
  title: `def test_${name}(`,
});

const EVERY_KIND = {
  return: [ending("work_that_returns")],
  failure: [ending("work_that_fails")],
  loss: [
    ending("work_that_loses_its_grant"),
    ending("work_that_loses_its_lease"),
    ending("work_whose_keepalives_are_not_answered"),
  ],
  "time limit": [
    ending("work_that_reaches_its_time_limit"),
    ending("suspended_work_notices_its_time_limit_before_any_timer"),
  ],
  freeze: [ending("frozen_work_notices_its_loss_before_any_timer")],
  suspension: [
    ending("suspended_work_notices_its_loss_before_any_timer"),
    ending("blocked_work_is_told_within_a_second_of_a_suspension"),
    ending("work_that_returns_right_after_a_pause"),
  ],
  drain: { absent: "Only the workers of queues, jobs and partitions can be stopped." },
  close: [
    ending("close_keeps_the_hold_until_the_function_has_returned"),
    ending("close_revokes_the_lease_of_work_that_continues"),
  ],
} as const;

const FINISHED = ending("close_revokes_the_lease_after_the_result_of_finished_work");
const STOPPED = ending("a_stopped_worker_waits_for_its_function");
const FUNCTION = { ...EVERY_KIND, close: [...EVERY_KIND.close, FINISHED] } as const;
const UNATTENDED = {
  ...EVERY_KIND,
  loss: [...EVERY_KIND.loss, ending("only_a_thread_that_never_looked_has_finished_after_a_loss")],
  close: [
    ...FUNCTION.close,
    ending("a_thread_that_never_looked_finishes_during_close_only_with_the_option"),
  ],
} as const;
const HANDLER = {
  ...UNATTENDED,
  drain: [
    STOPPED,
    ending("a_handler_that_outlasts_the_drain_time_keeps_its_claim"),
    ending("a_handler_that_never_looked_is_given_back_after_the_drain"),
  ],
} as const;

const SITES = [
  /\bAttempt\(\w+, cancels/,
  /\b(Scope|run_holding)\(\w/,
  /\bcall_blocking[(,]/,
  /\bclass \w+\((Tenancy|Held|Run|Holding)\b/,
];

export const ENDINGS: ClientEndings = {
  cells: {
    hold: {
      ...EVERY_KIND,
      failure: { absent: "The client does not see the exceptions of a program with a handle." },
      close: [ending("close_revokes_the_lease_of_work_that_continues"), FINISHED],
    },
    "lock function": FUNCTION,
    leader: FUNCTION,
    partition: {
      ...EVERY_KIND,
      drain: [STOPPED, ending("a_partition_is_kept_after_its_grace")],
    },
    item: HANDLER,
    run: {
      ...HANDLER,
      "time limit": [ending("a_run_that_reaches_max_run_stays_claimed_and_fails")],
    },
    tick: {
      ...UNATTENDED,
      "time limit": { absent: "With max_run, the schedule is a stored job." },
    },
  },
  sites: {
    directory: "clients/python/src/holdfast_client/",
    pattern: new RegExp(SITES.map(site => site.source).join("|")),
    kinds: {
      "_aio/election.py": ["leader"],
      "_aio/held.py": ["hold"],
      "_aio/held_partition.py": ["partition"],
      "_aio/item.py": ["hold", "item"],
      "_aio/job_run.py": ["run"],
      "_aio/lock.py": ["lock function", "leader"],
      "_aio/schedule.py": ["tick"],
      "_aio/worker.py": ["item"],
      "_sync/blocking.py": ["leader", "partition", "item", "run", "tick"],
      "_sync/held.py": ["hold", "item", "run"],
      "_sync/lock.py": ["lock function", "leader"],
      "_sync/partitions.py": ["partition"],
      "_sync/queue.py": ["item"],
      "_sync/schedule.py": ["run", "tick"],
    },
  },
};
