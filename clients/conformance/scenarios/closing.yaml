# What a client reports if the cluster does not confirm its last releases. The warning names
# the TTL, which tells the scenarios apart if the clients of a driver share one log.

- name: closing logs an unanswered revocation of a lease that holds a lock
  why: other clients wait for the whole TTL, and nothing else would explain the delay
  client: { logs: (TTL 601 s), ttlMs: 601000 }
  hold: [lease.revoke]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: closing, do: close }
    - { told: log, event: logged }
    - { result: closing }

- name: closing logs a rejected revocation of a lease that holds an item
  why: a rejection releases nothing
  client: { logs: (TTL 602 s), ttlMs: 602000 }
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: item, do: claim, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, items: [{ token: 7 }] }
    - { result: item }
    - { call: closing, do: close }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke, error: PERMISSION_DENIED }
    - { told: log, event: logged }

- name: closing logs an unanswered revocation of a lease that waits for a lock
  why: the cluster can still grant the lock to the closed client
  client: { logs: (TTL 603 s), ttlMs: 603000 }
  hold: [lock.acquire, lease.revoke]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: acquire, op: lock.acquire }
    - { call: closing, do: close }
    - { told: log, event: logged }

- name: closing logs an unanswered revocation after an unanswered acknowledgement
  why: the item stays claimed, although the program has finished it
  client: { logs: (TTL 604 s), ttlMs: 604000 }
  hold: [queue.claim, queue.ack, lease.revoke]
  steps:
    - { call: item, do: claim, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, items: [{ token: 7 }] }
    - { result: item }
    - { call: done, do: ack, of: item }
    - { request: ack, op: queue.ack }
    - { call: closing, do: close }
    - { told: log, event: logged }

- name: closing logs nothing about a lease that holds nothing
  why: no other client waits for that lease
  client: { logs: (TTL 605 s), ttlMs: 605000 }
  hold: [lease.revoke]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { result: release }
    - { call: closing, do: close }
    - { result: closing }
    - { untold: log }

- name: closing logs an unanswered revocation for a partition worker that owns nothing yet
  why: the cluster assigns partitions to the worker until its lease expires
  client: { logs: (TTL 606 s), ttlMs: 606000 }
  hold: [partition.join, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: join, op: partition.join }
    - { call: closing, do: close }
    - { told: log, event: logged }
