# How a client passes on the options of a push.

- name: each item of a batch has its own group, or else the group of the call
  why: an item that loses its group is processed out of order
  hold: [queue.push]
  steps:
    - { call: batch, do: batch, queue: q, group: g, items: [{ value: 1 }, { value: 2, group: own }] }
    - { request: first, op: queue.push, params: { items: [{ value: "1", group: g }, { value: "2", group: own }] } }

- name: a guarded batch is sent as a transaction
  why: queue.push has no guard, so a former holder could still push
  hold: [kv.txn]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: batch, do: batch, queue: q, of: lock, items: [{ value: 1 }] }
    - { request: first, op: kv.txn, params: { success: [{ push: { name: q, items: [{ value: "1" }] } }] } }
    - { answer: first, error: NOT_HELD }
    - { result: batch, error: NOT_HELD }

- name: the labels of an item are merged with the labels of its batch
  why: an item that loses its tenant escapes that tenant's pause and limits
  hold: [queue.push]
  steps:
    - { call: batch, do: batch, queue: q, labels: { tenant: a, level: low }, items: [{ value: 1, labels: { level: high } }, { value: 2 }] }
    - { request: first, op: queue.push, params: { items: [{ value: "1", labels: { tenant: a, level: high } }, { value: "2", labels: { tenant: a, level: low } }] } }

- name: an integer of 16 digits or more survives a claim and a push
  why: a rounded ID refers to another account
  hold: [queue.claim, queue.push]
  steps:
    - { call: item, do: claim, queue: q }
    - { request: claim, op: queue.claim }
    - { answer: claim, items: [{ token: 7, value: '{"id":-9007199254740993}' }] }
    - { result: item }
    - { call: push, do: push, queue: q, of: item }
    - { request: first, op: queue.push, contains: { value: "-9007199254740993}" } }

- name: a number that overflows, or a whole number that would be rounded, fails its attempt
  why: the handler would acknowledge an item with another number, but a printed double loses nothing
  hold: [queue.claim, queue.nack]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 3 }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7, value: "[1e400]" }, { token: 8, value: '{"id":9007199254740993.0}' }, { token: 9, value: "1e23" }] }
    - { request: overflow, op: queue.nack, not: { token: [9], outcome: [return, dead] } }
    - { answer: overflow }
    - { request: rounded, op: queue.nack, not: { token: [9], outcome: [return, dead] } }
    - { answer: rounded }
    - { told: worker, event: run, token: 9, value: 1.0e+23 }
    - { untold: worker, event: run, beyond: 1 }
