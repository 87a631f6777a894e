# How a client handles the deadlines at which the cluster ends a hold although its lease is renewed.
# The scripted nodes never report these losses, so only the client's own clock can detect them.

- name: a lock is reported as lost a margin before its maxHoldMs has passed
  why: the cluster then grants the lock to another client, whether or not it can reach the holder
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, deadline: { reason: overdue, inMs: 5000, afterRequestMs: 5000 } }
    - { result: lock }
    - { pause: 4100, since: first }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: false } }
    - { told: lock, event: lost, reason: expired }

- name: the deadline of a grant that arrives late counts from the request
  why: the client cannot know how long the response has travelled
  client: { marginMs: 100 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { pause: 500 }
    - { answer: first, deadline: { reason: overdue, inMs: 60000, afterRequestMs: 400 } }
    - { result: lock, error: NOT_HELD }

- name: the deadline of a grant counts from a stamp if that gives the holder more time
  why: a request may have been sent long before it reached a node
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, deadline: { reason: overdue, inMs: 90000, afterRequestMs: 0, afterStampMs: 90000 } }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a lock whose maxHoldMs is shorter than the margin can be used
  why: the margin takes at most a fifth of a time limit
  client: { ttlMs: 200000, marginMs: 100000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, deadline: { reason: overdue, inMs: 90000, afterRequestMs: 90000 } }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: later keep-alives do not postpone a break that a keep-alive has reported
  why: the break takes effect although the lease is renewed
  client: { ttlMs: 6000, marginMs: 1200 }
  hold: [lock.acquire, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { result: lock }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal, deadlines: [{ key: a/00000000000000000007, reason: broken, inMs: 3600 }] }
    - { serve: lease.keepalive }
    - { pause: 2500, since: renewal }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: false } }
    - { told: lock, event: lost, reason: broken }

- name: a break that is reported before its grant arrives still applies
  why: the leader answers keep-alives, and the grant may come from a node that lags behind
  hold: [lock.acquire, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal, deadlines: [{ key: a/00000000000000000007, reason: broken, inMs: 1500 }] }
    - { serve: lease.keepalive }
    - { answer: first, token: 7 }
    - { told: lock, event: lost, reason: broken, orFails: true }

- name: a lock is reported as lost before the grace period of a revoked permission is over
  why: the cluster then breaks the lock
  hold: [lock.acquire, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { result: lock }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal, deadlines: [{ key: a/00000000000000000007, reason: denied, inMs: 1000 }] }
    - { serve: lease.keepalive }
    - { told: lock, event: lost, reason: broken }

- name: a lock stays held if its permission is given back in time
  why: the deadline of a revoked permission applies only while keep-alives report it
  client: { ttlMs: 6000, marginMs: 200 }
  hold: [lock.acquire, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { result: lock }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal, deadlines: [{ key: a/00000000000000000007, reason: denied, inMs: 5000 }] }
    - { serve: lease.keepalive }
    - { pause: 5000, since: renewal }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a handler is told to stop before maxRunMs has passed, and its attempt counts
  why: an item that always takes too long must end up dead instead of being retried forever
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, deadline: { reason: overdue, inMs: 4000, afterRequestMs: 4000 } }
    - { told: worker, event: run }
    - { told: worker, event: interrupted }
    - { call: finish, do: finish, of: worker }
    - { request: nack, op: queue.nack, not: { outcome: [return, dead] } }

- name: a handler that throws after it was told to stop for maxRunMs still reports its attempt
  why: the item would otherwise die without an error that names the cause
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, deadline: { reason: overdue, inMs: 4000, afterRequestMs: 4000 } }
    - { told: worker, event: run }
    - { told: worker, event: interrupted }
    - { call: finish, do: finish, of: worker, error: aborted }
    - { request: nack, op: queue.nack, not: { outcome: [return, dead] } }

- name: extending a claim replaces its deadline
  why: the cluster restarts the time limit with the queue's current maxRunMs, which may be shorter
  hold: [queue.claim, queue.extend]
  steps:
    - { call: item, do: claim, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, deadline: { reason: overdue, inMs: 5000, afterRequestMs: 5000 } }
    - { result: item }
    - { call: longer, do: extend, of: item }
    - { request: first, op: queue.extend }
    - { answer: first, deadline: { reason: overdue, inMs: 90000, afterRequestMs: 90000 } }
    - { result: longer }
    - { pause: 4100, since: claim }
    - { call: shorter, do: extend, of: item }
    - { request: second, op: queue.extend }
    - { answer: second, deadline: { reason: overdue, inMs: 0, afterRequestMs: 0 } }
    - { result: shorter, error: NOT_CLAIMED }

- name: a client whose request waits sends a stamp long before a third of a long TTL has passed
  why: an old stamp would cost a grant with a short time limit all of its time
  hold: [queue.claim, lease.keepalive]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 600000 }
    - { request: claim, op: queue.claim }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal }
    - { untold: lease.keepalive, forMs: 1200 }
