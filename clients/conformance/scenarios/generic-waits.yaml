# A request that waits through the generic call does not hold back other calls.

- name: a generic call that waits does not keep out a large write
  why: a write of the maximum size is sent only when no other bytes count as in flight
  client: { timeoutMs: 120000 }
  hold: [queue.claim]
  steps:
    - { call: claim, do: call, op: queue.claim, params: { name: q, lease: "1", waitMs: -1 } }
    - { request: claim, op: queue.claim }
    - { call: write, do: put, key: a, length: 1572860 }
    - { result: write }

- name: a generic call that waits does not prolong an outage
  why: its response cannot show that the cluster has recovered
  client: { timeoutMs: 120000 }
  hold: [queue.claim]
  steps:
    - { call: claim, do: call, op: queue.claim, params: { name: q, lease: "1", waitMs: -1 } }
    - { request: first, op: queue.claim }
    - { answer: first, error: NO_QUORUM }
    - { request: second, op: queue.claim, again: first }
    - { call: push, do: push, queue: q, value: 1 }
    - { result: push }
