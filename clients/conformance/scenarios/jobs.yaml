# How a worker of a scheduled job behaves.

- name: a worker declares its job, keeps a claim waiting, and records each outcome
  why: the cluster alone decides when a run is due and whether runs may overlap
  hold: [job.define, job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: define, op: job.define, params: { job: j, cron: "0 3 * * *" } }
    - { untold: job.claim }
    - { answer: define }
    - { request: first, op: job.claim, params: { job: j, waitMs: -1 } }
    - { answer: first, adding: { attempt: 1 } }
    - { told: worker, event: run, attempt: 1 }
    - { request: second, op: job.claim, anew: first, same: lease }
    - { answer: second, adding: { attempt: 2 } }
    - { told: worker, event: run, attempt: 2 }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { call: throws, do: finish, of: worker, error: the disk is full }
    - { request: failed, op: slot.finish, params: { outcome: failed }, anew: done, differs: key }

- name: a worker logs the node's warnings about its schedule
  why: Quartz's Monday to Friday would silently run from Tuesday to Saturday
  client: { logs: counts from Sunday }
  hold: [job.define, job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 0 9 ? * 2-6" }
    - { request: define, op: job.define, params: { cron: "0 0 9 ? * 2-6" } }
    - { answer: define, adding: { warnings: [Quartz counts from Sunday] } }
    - { told: log, event: logged }
    - { request: first, op: job.claim }

- name: a worker whose definition is rejected fails at once
  why: a wrong expression must not look like a job that is not due yet
  hold: [job.define, job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 25 * * *" }
    - { request: define, op: job.define }
    - { answer: define, error: INVALID_PARAMETER }
    - { result: worker, error: INVALID_PARAMETER }
    - { untold: job.claim }

- name: a worker declares its job again only if the definition is gone
  why: an old worker that reconnects must not undo the definition of a newer worker
  hold: [job.define, job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: define, op: job.define }
    - { answer: define }
    - { request: first, op: job.claim }
    - { cut: true }
    - { request: second, op: job.claim, again: first }
    - { untold: job.define }
    - { answer: second, error: NO_SUCH_JOB }
    - { request: redefine, op: job.define, params: { cron: "0 3 * * *", ifAbsent: true } }
    - { answer: redefine }
    - { request: third, op: job.claim, anew: first }

- name: a worker warns if it has declared a forgotten job again
  why: the job would return unnoticed, and have no worker once this one stops
  client: { logs: job retired was forgotten }
  hold: [job.define, job.claim]
  steps:
    - { call: worker, do: work, job: retired, cron: "0 3 * * *" }
    - { request: define, op: job.define }
    - { answer: define, adding: { changed: true } }
    - { request: first, op: job.claim }
    - { answer: first, error: NO_SUCH_JOB }
    - { request: late, op: job.define, params: { ifAbsent: true } }
    - { answer: late, adding: { changed: false } }
    - { request: second, op: job.claim, anew: first }
    - { untold: log }
    - { answer: second, error: NO_SUCH_JOB }
    - { request: redefine, op: job.define, params: { ifAbsent: true } }
    - { answer: redefine, adding: { changed: true } }
    - { told: log, event: logged }

- name: a worker whose lease has ended claims with a new lease
  why: a worker must outlast outages that are longer than its TTL
  hold: [job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { hold: job.define }
    - { answer: first, error: LEASE_ENDED, details: { reason: expired } }
    - { request: second, op: job.claim, anew: first, differs: lease }
    - { untold: job.define }

- name: a worker revokes the lease of a claim whose outcome is unknown
  why: the lease may hold a run that nobody performs, which would block the job
  hold: [job.claim, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { cut: true }
    - { request: second, op: job.claim, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: third, op: job.claim, anew: first, differs: lease }

- name: a worker frees a run whose function ends after a result with an unknown outcome
  why: the run may still be claimed, and would block its job for as long as the worker runs
  answersCancels: true
  hold: [job.claim, slot.finish, lock.release, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: finishes, do: finish, of: worker, settles: true }
    - { request: done, op: slot.finish }
    - { cut: true }
    - { request: resent, op: slot.finish, again: done }
    - { answer: resent, error: REQUEST_EXPIRED }
    - { request: renumbered, op: slot.finish, anew: done }
    - { answer: renumbered, error: STATE_FULL }
    - { request: frees, op: [slot.finish, lock.release, lease.revoke] }

- name: a run that arrives after the worker was told to stop is given back unused
  why: a release would use up an attempt, or close the run without anybody having worked on it
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: first }
    - { answer: first }
    - { request: back, op: slot.finish, params: { outcome: unused } }
    - { answer: back }
    - { result: worker }

- name: a worker that is told to stop lets its run finish
  why: a deployment must not abandon runs
  hold: [job.claim, slot.finish, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: second }
    - { answer: second, error: CANCELLED }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { answer: done }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: worker }
    - { untold: job.claim }

- name: a run that outlasts the drain time is abandoned once its work has stopped
  why: interrupted work may return early, and another worker must not start while it continues
  hold: [job.claim, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", drainMs: 50 }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { untold: lock.release }
    - { call: returns, do: finish, of: worker }
    - { request: release, op: lock.release }
    - { untold: slot.finish }

- name: a run that exceeds maxRunMs has failed once its work has stopped
  why: the limit comes with the claim, and only the worker can enforce it
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first, adding: { maxRunMs: 50 } }
    - { told: worker, event: interrupted }
    - { untold: slot.finish }
    - { call: returns, do: finish, of: worker }
    - { request: failed, op: slot.finish, params: { outcome: failed } }

- name: a worker claims nothing while the work of a lost run continues
  why: it would take over its own run, and perform that run twice at the same time
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { event: lost, grant: worker, reason: broken }
    - { told: worker, event: interrupted }
    - { cancelled: second }
    - { answer: second, error: CANCELLED }
    - { untold: job.claim }
    - { call: returns, do: finish, of: worker }
    - { request: third, op: job.claim, anew: second }
    - { untold: slot.finish }

- name: a worker keeps reporting an outcome during an outage
  why: another worker would repeat a run whose outcome is not recorded
  client: { timeoutMs: 1000, ttlMs: 60000 }
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish }
    - { pause: 1200 }
    - { cut: true }
    - { request: resent, op: slot.finish, again: done }

- name: a run has the scheduled time that the cluster reports
  why: a run that is late or repeated must not take its time from the worker's clock
  hold: [job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - answer: first
      adding: { slot: 1700000000000, name: j/00000001700000000000, attempt: 3 }
    - { told: worker, event: run, slot: 1700000000000, attempt: 3 }

- name: a run is told to stop when its lease cannot be renewed
  why: the cluster gives the run to another worker when the lease expires
  client: { ttlMs: 4000 }
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { hold: lease.keepalive }
    - { told: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { untold: slot.finish }

- name: each run is checked after a reconnect
  why: the claim may have been broken although its lease is still valid
  hold: [job.claim, lock.check]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { cut: true }
    - { request: check, op: lock.check }
    - { answer: check, error: NOT_HELD, details: { reason: broken } }
    - { told: worker, event: interrupted }

- name: a worker keeps claiming during a lost run if runs may overlap
  why: one run that ignores its interruption must not block the later runs
  hold: [job.define, job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", overlap: allow }
    - { request: define, op: job.define, params: { overlap: allow } }
    - { answer: define }
    - { request: first, op: job.claim }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { request: second, op: job.claim }
    - { event: lost, grant: 7, reason: broken }
    - { told: worker, event: interrupted, token: 7 }
    - { answer: second, token: 8 }
    - { told: worker, event: run, token: 8 }
    - { request: third, op: job.claim }

- name: a worker records a long failure, and survives a rejected outcome
  why: a node rejects a note of more than 1,024 bytes, and one run must not stop the later runs
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", overlap: allow }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: throws, do: finish, of: worker, error: €, repeat: 1000 }
    - { request: failed, op: slot.finish, params: { outcome: failed } }
    - { answer: failed, error: NOT_HELD, details: { reason: broken } }
    - { request: second, op: job.claim }
    - { answer: second, token: 8 }
    - { told: worker, event: run, token: 8 }

- name: a worker retries a claim after a temporary error, and fails after a permanent one
  why: a full cluster recovers, but a missing permission needs attention
  hold: [job.claim]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first, error: STATE_FULL }
    - { request: second, op: job.claim }
    - { answer: second, error: PERMISSION_DENIED }
    - { result: worker, error: PERMISSION_DENIED }

- name: a run is not done if its function returns after a rejected failure
  why: the failed run would count as a success, and would be neither retried nor reported
  hold: [job.claim, slot.finish, lock.release, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, everyMs: 60000 }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker, tries: fail }
    - { request: own, op: slot.finish, params: { outcome: failed } }
    - { answer: own, error: INVALID_PARAMETER }
    - { request: ends, op: [slot.finish, lock.release], not: { outcome: [done] } }

- name: a time with a fraction of a second identifies a run only with an interval
  why: such a time comes from the host's clock, so each host would name a different run, and would run the job
  hold: [slot.claim]
  steps:
    - { call: past, do: once, job: j, atMs: 1774821540123 }
    - { result: past, error: INVALID_PARAMETER, mentions: whole seconds }
    - { call: future, do: once, job: j, atMs: 4102444800500 }
    - { result: future, error: INVALID_PARAMETER, mentions: pass the same time }
    - { untold: slot.claim }
    - { call: whole, do: once, job: j, atMs: 1774821541000 }
    - { request: first, op: slot.claim, params: { slot: 1774821541000 } }
    - { call: number, do: once, job: j, atMs: 946684799999 }
    - { request: second, op: slot.claim, params: { slot: 946684799999 } }
    - { call: tick, do: once, job: j, atMs: 1774821540123, everyMs: 60000 }
    - { request: third, op: slot.claim, params: { slot: 1774821540000 } }
