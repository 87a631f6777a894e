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
