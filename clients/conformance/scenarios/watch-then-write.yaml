# A watch or an observer reports every write that the client makes after starting it, or it fails.

- name: writes wait in order until an earlier watch has its revision
  why: a node can apply a later write before it chooses the revision at which the watch starts
  client: { ttlMs: 3000 }
  hold: [watch.start, kv.put, lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: watch, do: watch, prefix: a }
    - { request: start, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { call: release, do: release, of: lock }
    - { untold: lock.release }
    - { hold: lease.keepalive }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal }
    - { serve: lease.keepalive }
    - { answer: start, ok: { revision: 10 } }
    - { request: put, op: kv.put }
    - { request: released, op: lock.release, after: put }
    - { answer: put }
    - { answer: released }
    - { result: write }
    - { result: release }

- name: a write does not wait for a later watch
  why: a program that starts watches continuously would starve its writes
  hold: [watch.start, kv.put]
  steps:
    - { call: first, do: watch, prefix: a }
    - { request: earlier, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { call: second, do: watch, prefix: b }
    - { request: later, op: watch.start }
    - { answer: earlier, ok: { revision: 10 } }
    - { request: put, op: kv.put }

- name: a write keeps waiting for an earlier watch after a reconnect
  why: the new node could apply the write before it starts the watch
  hold: [watch.start, kv.put]
  steps:
    - { call: early, do: put, key: b1, value: v }
    - { request: sent, op: kv.put }
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { cut: true }
    - { request: resent, op: kv.put, again: sent }
    - { request: second, op: watch.start }
    - { untold: kv.put }
    - { answer: second, ok: { revision: 10 } }
    - { request: put, op: kv.put, params: { key: a1 } }

- name: after an outage, a write that waited for a watch follows an earlier write
  why: a watch can start as soon as a new leader is elected, before the earlier write is applied
  hold: [watch.start, kv.put]
  steps:
    - { call: early, do: put, key: b1, value: v }
    - { request: sent, op: kv.put }
    - { call: watch, do: watch, prefix: a }
    - { request: start, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { answer: sent, error: NO_QUORUM }
    - { request: resent, op: kv.put, again: sent }
    - { answer: start, ok: { revision: 10 } }
    - { untold: kv.put }
    - { answer: resent }
    - { request: put, op: kv.put, params: { key: a1 } }

- name: after an outage, the oldest write is sent once an earlier watch has its revision
  why: the write would otherwise wait for its own response
  hold: [watch.start, kv.put]
  steps:
    - { call: early, do: put, key: b1, value: v, timeoutMs: 1000 }
    - { request: sent, op: kv.put }
    - { call: watch, do: watch, prefix: a }
    - { request: start, op: watch.start }
    - { answer: sent, error: NO_QUORUM }
    - { request: resent, op: kv.put, again: sent }
    - { call: write, do: put, key: a1, value: v }
    - { result: early, outcome: unknown }
    - { untold: kv.put }
    - { answer: start, ok: { revision: 10 } }
    - { request: put, op: kv.put, params: { key: a1 } }

- name: a write that times out behind a watch was not applied
  why: the caller can safely retry a write that was never sent
  hold: [watch.start, kv.put]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: start, op: watch.start }
    - { call: write, do: put, key: a1, value: v, timeoutMs: 300 }
    - { result: write, outcome: not-applied }
    - { answer: start, ok: { revision: 10 } }
    - { untold: kv.put }

- name: a write continues when an earlier watch fails or is cancelled
  why: such a watch never learns its revision
  hold: [watch.start, kv.put]
  steps:
    - { call: denied, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { call: cancelled, do: watch, prefix: b }
    - { request: second, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { answer: first, error: PERMISSION_DENIED }
    - { untold: kv.put }
    - { call: cancel, do: cancel, of: cancelled }
    - { request: put, op: kv.put }

- name: a watch that an overloaded node rejects starts after the revision of a read
  why: the writes must neither wait until the node has room nor be missed
  hold: [watch.start, kv.put, kv.range]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { serve: kv.range }
    - { answer: first, error: OVERLOADED }
    - { request: put, op: kv.put }
    - { request: second, op: watch.start, atLeast: { from: 2 } }

- name: a late read of the revision is ignored while the retry of a watch is unanswered
  why: the retry has no starting revision, so the node could start it after the write
  hold: [watch.start, kv.put, kv.range]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { answer: first, error: OVERLOADED }
    - { request: read, op: kv.range }
    - { request: second, op: watch.start, absent: [from] }
    - { answer: read, ok: { records: [], revision: 10 } }
    - { untold: kv.put }
    - { answer: second, ok: { revision: 12 } }
    - { request: put, op: kv.put }

- name: a watch fails if a write waits for it and the node also rejects the read of the revision
  why: a node that is short of memory may need the client's releases before it accepts a read
  hold: [watch.start, kv.put, kv.range]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { call: write, do: put, key: a1, value: v, timeoutMs: 60000 }
    - { answer: first, error: OVERLOADED }
    - { request: firstRead, op: kv.range }
    - { answer: firstRead, error: OVERLOADED }
    - { request: second, op: watch.start, absent: [from] }
    - { answer: second, error: OVERLOADED }
    - { request: secondRead, op: kv.range }
    - { answer: secondRead, error: OVERLOADED }
    - { request: third, op: watch.start, absent: [from] }
    - { answer: third, error: OVERLOADED }
    - { request: thirdRead, op: kv.range }
    - { answer: thirdRead, error: OVERLOADED }
    - { result: watch, error: OVERLOADED }
    - { request: put, op: kv.put }

- name: a watch whose revision the node has refused to read fails at the next write
  why: a release must not wait for the watch's next retry, which can be ten seconds away
  hold: [watch.start, kv.put, kv.range]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, error: OVERLOADED }
    - { request: firstRead, op: kv.range }
    - { answer: firstRead, error: OVERLOADED }
    - { request: second, op: watch.start }
    - { answer: second, error: OVERLOADED }
    - { request: secondRead, op: kv.range }
    - { answer: secondRead, error: OVERLOADED }
    - { request: third, op: watch.start }
    - { answer: third, error: OVERLOADED }
    - { request: thirdRead, op: kv.range }
    - { answer: thirdRead, error: OVERLOADED }
    - { request: fourth, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { result: watch, error: OVERLOADED }
    - { request: put, op: kv.put }

- name: a watch whose revision the node has refused to read gets a new chance after a reconnect
  why: the next node may have room for it
  hold: [watch.start, kv.put, kv.range]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, error: OVERLOADED }
    - { request: firstRead, op: kv.range }
    - { answer: firstRead, error: OVERLOADED }
    - { request: second, op: watch.start }
    - { answer: second, error: OVERLOADED }
    - { request: secondRead, op: kv.range }
    - { answer: secondRead, error: OVERLOADED }
    - { request: third, op: watch.start }
    - { answer: third, error: OVERLOADED }
    - { request: thirdRead, op: kv.range }
    - { answer: thirdRead, error: OVERLOADED }
    - { request: fourth, op: watch.start }
    - { cut: true }
    - { request: fifth, op: watch.start }
    - { call: write, do: put, key: a1, value: v }
    - { untold: kv.put }
    - { answer: fifth, ok: { revision: 10 } }
    - { request: put, op: kv.put }

- name: a write waits for the first leader of an earlier observer
  why: until then, a reconnect would start the observer again, and skip the terms in between
  hold: [election.observe, kv.put]
  steps:
    - { call: observer, do: observe, election: e }
    - { request: start, op: election.observe }
    - { call: write, do: put, key: a1, value: v }
    - { answer: start, ok: { revision: 10 } }
    - { untold: kv.put }
    - { event: observe, stream: start, revision: 10 }
    - { request: put, op: kv.put }

- name: an observer that an overloaded node rejects begins with the leader of a read
  why: the writes must not wait until the node has room, and no term may be skipped
  hold: [election.observe, election.leader, kv.put]
  steps:
    - { call: observer, do: observe, election: e }
    - { request: first, op: election.observe }
    - { call: write, do: put, key: a1, value: v }
    - { answer: first, error: OVERLOADED }
    - { request: read, op: election.leader }
    - answer: read
      ok:
        revision: 10
        leader: { name: e, key: e/a, token: 5, lease: a, value: old, sinceMs: 0 }
    - { told: observer, event: leader, value: old }
    - { request: put, op: kv.put }
    - { request: second, op: election.observe, params: { from: 11 } }
