# How a client resumes watches.

- name: a watch resumes after the last delivered revision
  why: no change may be missed or delivered twice
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, ok: { revision: 10 } }
    - { event: watch, stream: first, revision: 11, changes: [{ kind: put, key: a1, value: "" }] }
    - { told: watch, event: change, key: a1 }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 12 } }
    - { answer: second, ok: { revision: 20 } }
    - { event: watch, stream: second, revision: 12, changes: [{ kind: put, key: a2, value: "" }] }
    - { told: watch, event: change, key: a2 }

- name: a watch without events resumes from its start revision
  why: it must report the changes made while the client was disconnected
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, ok: { revision: 10 } }
    - { pause: 200 }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 11 } }
    - { answer: second, ok: { revision: 20 } }

- name: a watch fails if its revision has left the history
  why: the caller must read the keys again
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, error: HISTORY_GONE }
    - { result: watch, error: HISTORY_GONE }

- name: a watch that an overloaded node rejects is retried after growing pauses
  why: thousands of watches that retry at once would keep the node overloaded
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a, from: 11 }
    - { request: first, op: watch.start }
    - { answer: first, error: OVERLOADED }
    - { request: second, op: watch.start }
    - { answer: second, error: OVERLOADED }
    - { untold: watch.start }
    - { request: third, op: watch.start }
    - { answer: third, ok: { revision: 10 } }
    - { event: watch, stream: third, revision: 11, changes: [{ kind: put, key: a1, value: "" }] }
    - { told: watch, event: change, key: a1 }

- name: a watch continues with a new token
  why: tokens are rotated while programs run
  client: { token: t1 }
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, ok: { revision: 10 } }
    - { pause: 100 }
    - { token: t2 }
    - { refuse: t1 }
    - { event: end, stream: first, error: { code: NOT_AUTHENTICATED, message: ended } }
    - { request: second, op: watch.start, params: { from: 11 } }
    - { answer: second, ok: { revision: 20 } }
    - { event: watch, stream: second, revision: 21, changes: [{ kind: put, key: a2, value: "" }] }
    - { told: watch, event: change, key: a2 }
    - { hello: 2, token: t2 }

- name: a watch resumes after the last progress notification
  why: the revision of its last change may have left the history
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - together:
        - { answer: first, ok: { revision: 10 } }
        - { event: watch, stream: first, revision: 11, changes: [{ kind: put, key: a1, value: "" }] }
        - { event: watch, stream: first, revision: 50, changes: [] }
    - { told: watch, event: change, key: a1 }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 51 } }

- name: a watch fails if a recreated cluster is below a revision that the watch has received
  why: the cluster keeps its id, and the watch would miss every change up to the old revision
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first, ok: { revision: 10 } }
    - { event: watch, stream: first, revision: 50, changes: [{ kind: put, key: a1, value: "" }] }
    - { told: watch, event: change, key: a1 }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 51 } }
    - { answer: second, ok: { revision: 49 } }
    - { result: watch, error: HISTORY_GONE }
    - { cancelled: second }

- name: a watch from a future revision keeps waiting, unless its cluster is recreated
  why: only the revisions that the cluster has reported show that history was lost
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a, from: 1000 }
    - { request: first, op: watch.start, params: { from: 1000 } }
    - together:
        - { answer: first, ok: { revision: 10 } }
        - { event: end, stream: first, error: { code: SLOW_READER, message: ended } }
    - { request: unanswered, op: watch.start }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 1000 } }
    - together:
        - { answer: second, ok: { revision: 10 } }
        - { event: end, stream: second, error: { code: SLOW_READER, message: ended } }
    - { request: interrupted, op: watch.start }
    - { cut: true }
    - { request: third, op: watch.start, params: { from: 1000 } }
    - { answer: third, ok: { revision: 9 } }
    - { result: watch, error: HISTORY_GONE }

- name: a watch does not mistake a lagging member for a recreated cluster
  why: a member that has applied the first revision of a watch confirms it without catching up
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a, from: 5 }
    - { request: first, op: watch.start }
    - { answer: first, ok: { revision: 50 } }
    - { event: watch, stream: first, revision: 11, changes: [{ kind: put, key: a1, value: "" }] }
    - { told: watch, event: change, key: a1 }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 12 } }
    - { answer: second, ok: { revision: 12 } }
    - { event: watch, stream: second, revision: 12, changes: [{ kind: put, key: a2, value: "" }] }
    - { told: watch, event: change, key: a2 }
