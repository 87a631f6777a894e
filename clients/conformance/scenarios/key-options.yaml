# How a client passes on the options of reads and writes.

- name: a key option keeps the lease of a put
  why: a lock key that loses its expiry outlives a crashed holder
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1", keepLease: true }
    - { request: put, op: kv.put, params: { key: a, keepLease: true }, absent: [lease, ttlMs] }
    - { answer: put }
    - { result: write }

- name: a key option selects the revision of a get
  why: the current value would pass for the earlier value
  hold: [kv.get]
  steps:
    - { call: read, do: get, key: a, revision: 7 }
    - { request: get, op: kv.get, params: { key: a, revision: 7 } }
    - { answer: get, ok: { key: a, value: old, createRevision: 5, modRevision: 5, version: 1 } }
    - { result: read, ok: { value: old } }

- name: a key option that is a condition without a value is rejected
  why: two clients that both found no key would both write it
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1", emptyCondition: true }
    - { result: write, error: INVALID_PARAMETER }
    - { untold: kv.put }

- name: a key option decides whether deleting a prefix ends its locks
  why: a second client could acquire a lock whose holder is still working
  hold: [kv.delete]
  steps:
    - { call: keys, do: clear, prefix: jobs/ }
    - { request: first, op: kv.delete, params: { prefix: jobs/ }, absent: [locks] }
    - { answer: first, ok: { deleted: 2, revision: 7, lockKeysKept: 1 } }
    - { result: keys }
    - { call: all, do: clear, prefix: jobs/, locks: true }
    - { request: second, op: kv.delete, params: { prefix: jobs/, locks: true } }
    - { answer: second, ok: { deleted: 1, revision: 8 } }
    - { result: all }
