# The rule for barriers under "Registries and recipes".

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
