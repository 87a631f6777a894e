# How a client retries the requests that address a queue item by its dedupe key.

- name: a replacing push and a cancellation are retried with the same id
  why: a second execution would delete an item that another producer has pushed meanwhile
  hold: [queue.push, queue.cancel]
  steps:
    - call: replace
      do: call
      op: queue.push
      params: { name: q, value: "1", dedupeKey: "007", dedupeMode: replace }
    - { request: push, op: queue.push }
    - { call: remove, do: call, op: queue.cancel, params: { name: q, dedupeKey: "007" } }
    - { request: first, op: queue.cancel }
    - { cut: true }
    - { request: resent, op: queue.push, again: push, params: { dedupeMode: replace } }
    - { answer: resent, ok: { id: 3 } }
    - { request: second, op: queue.cancel, again: first, params: { dedupeKey: "007" } }
    - { answer: second, ok: { outcome: cancelled, id: 3 } }
    - { result: replace }
    - { result: remove }

- name: a push is not sent again without the dedupe mode that a node has rejected
  why: without the mode, the node would drop the replacement as a duplicate
  hold: [queue.push]
  steps:
    - call: replace
      do: call
      op: queue.push
      params: { name: q, value: "1", dedupeKey: k, dedupeMode: replace }
    - { request: push, op: queue.push }
    - { answer: push, error: UNKNOWN_FIELD }
    - { result: replace, error: UNKNOWN_FIELD }
    - { untold: queue.push }

- name: a push of a key's latest value is retried with the same id and its longest delay
  why: a second execution would overwrite a newer value
  hold: [queue.push]
  steps:
    - call: latest
      do: call
      op: queue.push
      params: { name: q, value: "1", dedupeKey: k, dedupeMode: latest, maxDelayMs: 60000 }
    - { request: push, op: queue.push }
    - { cut: true }
    - request: resent
      op: queue.push
      again: push
      params: { dedupeMode: latest, maxDelayMs: 60000 }
    - { answer: resent, ok: { id: 3 } }
    - { result: latest }
