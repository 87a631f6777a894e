# What a worker records for an item or a run after it has told the function to stop.

- name: an item whose handler returns after the drain time is given back
  why: a handler that obeys the order to stop returns early, and its item must not be deleted
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 50 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { untold: queue.ack }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { answer: back }
    - { result: worker }

- name: an item whose handler returns after a missed deadline is not acknowledged
  why: the lease may have survived, and the cluster would then delete the unfinished item
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { hold: lease.keepalive }
    - { told: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { untold: queue.ack }
    - { serve: lease.keepalive }
    - { request: second, op: queue.claim }
    - { untold: queue.ack }

- name: an attempt counts if its handler returns after a missed deadline
  why: a handler that stalls its own process would otherwise be repeated forever
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { hold: lease.keepalive }
    - { told: worker, event: interrupted }
    - { serve: lease.keepalive }
    - { call: returns, do: finish, of: worker }
    - { request: nack, op: queue.nack, params: { token: 7 }, not: { outcome: [return, dead] } }

- name: an interrupted handler can acknowledge its item itself
  why: only the handler knows that it has finished, and the item must not be processed again
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 50 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { call: acknowledges, do: finish, of: worker, settles: true }
    - { request: ack, op: queue.ack, params: { token: 7 } }
    - { answer: ack }
    - { result: worker }
    - { untold: queue.nack }

- name: an interrupted function can mark its run as done itself
  why: only the function knows that it has finished, and no other worker may take the run over
  hold: [job.claim, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", drainMs: 50 }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { call: finishes, do: finish, of: worker, settles: true }
    - { request: done, op: slot.finish, params: { outcome: done } }
    - { answer: done }
    - { untold: lock.release }
    - { untold: slot.finish }
