# How a client handles the rotation of its token file.

- name: a call whose token is rejected is retried with the new token
  why: the old token has expired since the connection was opened
  client: { token: t1 }
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { result: one }
    - { token: t2 }
    - { refuse: t1 }
    - { call: two, do: put, key: a, value: "2" }
    - { result: two }
    - { hello: 2, token: t2 }

- name: a lock stays held while the token is rotated
  why: rotation must not interrupt the work
  client: { token: t1, ttlMs: 6000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { refuse: t1 }
    - { token: t2 }
    - { pause: 7000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a wait that a revocation interrupts is resent with its id and the new token
  why: the request is still in the queue, and keeps its place only under its id
  client: { token: t1 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { refuse: t1 }
    - { answer: first, error: OUTCOME_UNKNOWN }
    - { hello: 2, token: t1 }
    - { token: t2 }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second }
    - { result: lock }

- name: a wait that a revocation interrupts is undone if its caller gives up before the new token
  why: the session survives the rotation, and would hold the lock forever
  client: { token: t1 }
  hold: [lock.acquire, lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { refuse: t1 }
    - { answer: first, error: OUTCOME_UNKNOWN }
    - { hello: 2, token: t1 }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { token: t2 }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second }
    - { request: release, op: lock.release }

- name: a client checks its token before it reconnects
  why: the responses to its other writes may be on their way, and a reconnect would lose them
  client: { token: t1 }
  hold: [kv.put, auth.status]
  steps:
    - { call: ready, do: push, queue: q, value: 1 }
    - { result: ready }
    - { call: one, do: put, key: a, value: "1" }
    - { request: a, op: kv.put }
    - { call: two, do: put, key: b, value: "1" }
    - { request: b, op: kv.put }
    - { token: t2 }
    - { answer: a, error: NOT_AUTHENTICATED }
    - { request: check, op: auth.status }
    - { serve: kv.put }
    - { denied: b }
    - together:
        - { answer: b, error: NOT_AUTHENTICATED }
        - { answer: check, error: NOT_AUTHENTICATED }
    - { hello: 2, token: t2 }
    - { result: one }
    - { result: two }

- name: a write whose rejection is stored fails without disturbing the connection
  why: before log format 12, its retries are rejected even with a valid token
  client: { token: t1, timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { call: before, do: push, queue: q, value: 1 }
    - { result: before }
    - { call: stuck, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { denied: first }
    - { token: t2 }
    - { refuse: t1 }
    - { call: other, do: push, queue: q, value: 2 }
    - { result: other }
    # From here on, a client that leaves its connection gets no other.
    - { reject: 503 }
    - { result: stuck, error: OUTCOME_UNKNOWN, outcome: unknown, mentions: current token is valid }
    - { untold: kv.put }
    - { call: after, do: push, queue: q, value: 3 }
    - { result: after }

- name: a lock request whose rejection is stored fails, and other locks stay held
  why: the request has no timeout, and its lease may hold a lock that no caller knows about
  client: { token: t1 }
  hold: [lease.revoke]
  steps:
    - { call: kept, do: acquire, lock: a }
    - { result: kept }
    - { hold: lock.acquire }
    - { call: stuck, do: acquire, lock: b }
    - { request: first, op: lock.acquire }
    - { denied: first }
    - { token: t2 }
    - { refuse: t1 }
    - { cut: true }
    - { result: stuck, error: OUTCOME_UNKNOWN, mentions: current token is valid }
    - { untold: lease.revoke }
    - { call: release, do: release, of: kept }
    - { result: release, ok: { value: true } }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }

- name: a queue worker continues after a claim and an ack whose rejections are stored
  why: the token is valid, and the old lease may hold an item that no handler knows about
  client: { token: t1 }
  hold: [queue.claim, queue.ack, queue.nack, lease.revoke]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { denied: first }
    - { cut: true }
    - { request: revoke, op: lease.revoke, anew: first, same: lease }
    - { answer: revoke }
    - { request: second, op: queue.claim, anew: first, differs: lease }
    - { answer: second, items: [{ token: 7 }] }
    - { told: worker, event: run, token: 7 }
    - { call: done, do: finish, of: worker }
    - { request: ack, op: queue.ack }
    - { denied: ack }
    - { cut: true }
    - { request: freed, op: [queue.nack, lease.revoke] }

- name: a candidate continues after a campaign whose rejection is stored
  why: the token is valid, and the old lease may hold the leadership
  client: { token: t1 }
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: me }
    - { request: first, op: election.campaign }
    - { denied: first }
    - { cut: true }
    - { request: second, op: election.campaign, anew: first, differs: lease }
    - { answer: second }
    - { told: leader, event: run }

- name: a job worker continues after a claim whose rejection is stored
  why: the token is valid, and the old lease may hold a run
  client: { token: t1 }
  hold: [job.claim]
  steps:
    - { call: worker, do: work, job: j, everyMs: 60000 }
    - { request: first, op: job.claim }
    - { denied: first }
    - { cut: true }
    - { request: second, op: job.claim, anew: first, differs: lease }
    - { answer: second }
    - { told: worker, event: run }

- name: a partition worker continues after a join whose rejection is stored
  why: the token is valid
  client: { token: t1 }
  hold: [partition.join]
  steps:
    - { call: worker, do: own, set: s, count: 1 }
    - { request: first, op: partition.join }
    - { denied: first }
    - { cut: true }
    - { request: second, op: partition.join, anew: first, differs: lease }

- name: a release whose rejection is stored is resent with a new id
  why: the lock would otherwise stay held
  client: { token: t1 }
  hold: [lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { request: first, op: lock.release }
    - { denied: first }
    - { cut: true }
    - { request: second, op: lock.release, anew: first }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { request: third, op: lock.release, anew: second }
    - { answer: third }
    - { result: release }

- name: a resent write keeps its id and waits if the new token is rejected too
  why: such a rejection is not stored, and a third token may still arrive
  client: { token: t1, timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { call: before, do: push, queue: q, value: 1 }
    - { result: before }
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { token: t2 }
    - { refuse: t1 }
    - { refuse: t2 }
    - { cut: true }
    - { hello: 3, token: t2 }
    - { token: t3 }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }

- name: a request fails if it is rejected again although the token is valid
  why: a wait has no timeout, and no new token can help
  client: { token: t1 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { hold: auth.status }
    - { answer: first, error: NOT_AUTHENTICATED }
    - { request: check, op: auth.status }
    - { answer: check }
    - { request: second, op: lock.acquire, anew: first }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { result: lock, error: NOT_AUTHENTICATED, outcome: not-applied }

- name: a client reconnects if the check of its token fails for another reason
  why: only a successful check shows that the token is valid
  client: { token: t1 }
  hold: [lock.acquire, auth.status]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { token: t2 }
    - { answer: first, error: NOT_AUTHENTICATED }
    - { request: check, op: auth.status }
    - { answer: check, error: UNKNOWN_OPERATION }
    - { hello: 2, token: t2 }

- name: a client reconnects if the check of its token gets no response
  why: its leases depend on the new token
  client: { token: t1 }
  hold: [lock.acquire, auth.status]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { token: t2 }
    - { answer: first, error: NOT_AUTHENTICATED }
    - { request: second, op: lock.acquire, anew: first }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { hello: 2, token: t2 }

- name: writes keep their order while the new token is late
  why: a key would otherwise keep a stale value although no call fails
  client: { token: t1, timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { supports: [itemLabels, retryAfterLogin] }
    - { call: ready, do: push, queue: q, value: 1 }
    - { result: ready }
    - { call: one, do: put, key: a, value: "1" }
    - { request: a, op: kv.put }
    - { call: two, do: put, key: a, value: "2" }
    - { request: b, op: kv.put }
    - { refuse: t1 }
    # The second write gets no response, so only the first one could safely take a new id.
    - { answer: a, error: NOT_AUTHENTICATED }
    - { hello: 2, token: t1 }
    - { call: three, do: put, key: a, value: "3" }
    - { hello: 3, token: t1 }
    - { token: t2 }
    - { request: a2, op: kv.put, again: a }
    - { request: b2, op: kv.put, again: b, after: a2 }
    - { request: c, op: kv.put, params: { value: "3" }, after: b2 }

- name: a rejected write keeps its id only while the node reports that no rejection is stored
  why: a connection can outlast an upgrade, and a restored cluster can have an older log format
  client: { token: t1, timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { call: ready, do: push, queue: q, value: 1 }
    - { result: ready }
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { token: t2 }
    - { refuse: t1 }
    - { event: features, features: [itemLabels, retryAfterLogin] }
    - { answer: first, error: NOT_AUTHENTICATED }
    - { request: second, op: kv.put, again: first }
    - { token: t3 }
    - { refuse: t2 }
    - { denied: second }
    - { answer: second, error: NOT_AUTHENTICATED }
    - { request: third, op: kv.put, anew: first }
    - { answer: third }
    - { result: write }

- name: a release whose rejection was stored before an upgrade is resent with a new id
  why: the cluster keeps the responses that it has already stored
  client: { token: t1 }
  hold: [lock.release]
  steps: &storedBeforeUpgrade
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { request: first, op: lock.release }
    - { denied: first }
    - { supports: [itemLabels, retryAfterLogin] }
    - { cut: true }
    - { request: second, op: lock.release, anew: first }
    - { answer: second }
    - { result: release }

- name: a client without a token file also resends such a release with a new id
  why: that client never checks its token
  hold: [lock.release]
  steps: *storedBeforeUpgrade
