# The rules under "Running functions" for closing, hanging, outages and unaware functions.

- name: closing a client keeps the leadership until the leader has stopped
  why: the successor would otherwise work while the old leader is still flushing
  client: { ttlMs: 300000 }
  hold: [election.resign, lease.revoke]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { told: leader, event: run }
    - { call: closing, do: close }
    - { told: leader, event: interrupted }
    - { untold: lease.revoke, forMs: 2300 }
    - { untold: election.resign }
    - { call: flush, do: put, key: a, value: "1" }
    - { result: flush }
    - { serve: election.resign }
    - { call: returns, do: finish, of: leader }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: closing }

- name: closing a client cancels its waits while a lock's function is stopping
  why: a lock that is granted in the meantime would have no holder
  client: { ttlMs: 300000 }
  hold: [lease.revoke]
  steps:
    - { call: holder, do: guard, lock: a }
    - { told: holder, event: run }
    - { hold: lock.acquire }
    - { call: waiter, do: acquire, lock: b }
    - { request: wait, op: lock.acquire }
    - { call: closing, do: close }
    - { cancelled: wait }
    - { answer: wait, error: CANCELLED }
    - { told: holder, event: interrupted }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: holder }
    - { result: holder, error: NOT_HELD }
    - { request: revoke, op: lease.revoke }

- name: closing a client gives an item back once its handler has stopped
  why: a revocation would cost the item an attempt, which may be its last
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 300000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: closing, do: close }
    - { told: worker, event: interrupted }
    - { untold: queue.nack, forMs: 5300 }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { request: revoke, op: lease.revoke, after: back }

- name: closing a client gives the item of a hanging handler back after the margin
  why: a shutdown must finish, and is not a failure of the item
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 10000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: closing, do: close }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { request: revoke, op: lease.revoke, after: back }
    - { answer: revoke }
    - { result: closing }

- name: closing a client lets a job's function record its outcome
  why: another worker would otherwise repeat the run while it is finishing
  client: { ttlMs: 300000 }
  hold: [job.claim, slot.finish, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: closing, do: close }
    - { told: worker, event: interrupted }
    - { untold: lease.revoke, forMs: 3300 }
    - { call: finishes, do: finish, of: worker, settles: true }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { answer: done }
    - { request: revoke, op: lease.revoke }

- name: closing a client waits for the acknowledgement of a finished item
  why: the revocation could overtake a retry of the acknowledgement, and the item would be repeated
  client: { ttlMs: 300000 }
  hold: [queue.claim, queue.ack, lease.revoke]
  steps:
    - { call: item, do: claim, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, items: [{ token: 7 }] }
    - { result: item }
    - { call: finished, do: ack, of: item }
    - { request: ack, op: queue.ack }
    - { call: closing, do: close }
    - { untold: lease.revoke }
    - { answer: ack }
    - { request: revoke, op: lease.revoke }

- name: closing a client waits for the outcome of a finished run
  why: the revocation could overtake a retry of the outcome, and the run would be repeated
  client: { ttlMs: 300000 }
  hold: [job.claim, slot.finish, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { call: closing, do: close }
    - { cancelled: second }
    - { answer: second, error: CANCELLED }
    - { untold: lease.revoke, forMs: 200 }
    - { answer: done }
    - { request: revoke, op: lease.revoke }

- name: closing a client works from inside a handler
  why: the call must not wait forever for its own caller
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 10000, closes: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { answer: back }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { told: worker, event: closed }

- name: an unaware handler that returns within the margin of maxRunMs has finished
  why: it cannot have returned early, and its item would be repeated until it is dead
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, unaware: true }
    - { request: claim, op: queue.claim }
    - { answer: claim, deadline: { reason: overdue, inMs: 4000, afterRequestMs: 4000 } }
    - { told: worker, event: run }
    - { pause: 3600, since: claim }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack }
    - { untold: queue.nack }

- name: an unaware function that returns within the drain time has finished its run
  why: it was not told to stop, and another worker would repeat the run
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", drainMs: 300000, unaware: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: second }
    - { untold: slot.finish }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }

- name: a run that had to wait for a keep-alive is done when its function returns
  why: the function started after the missed deadline, and was never told to stop
  client: { ttlMs: 4000 }
  hold: [job.claim, lease.keepalive, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { pause: 3400, since: first }
    - { answer: first }
    - { untold: worker, event: run }
    - { serve: lease.keepalive }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish, params: { outcome: done } }

- name: a queue worker fails if all of its handlers stay stuck past maxRunMs
  why: only a restart frees the handlers, and the worker would look like a worker of an empty queue
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }], deadline: { reason: overdue, inMs: 3000, afterRequestMs: 3000 } }
    - { told: worker, event: run }
    - { event: itemLost, grant: 7, reason: broken }
    - { result: worker, error: STUCK }
    - { untold: queue.claim }

- name: a queue worker continues if a stuck handler returns
  why: a slow handler is no reason to restart the process
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 10000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { event: itemLost, grant: 7, reason: overdue }
    - { untold: queue.claim, forMs: 2500 }
    - { call: returns, do: finish, of: worker }
    - { request: second, op: queue.claim }

- name: a candidate that starts during an outage keeps campaigning
  why: the election would have no candidates after a deployment during an outage
  client: { timeoutMs: 500 }
  hold: [lease.grant]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { untold: leader, forMs: 1500 }
    - { serve: lease.grant }
    - { told: leader, event: run }

- name: a candidate without permission fails
  why: no retry can succeed
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { answer: first, error: PERMISSION_DENIED }
    - { result: leader, error: PERMISSION_DENIED }

- name: a deposed leader campaigns again even if its function fails
  why: interrupted work can fail with any error
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { answer: first, token: 7 }
    - { told: leader, event: run }
    - { event: lost, grant: 7, reason: broken }
    - { told: leader, event: interrupted }
    - { call: throws, do: finish, of: leader, error: the query was cancelled }
    - { request: second, op: election.campaign, anew: first }

- name: a leader whose write times out campaigns again
  why: in an outage, a call's timeout can pass before the leadership is lost
  client: { ttlMs: 60000, timeoutMs: 1000 }
  hold: [election.campaign, kv.put]
  steps:
    - { call: leader, do: lead, election: e, value: v, writes: true }
    - { request: first, op: election.campaign }
    - { answer: first }
    - { request: write, op: kv.put }
    - { request: second, op: election.campaign, anew: first }
