# A rejection of a resent request says nothing about a grant that its first attempt received.

- name: the lease is revoked if a resent acquisition fails authentication
  why: the lease may hold a lock that no caller knows about
  hold: [lock.acquire, lease.revoke]
  steps:
    - { call: unknown, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { result: unknown, outcome: unknown }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }

- name: the lease is revoked if a resent acquisition was cancelled and fails authentication
  why: the lease may hold a lock that no caller knows about
  hold: [lock.acquire, lease.revoke]
  steps:
    - { call: unknown, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first }
    - { call: stop, do: cancel, of: unknown }
    - { cancelled: second }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }

- name: the lease is revoked if a resent acquisition was cancelled and has expired
  why: the lease may hold a lock that no caller knows about
  hold: [lock.acquire, lease.revoke]
  steps:
    - { call: unknown, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first }
    - { call: stop, do: cancel, of: unknown }
    - { cancelled: second }
    - { answer: second, error: REQUEST_EXPIRED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }

- name: the lease is revoked if a resent acquisition of an item fails authentication
  why: the lease may hold an item that no caller knows about
  hold: [queue.claim, lease.revoke]
  steps:
    - { call: unknown, do: claim, queue: q }
    - { request: first, op: queue.claim }
    - { cut: true }
    - { request: second, op: queue.claim, again: first }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { result: unknown, outcome: unknown }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
