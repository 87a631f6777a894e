# The rules for barriers and latches under "Registries and recipes".

- name: a second session cannot close a closed barrier
  why: the barrier would open with the second session while the first is still working
  storesKeys: true
  steps:
    - { call: first, do: barrier, key: gate, session: a }
    - { result: first }
    - { call: second, do: barrier, key: gate, session: b }
    - { result: second, error: CONDITION_FAILED, mentions: already closed by another session }
    - { call: again, do: barrier, key: gate, session: a }
    - { result: again }
    - { store: gate, value: null }
    - { call: later, do: barrier, key: gate, session: b }
    - { result: later }

- name: a session cannot close a barrier that another client has closed on a lease
  why: only the value identifies the closer
  storesKeys: true
  steps:
    - { store: gate, value: closed, lease: abc }
    - { call: close, do: barrier, key: gate, session: a }
    - { result: close, error: CONDITION_FAILED }

- name: a latch whose name ends in a slash counts down below its own prefix
  why: an append ignores trailing slashes, so the latch would never open
  hold: [kv.append]
  steps:
    - { call: plain, do: latch, key: start }
    - { request: first, op: kv.append, params: { prefix: start } }
    - { answer: first, ok: { key: start/00000000000000000007, revision: 7 } }
    - { result: plain }
    - { call: slash, do: latch, key: start/ }
    - { request: second, op: kv.append, params: { prefix: start//- } }
    - { answer: second, ok: { key: start//-/00000000000000000008, revision: 8 } }
    - { result: slash }
