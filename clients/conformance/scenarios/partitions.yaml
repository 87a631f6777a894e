# The rules under "Partition workers".

- name: a partition worker joins, observes and locks on one lease
  why: the cluster identifies a worker by its lease, and an actor could cause a deadlock error
  client: { ttlMs: 300000 }
  hold: [partition.join, partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8, settleMs: 0 }
    - { request: join, op: partition.join, params: { name: s, count: 8, settleMs: 0 } }
    - { answer: join }
    - { request: shares, op: partition.observe, params: { name: s }, anew: join, same: lease }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire, params: { name: s/3, waitMs: -1 }, absent: [actor], anew: join, same: lease }
    - { untold: worker, event: run }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7, index: 3 }

- name: a partition worker retries a temporary error of its join, but not a different count
  why: only the caller can fix the count
  client: { ttlMs: 300000 }
  hold: [partition.join]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: first, op: partition.join, absent: [settleMs] }
    - { answer: first, error: STATE_FULL }
    - { request: second, op: partition.join }
    - { answer: second, error: COUNT_MISMATCH }
    - { result: worker, error: COUNT_MISMATCH }

- name: a partition worker retries a temporary error of a lock request, but not a denial
  why: an assigned partition would otherwise stay without an owner
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, error: STATE_FULL }
    - { request: second, op: lock.acquire, anew: first, same: lease }
    - { answer: second, error: PERMISSION_DENIED }
    - { result: worker, error: PERMISSION_DENIED }

- name: the function of a partition is restarted under the same grant
  why: the partition is still assigned to this worker
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { call: fails, do: finish, of: worker, error: boom }
    - { told: worker, event: run, token: 7, call: 2 }
    - { call: returns, do: finish, of: worker }
    - { told: worker, event: run, token: 7, call: 3 }
    - { untold: lock.release }

- name: a moved partition is released when its function has returned, even if it moves back
  why: two functions would otherwise work on the partition
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [] }
    - { told: worker, event: interrupted, handOver: true }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { untold: lock.release }
    - { untold: lock.acquire }
    - { call: returns, do: finish, of: worker }
    - { request: release, op: lock.release }
    - { request: second, op: lock.acquire, after: release }

- name: the wait for a moved partition is cancelled, and a late grant is released
  why: the new owner is waiting for the same lock
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [] }
    - { cancelled: first }
    - { answer: first }
    - { request: release, op: lock.release }
    - { untold: worker, event: run }

- name: a stuck function fails the stop, and keeps its partition until it returns
  why: a hanging function must not block a shutdown, and must not work beside the next owner
  client: { ttlMs: 300000, marginMs: 1000 }
  hold: [partition.observe, lock.acquire, lock.release, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8, graceMs: 100 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { call: stop, do: drain, of: worker }
    - { result: worker, error: STUCK }
    - { untold: lock.release }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: worker }
    - { request: release, op: [lock.release, lease.revoke] }

- name: a moved partition stays locked after the grace period
  why: the next owner would otherwise work beside a slow function
  client: { ttlMs: 300000, marginMs: 1000 }
  hold: [partition.observe, lock.acquire, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8, graceMs: 100, reports: true }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: share, stream: shares, revision: 2, joined: true, partitions: [] }
    - { told: worker, event: stuck }
    - { untold: lock.release }
    - { call: returns, do: finish, of: worker }
    - { request: release, op: lock.release }

- name: a broken partition is requested again when its function has returned
  why: the function would otherwise run twice in one process
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: lost, grant: 7, reason: broken }
    - { told: worker, event: interrupted, handOver: false }
    - { untold: lock.acquire }
    - { call: returns, do: finish, of: worker }
    - { request: second, op: lock.acquire, anew: first, same: lease }
    - { answer: second, token: 9 }
    - { told: worker, event: run, token: 9 }

- name: a partition worker fails if a function stays stuck
  why: the partition would otherwise stay assigned to a worker that cannot run it
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8, ttlMs: 5000 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: lost, grant: 7, reason: broken }
    - { result: worker, error: STUCK }

- name: a stopping partition worker leaves first, and revokes its lease last
  why: the next owners can queue meanwhile, and an unanswered leave must not delay the stop
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, partition.leave, lock.release, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3, 4] }
    - { request: second, op: lock.acquire }
    - { answer: second, token: 8 }
    - { told: worker, event: run, token: 8 }
    - { call: stop, do: drain, of: worker }
    - { request: leave, op: partition.leave, params: { name: s }, anew: first, same: lease }
    - { told: worker, event: interrupted, token: 7, handOver: true }
    - { told: worker, event: interrupted, token: 8, handOver: true }
    - { call: returns, do: finish, of: worker }
    - { request: release, op: lock.release, contains: { key: s/3/ } }
    - { answer: release }
    - { untold: lock.release }
    - { untold: lease.revoke }
    - { serve: lock.release }
    - { call: last, do: finish, of: worker }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: worker }

- name: closing a client hands its partitions over
  why: the function must be able to save its progress
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { call: closing, do: close }
    - { told: worker, event: interrupted, handOver: true }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: worker }
    - { request: revoke, op: lease.revoke }
    - { answer: revoke }
    - { result: closing }

- name: a partition worker whose lease has ended joins again when its functions have returned
  why: the worker could otherwise be assigned a partition whose function is still running
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: leaseEnded, grant: 7, reason: expired }
    - { told: worker, event: interrupted, handOver: false }
    - { untold: partition.observe, forMs: 1500 }
    - { call: returns, do: finish, of: worker }
    - { request: again, op: partition.observe, anew: shares, differs: lease }

- name: a partition worker leaves with a lease that has missed its deadline
  why: the lease may survive, and would keep a share on which no function runs
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, partition.leave]
  steps:
    - { call: worker, do: own, set: s, count: 8, ttlMs: 5000 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { hold: lease.keepalive }
    - { told: worker, event: interrupted, handOver: false }
    - { serve: lease.keepalive }
    - { request: leave, op: partition.leave, anew: first, same: lease }

- name: a partition worker that is no longer a member stops its functions and joins again
  why: its partitions are assigned to other workers
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: share, stream: shares, revision: 2, joined: false, partitions: [] }
    - { told: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { request: again, op: partition.observe, anew: shares, differs: lease }

- name: a partition worker replaces its lease after a lock request with an unknown outcome
  why: the lease may hold a partition that the worker does not know about
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: resumed, op: partition.observe }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: again, op: partition.observe, anew: shares, differs: lease }

- name: a partition worker replaces its lease after a cancelled request with an unknown outcome
  why: the lease may hold the moved partition, and its other partitions would keep it alive forever
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lease.revoke]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: kept, op: lock.acquire }
    - { answer: kept, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3, 4] }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: resumed, op: partition.observe }
    - { request: second, op: lock.acquire, again: first }
    - { answer: resumed }
    - { event: share, stream: resumed, revision: 1, joined: true, partitions: [3] }
    - { cancelled: second }
    - { answer: second, error: REQUEST_EXPIRED }
    - { told: worker, event: interrupted, token: 7, handOver: true }
    - { call: returns, do: finish, of: worker }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: again, op: partition.observe, anew: shares, differs: lease }

- name: a reconnect interrupts no partition, and the share is observed again
  why: the share may have changed while the client was disconnected
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - { answer: first, token: 7 }
    - { told: worker, event: run, token: 7 }
    - { cut: true }
    - { request: resumed, op: partition.observe, absent: [from], anew: shares, same: lease }
    - { answer: resumed }
    - { event: share, stream: resumed, revision: 1, joined: true, partitions: [3, 5] }
    - { request: second, op: lock.acquire, params: { name: s/5 } }
    - { untold: worker, event: interrupted }

- name: a partition whose grant follows its move in the same frame is released
  why: the new owner is waiting, and no later event would tell this worker to stop
  client: { ttlMs: 300000 }
  hold: [partition.observe, lock.acquire, lock.release]
  steps:
    - { call: worker, do: own, set: s, count: 8 }
    - { request: shares, op: partition.observe }
    - { answer: shares }
    - { event: share, stream: shares, revision: 1, joined: true, partitions: [3] }
    - { request: first, op: lock.acquire }
    - together:
        - { event: share, stream: shares, revision: 2, joined: true, partitions: [] }
        - { answer: first }
    - { request: release, op: lock.release }
    - { untold: worker, event: run }
