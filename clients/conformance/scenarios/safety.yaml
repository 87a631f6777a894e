# Rules whose violation goes unnoticed until two holders overlap or work happens twice.

- name: a new lease counts from when it was requested
  why: the cluster starts the TTL when it grants the lease, not when its response arrives
  client: { ttlMs: 6000, marginMs: 200 }
  hold: [lease.grant, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: grant, op: lease.grant }
    - { pause: 1200, since: grant }
    - { answer: grant }
    - { result: lock }
    - { pause: 5800, since: grant }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: false } }

- name: a queue worker does not rely on its lease during the last fifth of the TTL
  why: a handler needs that margin to stop before its item can pass to another worker
  hold: [queue.claim, lease.keepalive]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000 }
    - { request: first, op: queue.claim }
    - { pause: 3200, since: first }
    - { answer: first, items: [{ token: 7 }] }
    - { untold: worker, event: run, forMs: 700 }

- name: a job worker does not rely on its lease during the client's margin
  why: a run needs that margin to stop before it can pass to another worker
  client: { ttlMs: 4000, marginMs: 2000 }
  hold: [job.claim, lease.keepalive]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { pause: 2000, since: first }
    - { answer: first }
    - { untold: worker, event: run, forMs: 700 }

- name: a write that may have taken effect keeps its id while the token is rotated
  why: the cluster would apply the write a second time under a new id
  client: { token: t1 }
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { refuse: t1 }
    - { cut: true }
    - { hello: 2, token: t1 }
    - { token: t2 }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }

- name: a guarded delete names its grant
  why: a former holder could otherwise delete the state of its successor
  hold: [lock.acquire, kv.delete]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { result: lock }
    - { call: delete, do: delete, key: k, of: lock }
    - { request: guarded, op: kv.delete, params: { key: k, heldBy: { key: a/00000000000000000007 } } }
    - { answer: guarded, error: NOT_HELD, details: { reason: broken } }
    - { result: delete, error: NOT_HELD }

- name: a worker declares the time zone of its interval, and that abandoned runs are not repeated
  why: the cluster would otherwise run the job at the wrong time, or run parts of it twice
  hold: [job.define]
  steps:
    - { call: worker, do: work, job: j, everyMs: 86400000, tz: Europe/Berlin, onAbandon: close }
    - { request: define, op: job.define, params: { everyMs: 86400000, tz: Europe/Berlin, onAbandon: close } }

- name: a claim names the tick that contains its time, and that an abandoned run is not repeated
  why: hosts that named different runs would each run the job
  hold: [slot.claim]
  steps:
    # The time is 2026-03-29T21:59:00.123Z, and the day began at 2026-03-28T23:00:00Z in Berlin.
    - { call: run, do: once, job: j, atMs: 1774821540123, everyMs: 86400000, tz: Europe/Berlin, onAbandon: close }
    - { request: claim, op: slot.claim, params: { job: j, slot: 1774738800000, onAbandon: close } }
    - { answer: claim, error: SLOT_TAKEN }
    - { result: run, ok: { value: null } }

- name: a client does not switch to a connection whose hello lacks one of its leases
  why: the node would not report the loss of that lease's locks and items on the new connection
  client: { ttlMs: 60000, timeoutMs: 60000 }
  hold: [kv.put, lease.keepalive, lock.check]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    # The next probe makes the client open a second connection, whose hello lists one lease.
    - { isolate: true }
    - { call: write, do: put, key: a, value: "1" }
    - { request: renewal, op: lease.keepalive }
    - { call: worker, do: consume, queue: q, ttlMs: 60000 }
    - { told: worker, event: run }
    - { answer: renewal }
    - { serve: lease.keepalive }
    - { request: check, op: lock.check }
    - { hello: current, leases: 2 }
