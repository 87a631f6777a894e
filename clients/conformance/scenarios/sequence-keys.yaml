# How a client requests a number for a key.

- name: a sequence key is sent with its retention
  why: a key that is forgotten early receives a second number
  hold: [sequence.next]
  steps:
    - { call: invoice, do: number, sequence: s, key: a7, keepMs: 7776000000 }
    - { request: next, op: sequence.next, params: { name: s, key: a7, keepMs: 7776000000 } }
    - { answer: next, ok: { first: 41, last: 41 } }
    - { result: invoice, ok: { value: 41 } }

- name: a sequence key that is empty or not supported is never omitted
  why: without the key, every retry would receive a new number
  hold: [sequence.next]
  steps:
    - { call: empty, do: number, sequence: s, key: "" }
    - { result: empty, error: INVALID_PARAMETER }
    - { call: old, do: number, sequence: s, key: a7 }
    - { request: rejected, op: sequence.next, params: { key: a7 } }
    - { answer: rejected, error: UNKNOWN_FIELD }
    - { result: old, error: UNKNOWN_FIELD }
    - { untold: sequence.next }
