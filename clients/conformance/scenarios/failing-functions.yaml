# The rules under "Running functions" for functions that fail, are slow or finish during a close.

- name: a lock's function that fails is told to stop
  why: the tasks that it has started would otherwise work beside the next holder
  hold: [lock.release]
  steps:
    - { call: holder, do: guard, lock: a, lingers: true }
    - { told: holder, event: run }
    - { call: fails, do: finish, of: holder, error: boom }
    - { told: holder, event: interrupted, asLoss: false }
    - { request: release, op: lock.release }
    - { answer: release }
    - { result: holder, error: WORK_FAILED }

- name: a leader that fails is told to stop
  why: the tasks that it has started would otherwise work beside the next leader
  steps:
    - { call: leader, do: lead, election: e, value: v, lingers: true }
    - { told: leader, event: run }
    - { call: fails, do: finish, of: leader, error: boom }
    - { told: leader, event: interrupted, asLoss: false }
    - { result: leader, error: WORK_FAILED }

- name: a leader that fails reports its error, and resigns without waiting for the response
  why: a leader that fails after a slow timeout would look like a hand-over
  hold: [lock.annotate, election.resign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { told: leader, event: run }
    - { call: fails, do: finish, of: leader, error: boom }
    - { request: note, op: lock.annotate, contains: { progress: "the holder failed: " } }
    - { request: resign, op: election.resign, after: note }
    - { answer: resign }
    - { result: leader, error: WORK_FAILED }

- name: a leader that fails because it was told to stop reports no error
  why: a deployment is no failure
  client: { ttlMs: 300000 }
  hold: [lock.annotate]
  steps:
    - { call: leader, do: lead, election: e, value: v, lingers: true }
    - { told: leader, event: run }
    - { call: closing, do: close }
    - { told: leader, event: interrupted }
    - { call: fails, do: finish, of: leader, error: boom }
    - { result: closing }
    - { untold: lock.annotate }

- name: a queue handler that fails is told to stop, and its attempt counts
  why: the tasks that it has started would otherwise work beside the next attempt
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, lingers: true, reports: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: fails, do: finish, of: worker, error: boom }
    - { told: worker, event: interrupted, token: 7, asLoss: false }
    - { request: nack, op: queue.nack, contains: { error: boom }, not: { outcome: [return, dead] } }
    - { answer: nack }
    - { answer: nack }
    - { request: second, op: queue.claim }

- name: a job's function that fails is told to stop, and a failing error callback stops nothing
  why: the tasks that it has started would otherwise work beside the next attempt
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", lingers: true, reports: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: fails, do: finish, of: worker, error: boom }
    - { told: worker, event: interrupted, asLoss: false }
    - { request: failed, op: slot.finish, params: { outcome: failed } }
    - { answer: failed }
    - { answer: second, token: 9 }
    - { told: worker, event: run, token: 9 }

- name: each call of a partition's function is told to stop on its own, and failures are shown
  why: readers would pile up under one token, and a set that only fails would look healthy
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.annotate, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8, lingers: true }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { told: worker, event: run, call: 1 }
    - { call: fails, do: finish, of: worker, error: boom }
    - { told: worker, event: interrupted, asLoss: false }
    - { told: worker, event: run, call: 2 }
    - { untold: worker, event: interrupted, beyond: 1 }
    - { untold: lock.annotate }
    - { call: again, do: finish, of: worker, error: bang }
    - { request: failing, op: lock.annotate, contains: { progress: " s: bang" } }
    - { answer: failing }
    - { told: worker, event: run, call: 3 }
    - { call: returns, do: finish, of: worker }
    - { request: cleared, op: lock.annotate, params: { progress: "" } }
    - { untold: lock.release }

- name: progress ends the series of failures of a partition's function
  why: a healthy function whose stream is closed regularly would be reported as failing
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.annotate]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { told: worker, event: run, call: 1 }
    - { call: first, do: finish, of: worker, error: boom }
    - { told: worker, event: run, call: 2 }
    - { pause: 2100 }
    - { call: works, do: annotate, of: worker, progress: row 7 }
    - { request: progress, op: lock.annotate, params: { progress: row 7 } }
    - { answer: progress }
    - { result: works }
    - { call: second, do: finish, of: worker, error: closed }
    - { told: worker, event: run, call: 3 }
    - { call: third, do: finish, of: worker, error: boom }
    - { untold: lock.annotate }

- name: a note that recurs in every call of a partition's function is not progress
  why: a function that notes its error before it fails would never be reported
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.annotate]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { told: worker, event: run, call: 1 }
    - { pause: 2100 }
    - { call: notes, do: annotate, of: worker, progress: cannot connect }
    - { request: note, op: lock.annotate }
    - { answer: note }
    - { result: notes }
    - { call: first, do: finish, of: worker, error: boom }
    - { told: worker, event: run, call: 2 }
    - { call: second, do: finish, of: worker, error: boom }
    - { told: worker, event: run, call: 3 }
    - { call: third, do: finish, of: worker, error: boom }
    - { request: failure, op: lock.annotate }
    - { answer: failure }
    - { told: worker, event: run, call: 4 }
    - { pause: 2100 }
    - { call: again, do: annotate, of: worker, progress: cannot connect }
    - { untold: lock.annotate }

- name: a run that hangs beyond its maxRun is reported once, and keeps its claim
  why: no further run starts, and the workers would say nothing
  client: { ttlMs: 10000 }
  hold: [job.claim, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", reports: true }
    - { request: first, op: job.claim }
    - { answer: first, adding: { maxRunMs: 200 } }
    - { told: worker, event: interrupted }
    - { told: worker, event: stuck }
    - { untold: worker, event: stuck, beyond: 1, forMs: 2500 }
    - { untold: lock.release }
    - { untold: slot.finish }
    - { call: returns, do: finish, of: worker }
    - { request: failed, op: slot.finish, params: { outcome: failed } }

- name: a handler that outlives the drain time is reported once, and keeps its item
  why: the process does not exit, and nothing would say why
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 10000, drainMs: 0, reports: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: stuck }
    - { untold: worker, event: stuck, beyond: 1, forMs: 3500 }
    - { untold: queue.nack }

- name: a queue worker waits for a slow handler that has no time limit
  why: a short outage would otherwise stop every worker with long tasks
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000, reports: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { event: itemLost, grant: 7, reason: deleted }
    - { told: worker, event: stuck }
    - { untold: queue.claim, forMs: 8500 }
    - { call: returns, do: finish, of: worker }
    - { request: second, op: queue.claim }

- name: with finishOnClose, an unaware handler that finishes while the client closes is acknowledged
  why: each deployment would otherwise repeat the items that were in progress
  client: { finishOnClose: true }
  hold: [queue.claim, queue.ack, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 300000, unaware: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: closing, do: close }
    - { untold: queue.nack, forMs: 500 }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack }
    - { request: revoke, op: lease.revoke, after: ack }

- name: with finishOnClose, an unaware function that finishes while the client closes has finished its run
  why: another worker would otherwise repeat the run
  client: { ttlMs: 300000, finishOnClose: true }
  hold: [job.claim, slot.finish, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", unaware: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: closing, do: close }
    - { cancelled: second }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }

- name: a handler whose watch is ended by closing the client has not finished
  why: its item would otherwise be lost
  client: { finishOnClose: true }
  hold: [queue.claim, queue.ack, queue.nack, watch.start]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 10000, unaware: true, watches: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { request: watch, op: watch.start }
    - { answer: watch }
    - { call: closing, do: close }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { untold: queue.ack }

- name: a handler that may watch a lock that closing the client stops has not finished
  why: it may have returned early, and its item would be lost
  client: { ttlMs: 300000, finishOnClose: true }
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 300000, unaware: true }
    - { request: first, op: queue.claim }
    - { call: holder, do: acquire, lock: a }
    - { result: holder }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: closing, do: close }
    - { told: holder, event: lost }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }

- name: a worker whose items fail does not pause unless the node blames it
  why: healthy workers would wait for each other behind a run of bad items
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 100, maxPauseMs: 600000 }
    - { request: first, op: queue.claim }
    - answer: first
      items: [{ token: 101, value: "{", times: 20 }]
      adding: { othersClaimed: 3 }
    - { request: second, op: queue.claim, atLeast: { limit: 10 } }

- name: a worker that the node blames pauses its claims for longer each time, also after retries
  why: one old host would otherwise use up the attempts of a backlog
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 10 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 1, value: "{" }], adding: { isFailing: true } }
    - { request: second, op: queue.claim }
    - { answer: second, items: [{ token: 2, value: "{", attempt: 2 }], adding: { isFailing: true } }
    - { request: third, op: queue.claim }
    - { answer: third, items: [{ token: 3, value: "{", attempt: 3 }], adding: { isFailing: true } }
    - { untold: queue.claim, forMs: 600 }
    - { request: fourth, op: queue.claim }

- name: a worker without a pause keeps claiming although the node blames it
  why: a program that has turned the pause off must not slow down
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 10, maxPauseMs: 0 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 1, value: "{" }], adding: { isFailing: true } }
    - { request: second, op: queue.claim, atLeast: { limit: 5 } }

- name: a leader that wraps the error of a write that timed out campaigns again
  why: programs add context to errors, and the election would lose its candidates in an outage
  client: { ttlMs: 60000, timeoutMs: 1000 }
  hold: [election.campaign, kv.put]
  steps:
    - { call: leader, do: lead, election: e, value: v, writes: true, wraps: true }
    - { request: first, op: election.campaign }
    - { answer: first }
    - { request: write, op: kv.put }
    - { request: second, op: election.campaign, anew: first }
