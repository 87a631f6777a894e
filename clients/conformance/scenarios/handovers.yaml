# A shutdown or a lost response must not cause two holders, an unknown holder or lost work.

- name: no handover to a client that is closing
  why: its lease is about to be revoked, and the new holder would get no time to stop
  client: { ttlMs: 300000 }
  steps:
    - { call: holder, do: guard, lock: a }
    - { told: holder, event: run }
    - { call: closing, do: close }
    - { told: holder, event: interrupted }
    - { call: late, do: acquire, lock: b }
    - { result: late, outcome: not-applied }
    - { call: returns, do: finish, of: holder }
    - { result: closing }

- name: no handover of an item while its handler outlasts a drain
  why: two workers would process the item, or two items of its group, at the same time
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, drainMs: 50 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { untold: queue.nack, forMs: 5500 }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }
    - { answer: back }
    - { request: revoke, op: lease.revoke }

- name: closing a client causes a handover of an unaware handler's item
  why: the program may also have set a flag that made the handler return early
  client: { ttlMs: 300000 }
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, ttlMs: 300000, unaware: true, concurrency: 2 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run }
    - { request: second, op: queue.claim }
    - { call: closing, do: close }
    - { cancelled: second }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack, params: { token: 7, outcome: return } }

- name: closing a client causes a handover of an unaware function's run
  why: the program may also have set a flag that made the function return early
  client: { ttlMs: 300000 }
  hold: [job.claim, slot.finish, lease.revoke]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *", unaware: true }
    - { request: first, op: job.claim }
    - { answer: first }
    - { told: worker, event: run }
    - { request: second, op: job.claim }
    - { call: closing, do: close }
    - { cancelled: second }
    - { answer: second, error: CANCELLED }
    - { call: returns, do: finish, of: worker }
    - { request: revoke, op: lease.revoke }
    - { untold: slot.finish }

- name: a campaign with an unknown outcome causes a handover to a new lease
  why: the old lease may hold a leadership under which no function runs
  hold: [election.campaign, lease.revoke]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { cut: true }
    - { request: second, op: election.campaign, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: third, op: election.campaign, anew: first, differs: lease }

- name: the handover of a lock with an unknown outcome waits for the known locks
  why: only a revocation frees the unknown lock, but it also frees all others
  hold: [lease.revoke]
  steps:
    - { call: known, do: acquire, lock: a }
    - { result: known }
    - { hold: lock.acquire }
    - { call: unknown, do: acquire, lock: b }
    - { request: first, op: lock.acquire }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { result: unknown, outcome: unknown }
    - { untold: lease.revoke, forMs: 1500 }
    - { call: release, do: release, of: known }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }

- name: no handover of a stopping handler's item on a replaced lease
  why: the lease is still in use, although all of its handlers were told to stop
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 3, drainMs: 50 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }, { token: 8 }] }
    - { request: second, op: queue.claim }
    - { cut: true }
    - { request: resent, op: queue.claim, again: second }
    - { answer: resent, error: REQUEST_EXPIRED }
    - { request: third, op: queue.claim, anew: first, differs: lease }
    - { call: stop, do: drain, of: worker }
    - { told: worker, event: interrupted }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack }
    - { answer: back }
    - { untold: lease.revoke }
    - { call: last, do: finish, of: worker }
    - { request: other, op: queue.nack, params: { outcome: return } }

- name: no handover within the margin of maxRunMs on a replaced lease
  why: the handler is still stopping, although the lease holds only lost items
  hold: [queue.claim, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 2 }
    - { request: first, op: queue.claim }
    - answer: first
      adding: { items: [{ id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 }] }
      deadline: { reason: overdue, inMs: 15000, afterRequestMs: 15000 }
    - { request: second, op: queue.claim }
    - { cut: true }
    - { request: resent, op: queue.claim, again: second }
    - { told: worker, event: interrupted }
    - { answer: resent, error: REQUEST_EXPIRED }
    - { untold: lease.revoke }
    - { call: returns, do: finish, of: worker }
    - { request: back, op: queue.nack }
    - { answer: back }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
