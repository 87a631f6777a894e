# What is known about a lock, and how it is given back.

- name: a lock is known to be lost before its lease can end
  why: others get it then; the deadline counts from when the last answered keep-alive was sent
  client: { ttlMs: 6000, marginMs: 3000 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { told: lock, event: lost, reason: unproven, withinTtl: 6000, notWithin: 500 }

- name: a keep-alive that is answered late proves nothing but its sending
  why: the cluster counts from when it arrived, not from when it has responded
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
  why: work may last longer than a lease
  client: { ttlMs: 5000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { pause: 6000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: the holder learns that its lock was broken
  why: somebody else has it already
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { event: lost, grant: lock, reason: broken }
    - { told: lock, event: lost, reason: broken }

- name: a loss during a disconnection is noticed in the welcome
  why: events are not repeated on a new connection
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { end: lock, reason: revoked }
    - { cut: true }
    - { hello: 2, leases: 1 }
    - { told: lock, event: lost, reason: revoked }

- name: after a disconnection each lock is checked
  why: it may have been broken while its lease lives on
  hold: [lock.check]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cut: true }
    - { request: check, op: lock.check }
    - { answer: check, error: NOT_HELD, details: { reason: broken } }
    - { told: lock, event: lost, reason: broken }

- name: a wait survives a disconnection
  why: the request stays in the queue of the lock
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { hello: 2, leases: 1 }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second }
    - { result: lock }

- name: a lock that is granted after its caller has gone is released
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

- name: a release is repeated until it is answered
  why: others wait for it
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

- name: closing gives everything back
  why: the next program would wait for the lease
  hold: [lease.revoke]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: closing, do: close }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: closing }

- name: a majority that is away for a moment loses no lock
  why: an election is shorter than a lease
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

- name: a node that is silent costs no lock
  why: there is time for another one within a lease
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

- name: a wait whose lease has ended begins again on a new one
  why: its caller has not given up
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, error: LEASE_ENDED, details: { reason: expired } }
    - { request: second, op: lock.acquire, anew: first, differs: lease }
    - { answer: second }
    - { result: lock }

- name: another cluster behind the endpoints knows none of the requests
  why: a repeated write would be the first one there
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { cluster: c2 }
    - { cut: true }
    - { result: write, outcome: unknown }
    - { untold: kv.put }
