# How a client tracks and releases locks.

- name: a lock is reported as lost before its lease can expire
  why: other clients can acquire it after the expiry, which counts from when the last answered keep-alive was sent
  client: { ttlMs: 6000, marginMs: 3000 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { told: lock, event: lost, reason: unproven, withinTtl: 5500, notWithin: 500 }

- name: a late keep-alive response extends the lease only from the time of sending
  why: the cluster counts from the arrival of the keep-alive, not from its response
  client: { ttlMs: 6000, marginMs: 200 }
  hold: [lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { request: first, op: lease.keepalive }
    - { pause: 2500, since: first }
    - { answer: first }
    - { pause: 6000, since: first }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: false } }
    - { told: lock, event: lost, reason: unproven }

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

- name: a lease that ended while the client was disconnected is detected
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

- name: releases are retried for longer than the TTL while their lease is renewed
  why: a lease can outlive a long outage, and would then keep locks that no caller knows about
  client: { ttlMs: 6000 }
  hold: [lock.acquire, lock.release]
  steps:
    - { call: kept, do: acquire, lock: a }
    - { request: a, op: lock.acquire }
    - { answer: a }
    - { result: kept }
    - { call: lock, do: acquire, lock: b }
    - { request: b, op: lock.acquire }
    - { answer: b }
    - { result: lock }
    - { call: release, do: release, of: lock, timeoutMs: 500 }
    - { request: ofHeld, op: lock.release }
    - { result: release, outcome: unknown }
    - { call: unwanted, do: acquire, lock: c }
    - { request: c, op: lock.acquire }
    - { call: cancel, do: cancel, of: unwanted }
    - { cancelled: c }
    - { answer: c }
    - { request: ofUnwanted, op: lock.release }
    - { pause: 6500, since: ofUnwanted }
    - { cut: true }
    - { request: ofHeldAgain, op: lock.release, again: ofHeld }
    - { request: ofUnwantedAgain, op: lock.release, again: ofUnwanted }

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

- name: a client logs once that it has arrived at a different cluster
  why: nothing else explains why its keys are missing, or why a lock has two holders
  client: { logs: logged-cluster }
  steps:
    - { call: first, do: call, op: kv.get, params: { key: a } }
    - { result: first }
    - { cut: true }
    - { call: same, do: call, op: kv.get, params: { key: a } }
    - { result: same }
    - { untold: log }
    - { cluster: logged-cluster }
    - { cut: true }
    - { call: other, do: call, op: kv.get, params: { key: a } }
    - { result: other }
    - { told: log, event: logged }
    - { cut: true }
    - { call: again, do: call, op: kv.get, params: { key: a } }
    - { result: again }
    - { untold: log, beyond: 1 }

- name: another cluster gets a guarded write only if it knows the holder's lease
  why: a new, empty cluster reuses keys, so another client's grant could satisfy the guard
  client: { ttlMs: 30000 }
  hold: [kv.put, lease.get]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cluster: c2 }
    - { cut: true }
    - { hello: 2 }
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { call: rejected, do: put, key: a, value: "1", of: lock }
    - { request: first, op: lease.get }
    - { answer: first, error: NO_SUCH_LEASE }
    - { result: rejected, error: NOT_HELD }
    - { untold: kv.put }

- name: an unsent release does not go to another cluster unchecked
  why: a new, empty cluster reuses keys, so the release could end another client's grant
  client: { ttlMs: 30000 }
  hold: [lock.release, lease.get]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { reject: 503 }
    - { cut: true }
    - { rejected: 1 }
    - { call: release, do: release, of: lock }
    - { pause: 300 }
    - { cluster: c2 }
    - { reject: 0 }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { untold: lock.release }

- name: waiting requests continue in a restored cluster
  why: every candidate and every waiter would otherwise fail at a restore
  hold: [lock.acquire, election.campaign]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: leader, do: lead, election: e, value: v }
    - { request: campaign, op: election.campaign }
    - { cluster: c2 }
    - { cut: true }
    - { request: second, op: lock.acquire }
    - { answer: second, error: LEASE_ENDED, details: { reason: expired } }
    - { request: third, op: lock.acquire, anew: second, differs: lease }
    - { request: again, op: election.campaign }
    - { serve: election.campaign }
    - { answer: third }
    - { result: lock }

- name: a lock is lost if a keep-alive reports that its lease has ended
  why: the keep-alive succeeds as a request, but it has not renewed that lease
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { end: lock, reason: revoked }
    - { told: lock, event: lost, reason: revoked }

- name: a keep-alive response without remainingMs does not renew the lease
  why: the cluster is in the process of expiring that lease
  client: { ttlMs: 4000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { end: lock }
    - { told: lock, event: lost, reason: unproven }

- name: a lock that is acquired after the lease has ended uses a new lease
  why: a client must outlast the loss of its lease
  hold: [lock.acquire]
  steps:
    - { call: one, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first }
    - { result: one }
    - { event: leaseEnded, grant: one, reason: expired }
    - { told: one, event: lost, reason: expired }
    - { call: two, do: acquire, lock: a }
    - { request: second, op: lock.acquire, anew: first, differs: lease }

- name: a grant is not returned while its lease may have expired
  why: the lock may have passed to another client while the response was on its way
  client: { ttlMs: 3000 }
  hold: [lock.acquire, lease.keepalive]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { pause: 3000 }
    - { answer: first }
    - { untold: lock, forMs: 1500 }
    - { serve: lease.keepalive }
    - { serve: lock.acquire }
    - { result: lock }

- name: a wait has the caller's time limit, even after a reconnect
  why: the cluster removes the request from the queue after that time, counted from the first attempt
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 60000 }
    - { request: first, op: lock.acquire, atLeast: { waitMs: 30000 }, atMost: { waitMs: 60000 } }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first, same: waitMs }
    - { answer: second, error: WAIT_TIMEOUT }
    - { result: lock, error: WAIT_TIMEOUT }

- name: a request that must not wait fails if the lock is held
  why: the caller has other work to do
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 0 }
    - { request: first, op: lock.acquire, atLeast: { waitMs: 0 }, atMost: { waitMs: 0 } }
    - { answer: first, error: LOCK_HELD }
    - { result: lock, error: LOCK_HELD }
    - { untold: lock.acquire }

- name: a loss is noticed if it arrives in the same frame as the grant
  why: the caller may not have seen the grant yet when the event is read
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - together:
        - { answer: first, token: 7 }
        - { event: lost, grant: 7, reason: broken }
    - { told: lock, event: lost, reason: broken, orFails: true }

- name: the loss of one lock does not affect the other locks on its lease
  why: the lease is still valid
  steps:
    - { call: one, do: acquire, lock: a }
    - { result: one }
    - { call: two, do: acquire, lock: b }
    - { result: two }
    - { event: lost, grant: one, reason: deleted }
    - { told: one, event: lost, reason: broken }
    - { untold: two, event: lost }
    - { call: release, do: release, of: two }
    - { result: release, ok: { value: true } }

- name: a release reports that the lock was no longer held
  why: the event about the loss may not have arrived yet
  hold: [lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { request: first, op: lock.release }
    - { answer: first, ok: { released: false, ended: { reason: broken } } }
    - { result: release, ok: { value: false } }

- name: a guarded write names its grant by key
  why: readers share a token, and tokens can exceed 32 bits
  hold: [lock.acquire, kv.put]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 9007199254740991 }
    - { result: lock, ok: { token: 9007199254740991 } }
    - { call: write, do: put, key: k, value: "1", of: lock }
    - { request: put, op: kv.put, params: { heldBy: { key: a/00009007199254740991 } } }
    - { answer: put, error: NOT_HELD, details: { reason: broken } }
    - { result: write, error: NOT_HELD }

- name: a lock is released after its function has failed
  why: the lease is still renewed, so the lock would stay held
  hold: [lock.release]
  steps:
    - { call: work, do: guard, lock: a }
    - { told: work, event: run }
    - { untold: lock.release }
    - { call: throws, do: finish, of: work, error: the disk is full }
    - { request: release, op: lock.release }
    - { answer: release }
    - { result: work, error: WORK_FAILED }

- name: a call fails if its lock was lost, even if its function succeeds
  why: part of the work was not protected
  steps:
    - { call: work, do: guard, lock: a }
    - { told: work, event: run }
    - { event: lost, grant: work, reason: broken }
    - { told: work, event: interrupted }
    - { call: returns, do: finish, of: work }
    - { result: work, error: NOT_HELD }
