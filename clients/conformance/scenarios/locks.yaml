# How a client tracks and releases locks.

- name: a lock is reported as lost before its lease can expire
  why: other clients can acquire it after the expiry, which counts from when the last answered keep-alive was sent
  client: { ttlMs: 6000, marginMs: 3000 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { told: lock, event: lost, reason: unproven, withinTtl: 6000, notWithin: 500 }

- name: a late keep-alive response extends the lease only from the time of sending
  why: the cluster counts from the arrival of the keep-alive, not from its response
  client: { ttlMs: 6000, marginMs: 3000 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { request: first, op: lease.keepalive }
    - { pause: 400 }
    - { answer: first }
    - { told: lock, event: lost, reason: unproven, withinTtl: 6000 }

- name: a lock that is renewed stays held
  why: work may take longer than a lease's TTL
  client: { ttlMs: 5000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { pause: 6000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: the holder learns that its lock was broken
  why: another client may already hold the lock
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { event: lost, grant: lock, reason: broken }
    - { told: lock, event: lost, reason: broken }

- name: a lease that ended while disconnected is detected from the welcome
  why: events are not resent on a new connection
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { end: lock, reason: revoked }
    - { cut: true }
    - { hello: 2, leases: 1 }
    - { told: lock, event: lost, reason: revoked }

- name: each lock is checked after a reconnect
  why: the lock may have been broken although its lease is still alive
  hold: [lock.check]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cut: true }
    - { request: check, op: lock.check }
    - { answer: check, error: NOT_HELD, details: { reason: broken } }
    - { told: lock, event: lost, reason: broken }

- name: a wait survives a reconnect
  why: the request stays in the lock's queue
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { hello: 2, leases: 1 }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second }
    - { result: lock }

- name: a lock that is granted after its caller gave up is released
  why: nobody would release it otherwise
  hold: [lock.acquire, lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { cancelled: first }
    - { result: lock, error: CANCELLED }
    - { answer: first }
    - { request: release, op: lock.release }
    - { answer: release }

- name: a release is retried until it is answered
  why: other clients are waiting for the lock
  client: { timeoutMs: 10000 }
  hold: [lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: release, do: release, of: lock, timeoutMs: 500 }
    - { request: first, op: lock.release }
    - { result: release, outcome: unknown }
    - { cut: true }
    - { request: second, op: lock.release, again: first }
    - { answer: second }

- name: closing the client revokes its lease
  why: the next holder would otherwise wait for the lease to expire
  hold: [lease.revoke]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: closing, do: close }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: closing }

- name: a lock survives a brief loss of quorum
  why: an election is shorter than a lease's TTL
  client: { ttlMs: 6000 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { request: first, op: lease.keepalive }
    - { answer: first, error: NO_QUORUM }
    - { serve: lease.keepalive }
    - { pause: 6000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a lock survives a node that stops responding
  why: there is time to renew the lease through another node
  nodes: 2
  client: { ttlMs: 6000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { silence: true }
    - { pause: 7000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a late response to a keep-alive still renews the lease
  why: the old connection stays open until a new one has answered, since all nodes may be equally slow
  client: { ttlMs: 6000, marginMs: 200 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { request: first, op: lease.keepalive }
    - { hello: 2, leases: 1 }
    - { answer: first }
    - { told: lock, event: lost, reason: unproven, notWithin: 4700 }

- name: a wait whose lease has expired continues on a new lease
  why: its caller has not given up
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, error: LEASE_ENDED, details: { reason: expired } }
    - { request: second, op: lock.acquire, anew: first, differs: lease }
    - { answer: second }
    - { result: lock }

- name: a write is not resent to a different cluster
  why: the other cluster cannot detect that the write is a retry
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { cluster: c2 }
    - { cut: true }
    - { result: write, outcome: unknown }
    - { untold: kv.put }
