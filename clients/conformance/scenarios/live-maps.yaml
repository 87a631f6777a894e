# How a client keeps a local copy of the keys with a prefix.

- name: a live map lists at one revision, watches from the next, and applies each revision at once
  why: a change between the list and the watch must not be missed, nor half a transaction be seen
  hold: [kv.range, watch.start]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: page1, op: kv.range, params: { prefix: c/ } }
    - answer: page1
      ok: { revision: 10, more: true, records: [{ key: c/a, value: "1", modRevision: 3 }] }
    - { request: page2, op: kv.range, params: { after: c/a, revision: 10 } }
    - { answer: page2, ok: { revision: 10, records: [{ key: c/b, value: "1", modRevision: 4 }] } }
    - { told: map, event: map, contents: { a: "1", b: "1" } }
    - { request: watch, op: watch.start, params: { prefix: c/, from: 11 } }
    - { answer: watch, ok: { revision: 12 } }
    - event: watch
      stream: watch
      revision: 12
      changes: [{ kind: delete, key: c/a }, { kind: put, key: c/b, value: "2", modRevision: 12 }]
    - { told: map, event: map, contents: { b: "2" } }
    - { untold: map, event: map, beyond: 2 }
    - { call: stop, do: cancel, of: map }
    - { cancelled: watch }

- name: a live map resumes after a reconnect without listing again
  why: a fleet that lists all keys after each leader change would overload the cluster
  hold: [kv.range, watch.start]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [] } }
    - { request: first, op: watch.start }
    - together:
        - { answer: first, ok: { revision: 10 } }
        - { event: watch, stream: first, revision: 11, changes: [{ kind: put, key: c/a, value: "1" }] }
        - { event: watch, stream: first, revision: 50, changes: [] }
    - { told: map, event: map, contents: { a: "1" } }
    - { cut: true }
    - { request: second, op: watch.start, params: { from: 51 } }
    - { answer: second, ok: { revision: 60 } }
    - { event: watch, stream: second, revision: 55, changes: [{ kind: put, key: c/b, value: "2" }] }
    - { told: map, event: map, contents: { a: "1", b: "2" } }
    - { untold: kv.range }

- name: a live map lists again after a compaction, until the list succeeds
  why: the missed changes include deletions, and another compaction can interrupt the list
  hold: [kv.range, watch.start]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [{ key: c/old, value: "1", modRevision: 3 }] } }
    - { told: map, event: map, contents: { old: "1" } }
    - { request: first, op: watch.start }
    - { answer: first, error: HISTORY_GONE }
    - { request: page1, op: kv.range, absent: [revision] }
    - answer: page1
      ok: { revision: 80, more: true, records: [{ key: c/a, value: "1", modRevision: 70 }] }
    - { request: page2, op: kv.range }
    - { answer: page2, error: HISTORY_GONE }
    - { request: again, op: kv.range, absent: [revision, after] }
    - { answer: again, ok: { revision: 90, records: [{ key: c/new, value: "2", modRevision: 85 }] } }
    - { told: map, event: map, contents: { new: "2" } }
    - { request: second, op: watch.start, params: { from: 91 } }
    - { untold: map, event: map, beyond: 2 }

- name: a live map lists again in another cluster
  why: that cluster can have a different value at the same revision
  hold: [kv.range]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { hold: watch.start }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [{ key: c/a, value: old, modRevision: 3 }] } }
    - { told: map, event: map, contents: { a: old } }
    - { request: unanswered, op: watch.start }
    - { serve: watch.start }
    - { cluster: c2 }
    - { cut: true }
    - { request: again, op: kv.range }
    - { answer: again, ok: { revision: 4, records: [{ key: c/a, value: new, modRevision: 3 }] } }
    - { told: map, event: map, contents: { a: new } }

- name: a live map lists again if a recreated cluster is below the revision of its list
  why: the cluster keeps its id, and may be recreated before it has confirmed the first watch
  hold: [kv.range, watch.start]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [{ key: c/a, value: old, modRevision: 3 }] } }
    - { request: first, op: watch.start, params: { from: 11 } }
    - { answer: first, ok: { revision: 4 } }
    - { request: again, op: kv.range }
    - { answer: again, ok: { revision: 4, records: [{ key: c/a, value: new, modRevision: 3 }] } }
    - { told: map, event: map, contents: { a: new } }
    - { request: second, op: watch.start, params: { from: 5 } }
    - { answer: second, ok: { revision: 4 } }
    - { event: watch, stream: second, revision: 5, changes: [{ kind: delete, key: c/a }] }
    - { told: map, event: map, contents: {} }

- name: a live map reports that its permission was revoked
  why: the program would otherwise use outdated settings without knowing it
  hold: [kv.range, watch.start]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [] } }
    - { request: watch, op: watch.start }
    - together:
        - { answer: watch, ok: { revision: 10 } }
        - { event: end, stream: watch, error: { code: PERMISSION_DENIED, message: revoked } }
    - { result: map, error: PERMISSION_DENIED }

- name: a live map stops when its client is closed
  why: a caller that waits for a change must not wait forever
  hold: [kv.range]
  steps:
    - { call: map, do: live, prefix: c/ }
    - { request: list, op: kv.range }
    - { answer: list, ok: { revision: 10, records: [] } }
    - { told: map, event: map, contents: {} }
    - { call: close, do: close }
    - { result: map, error: UNAVAILABLE }
