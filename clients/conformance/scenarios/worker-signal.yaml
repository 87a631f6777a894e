# A function can watch the signal that stops its worker, and the client cannot see that it does.

- name: an item is given back if its handler returns at the worker's signal without a drain time
  why: the handler has stopped early, even if it is faster than the worker's own reaction
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 0, unaware: true, quits: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { untold: queue.ack }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }

- name: a run is abandoned if its function returns at the worker's signal without a drain time
  why: the function has stopped early, even if it is faster than the worker's own reaction
  hold: [job.claim, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", drainMs: 0, unaware: true, quits: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { untold: slot.finish }
    - { request: release, op: lock.release }

- name: an item is given back after the drain time, as its handler may watch the worker's signal
  why: the handler may have stopped early without looking at its item
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 1, unaware: true, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { request: second, op: queue.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: second }
    - { untold: queue.nack }
    - { call: later, do: put, key: a, value: "1" }
    - { result: later }
    - { call: returns, do: finish, of: worker }
    - { untold: queue.ack }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }

- name: a run is abandoned after the drain time, as its function may watch the worker's signal
  why: the function may have stopped early without looking at its run
  hold: [job.claim, slot.finish, lock.release]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", drainMs: 1, unaware: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: second }
    - { untold: lock.release }
    - { call: later, do: put, key: a, value: "1" }
    - { result: later }
    - { call: returns, do: finish, of: worker }
    - { untold: slot.finish }
    - { request: release, op: lock.release }
