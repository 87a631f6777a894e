# How a worker of a queue behaves.

- name: a queue worker acknowledges an item after its handler has returned
  why: an item that is acknowledged earlier is lost if the process crashes
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim, params: { name: q, waitMs: -1 }, atMost: { limit: 1 } }
    - { answer: first, items: [{ token: 7, id: 3, attempt: 2, value: '{"to": "Zo\u00eb"}' }] }
    - { told: worker, event: run, token: 7, attempt: 2, value: { to: Zoë } }
    - { untold: queue.ack }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack, params: { name: q, token: 7 } }
    - { answer: ack }
    - { request: second, op: queue.claim, anew: first, same: lease }

- name: a queue worker claims no more items than it has idle handlers
  why: other workers could process the items that it holds back
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 3 }
    - { request: first, op: queue.claim, params: { limit: 3 } }
    - { answer: first, items: [{ token: 7 }, { token: 8 }] }
    - { told: worker, event: run, token: 7 }
    - { told: worker, event: run, token: 8 }
    - { request: second, op: queue.claim, atMost: { limit: 1 } }
    - { answer: second, items: [{ token: 9 }] }
    - { told: worker, event: run, token: 9 }
    - { untold: queue.claim }
    - { call: returns, do: finish, of: worker }
    - { request: third, op: queue.claim, atMost: { limit: 1 } }

- name: a queue worker reports a failure, even if the message is too long
  why: a node rejects more than 1,024 bytes, and the item would then stay claimed
  hold: [queue.claim, queue.ack, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: throws, do: finish, of: worker, error: €, repeat: 1000 }
    - { request: nack, op: queue.nack, params: { token: 7 }, not: { outcome: [return, dead] } }
    - { answer: nack }
    - { request: second, op: queue.claim }
    - { untold: queue.ack }

- name: the details of an error keep their marker and both ends of the message, even if it is too long
  why: a node finds the stack frames by the marker, and leaves them out of findings
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, errorDetails: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: throws, do: finish, of: worker, error: €, repeat: 1000 }
    - { request: nack, op: queue.nack, params: { token: 7 }, contains: { error: "€ ... €" } }
    - { answer: nack }
    - { request: second, op: queue.claim }
    - { answer: second, items: [{ token: 8 }] }
    - { told: worker, event: run, token: 8 }
    - { call: again, do: finish, of: worker, error: €, repeat: 1000 }
    - { request: next, op: queue.nack, params: { token: 8 }, contains: { error: "€\n--- stack ---\n" } }

- name: a queue worker fails the attempt at an item that it cannot decode, and continues
  why: during a deployment, a newer worker may be able to decode the item
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7, value: "{" }, { token: 8 }] }
    - { request: nack, op: queue.nack, params: { token: 7 }, not: { outcome: [return, dead] } }
    - { answer: nack }
    - { told: worker, event: run, token: 8 }
    - { untold: worker, token: 7 }
    - { request: second, op: queue.claim }

- name: a handler is told to stop when its item is lost
  why: another worker may already have the item, although the lease is still valid
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }, { token: 8 }] }
    - { told: worker, event: run, token: 7 }
    - { told: worker, event: run, token: 8 }
    - { event: itemLost, grant: 8, reason: overdue }
    - { told: worker, event: interrupted, token: 8 }
    - { untold: worker, event: interrupted, token: 7 }

- name: a handler is told to stop when its lease has ended
  why: the node sends no event for each item of that lease
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { event: leaseEnded, grant: 7, reason: revoked }
    - { told: worker, event: interrupted }
    - { call: throws, do: finish, of: worker, error: interrupted }
    - { request: second, op: queue.claim, anew: first, differs: lease }

- name: a handler is told to stop when its lease cannot be renewed
  why: the cluster gives the item to another worker when the lease expires
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 4000 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { hold: lease.keepalive }
    - { told: worker, event: interrupted }

- name: a handler does not start while its lease may have expired
  why: the item may have passed to another worker while the response was on its way
  hold: [queue.claim, lease.keepalive]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 3000 }
    - { request: first, op: queue.claim }
    - { pause: 3000 }
    - { answer: first, items: [{ token: 7 }] }
    - { untold: worker, event: run, forMs: 1500 }

- name: each claimed item is checked after a reconnect
  why: an itemLost event is not sent again
  hold: [queue.claim, kv.txn]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { cut: true }
    - { request: check, op: kv.txn, params: { heldBy: { queue: q, token: 7 } } }
    - { answer: check, error: NOT_CLAIMED }
    - { told: worker, event: interrupted }

- name: an item is not lost if its acknowledgement overtakes the check after a reconnect
  why: the work that follows a successful acknowledgement would be told to stop
  client: { logs: overtaken }
  hold: [queue.claim, kv.txn, queue.ack]
  steps:
    - { call: item, do: claim, queue: overtaken }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { result: item }
    - { cut: true }
    - { request: check, op: kv.txn }
    - { call: done, do: ack, of: item }
    - { request: ack, op: queue.ack }
    - { answer: check, error: NOT_CLAIMED }
    - { answer: ack }
    - { result: done }
    - { untold: log, event: logged }

- name: a worker that gives way logs that bad items can be the cause
  why: the operator would otherwise search for a fault on a healthy host
  client: { logs: a run of bad items }
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 1, value: "{" }], adding: { isFailing: true } }
    - { told: log, event: logged }

- name: a queue worker keeps acknowledging during an outage, and survives a rejection
  why: another worker would repeat an item that is not acknowledged
  client: { timeoutMs: 2000 }
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack }
    - { pause: 2200 }
    - { cut: true }
    - { request: resent, op: queue.ack, again: ack }
    - { answer: resent, error: NOT_CLAIMED }
    - { request: second, op: queue.claim }
    - { answer: second, items: [{ token: 8 }] }
    - { told: worker, event: run, token: 8 }

- name: a queue worker whose lease has ended claims with a new lease
  why: a worker must outlast outages that are longer than its TTL
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, error: LEASE_ENDED, details: { reason: expired } }
    - { request: second, op: queue.claim, anew: first, differs: lease }

- name: a queue worker revokes the lease of a claim whose outcome is unknown
  why: the lease may hold items that no handler processes
  hold: [queue.claim, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { cut: true }
    - { request: second, op: queue.claim, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: third, op: queue.claim, anew: first, differs: lease }

- name: a queue worker without permission fails
  why: a worker that retried forever would look like a worker of an empty queue
  hold: [queue.claim]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, error: PERMISSION_DENIED }
    - { result: worker, error: PERMISSION_DENIED }

- name: a queue worker that is told to stop lets its handlers finish
  why: a deployment must not cost items an attempt
  hold: [queue.claim, queue.ack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { request: second, op: queue.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: second }
    - { answer: second, error: CANCELLED }
    - { untold: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack, params: { token: 7 } }
    - { untold: lease.revoke }
    - { answer: ack }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { result: worker }
    - { untold: queue.claim }

- name: an item that arrives after the worker was told to stop is given back
  why: revoking the lease would cost the item an attempt
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { call: stop, do: drain, of: worker }
    - { cancelled: first }
    - { answer: first, items: [{ token: 7 }] }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { answer: back }
    - { result: worker }
    - { untold: worker, event: run }

- name: an item that outlasts the drain time is given back once its handler has stopped
  why: being interrupted is not a failure of the item
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 50 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { untold: queue.nack }
    - { call: throws, do: finish, of: worker, error: interrupted }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { answer: back }
    - { result: worker }
