# How a worker obeys an operator and tells the cluster about itself, and the calls that control a job.

- name: a stopped run is told at once, and has failed once its work has stopped
  why: a release would look like a crash, and the claim must last until the work has stopped
  hold: [job.claim, job.attach, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { event: yield, grant: worker, graceMs: 60000, breaks: true, by: ops, why: wrong data }
    - { untold: worker, event: interrupted }
    - { event: yield, grant: worker, graceMs: 60000, breaks: true, stop: true, by: ops, why: wrong data }
    - { told: worker, event: interrupted, by: ops, why: wrong data }
    - { untold: slot.finish }
    - { call: returns, do: finish, of: worker }
    - { request: failed, op: slot.finish, params: { outcome: failed }, absent: [note] }
    - { untold: job.attach, forMs: 20 }
    - { untold: lock.release, forMs: 20 }

- name: a run that was stopped during a reconnect is told, and can still be marked as done
  why: events are not delivered while a client is disconnected, and finished work must not count as failed
  hold: [job.claim, lock.check, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { event: yield, grant: worker, graceMs: 60000, by: ops, why: late }
    - { untold: worker, event: interrupted }
    - { cut: true }
    - { request: check, op: lock.check }
    - answer: check
      adding: { asked: { by: ops, why: late, graceMs: 50000, breaks: true, stop: true } }
    - { told: worker, event: interrupted, by: ops, why: late }
    - { call: returns, do: finish, of: worker, settles: true }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { answer: done }
    - { untold: slot.finish }

- name: a failure's details are sent before its outcome, which does not wait for them
  why: the cluster accepts output only while the claim is held, and may reject the call
  hold: [job.claim, job.attach, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: throws, do: finish, of: worker, error: the disk is full }
    - { request: output, op: job.attach, contains: { output: the disk is full }, absent: [truncated] }
    - { request: failed, op: slot.finish, after: output, anew: output, same: key }
    - { answer: output, error: PERMISSION_DENIED }
    - { answer: failed }
    - { request: second, op: job.claim }
    - { answer: second, token: 8 }
    - { told: worker, event: run, token: 8 }
    - { call: long, do: finish, of: worker, error: €, repeat: 6000 }
    - { request: tail, op: job.attach, params: { truncated: true }, contains: { output: €€€ } }

- name: the details of a failure do not go to another cluster unchecked
  why: a new, empty cluster reuses keys, so the output could appear under another worker's run
  client: { ttlMs: 30000 }
  hold: [job.claim, job.attach, slot.finish, lease.get]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { reject: 503 }
    - { cut: true }
    - { rejected: 1 }
    - { call: throws, do: finish, of: worker, error: the disk is full }
    - { pause: 300 }
    - { cluster: c2 }
    - { reject: 0 }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { untold: job.attach }

- name: a successful run causes no call beside its claim and its outcome
  why: a burst of runs must not cost the cluster more than necessary
  hold: [job.claim, job.attach, job.describe, job.report, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: report, op: job.report }
    - { answer: report }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish }
    - { request: second, op: job.claim }
    - { untold: job.report, forMs: 2200 }
    - { untold: job.attach, forMs: 20 }
    - { untold: job.describe, forMs: 20 }

- name: a private job sends neither the details nor the message of a failure
  why: both can contain secrets, and the cluster may not have stored the setting yet
  hold: [job.define, job.describe, job.claim, job.attach, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", description: billing, private: true }
    - { request: define, op: job.define }
    - { untold: job.describe }
    - { answer: define }
    - { request: describe, op: job.describe, params: { job: j, description: billing, private: true } }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: throws, do: finish, of: worker, error: the password is wrong }
    - { request: failed, op: slot.finish, params: { outcome: failed, note: the function failed } }
    - { untold: job.attach, forMs: 20 }

- name: a worker reports its definition for each lease, and again after its job was forgotten
  why: the cluster keeps a report only as long as the lease and the job exist
  hold: [job.claim, job.report, job.describe]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", tz: Europe/Berlin, description: billing }
    - { request: described, op: job.describe }
    - { answer: described }
    - { request: first, op: job.claim }
    - request: report
      op: job.report
      params: { job: j, cron: "0 3 * * *", tz: Europe/Berlin }
      anew: first
      same: lease
    - { answer: report }
    - { answer: first, error: LEASE_ENDED, details: { reason: expired } }
    - { request: second, op: job.claim, anew: first, differs: lease }
    - { request: renewed, op: job.report, anew: second, same: lease }
    - { answer: renewed }
    - { answer: second, error: NO_SUCH_JOB }
    - { request: redescribed, op: job.describe, params: { description: billing } }
    - { request: third, op: job.claim }
    - { request: redeclared, op: job.report, anew: third, same: lease }

- name: a worker retries its report and description with pauses until the cluster has stored them
  why: the cluster may have no room for a while, and the next run may be days away
  hold: [job.claim, job.report, job.describe]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", description: billing }
    - { request: report, op: job.report }
    - { request: describe, op: job.describe }
    - { answer: report, error: STATE_FULL }
    - { answer: describe, ok: { stored: false } }
    - { request: later, op: job.report, anew: report, same: lease }
    - { request: described, op: job.describe, anew: describe }
    - { answer: later, ok: { stored: false } }
    - { untold: job.report, forMs: 2200 }

- name: a backfill requests the times of its preview, and a dry run requests nothing
  why: the caller must learn exactly which times will run
  hold: [job.preview, job.request]
  steps:
    - { call: dry, do: backfill, job: j, fromMs: 1000, dryRun: true }
    - { request: first, op: job.preview, params: { job: j, fromMs: 1000 }, absent: [toMs] }
    - answer: first
      ok: &preview
        times: [{ slot: 2000, state: failed }, { slot: 3000, state: missed }]
        more: false
        restored: true
        olderSchedule: false
    - { result: dry, ok: { value: { times: 2, added: 0, restored: true } } }
    - { untold: job.request, forMs: 20 }
    - { call: real, do: backfill, job: j, fromMs: 1000, toMs: 4000 }
    - { request: second, op: job.preview, params: { fromMs: 1000, toMs: 4000 } }
    - { answer: second, ok: *preview }
    - { request: asked, op: job.request, params: { job: j, slots: [2000, 3000] } }
    - { answer: asked, ok: { added: 1, pending: 5 } }
    - { result: real, ok: { value: { times: 2, added: 1, restored: true } } }

- name: the controls of a job send their times and durations in milliseconds
  why: the same arguments must have the same effect in every language
  hold: [job.request, job.stop, job.pause]
  steps:
    - { call: again, do: repeat, job: j, atMs: 1700000000000 }
    - { request: asked, op: job.request, params: { job: j, slot: 1700000000000 } }
    - { call: all, do: stop, job: j }
    - { request: plain, op: job.stop, absent: [slot, why, graceMs, requested] }
    - { call: one, do: stop, job: j, atMs: 1700000000000, reason: late, graceMs: 0 }
    - { request: exact, op: job.stop, params: { slot: 1700000000000, why: late, graceMs: 0 } }
    - { call: paused, do: pause, job: j, forMs: 7200000, reason: migration }
    - { request: timed, op: job.pause, params: { forMs: 7200000, why: migration } }
