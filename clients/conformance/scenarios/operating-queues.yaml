# How a client lists, requeues and deletes many items.

- name: dead items are requeued page by page
  why: a request without ids starts at the lowest id, and would repeat the items that have died again
  hold: [queue.items, queue.requeue]
  steps:
    - { call: all, do: requeue, queue: q }
    - { request: page, op: queue.items, params: { state: dead } }
    - { answer: page, ok: { items: [{ id: 3, value: "0" }, { id: 5, value: "0" }], more: true } }
    - { request: first, op: queue.requeue, params: { ids: [3, 5] } }
    - { answer: first, error: NO_SUCH_ITEM }
    - { request: next, op: queue.items, params: { state: dead, afterId: 5 } }
    - { answer: next, ok: { items: [{ id: 8, value: "0" }], more: false } }
    - { request: second, op: queue.requeue, params: { ids: [8] } }
    - { answer: second, ok: { requeued: 1, more: false } }
    - { result: all, ok: { value: 1 } }

- name: a requeue logs the dead items that it has skipped, and continues
  why: the count alone would not explain why items are still dead
  client: { logs: other items have taken their dedupe keys }
  hold: [queue.items, queue.requeue]
  steps:
    - { call: all, do: requeue, queue: q }
    - { request: page, op: queue.items }
    - { answer: page, ok: { items: [{ id: 3, value: "0" }], more: true } }
    - { request: first, op: queue.requeue, params: { ids: [3] } }
    - { answer: first, ok: { requeued: 0, skipped: 1, more: false } }
    - { told: log, event: logged }
    - { request: next, op: queue.items, params: { afterId: 3 } }
    - { answer: next, ok: { items: [{ id: 8, value: "0" }], more: false } }
    - { request: second, op: queue.requeue, params: { ids: [8] } }
    - { answer: second, ok: { requeued: 1, more: false } }
    - { result: all, ok: { value: 1 } }

- name: the dead items of a group are deleted by id and state
  why: an item that was requeued after the listing must survive
  hold: [queue.items, queue.purge]
  steps:
    - { call: some, do: purge, queue: q, group: g }
    - { request: page, op: queue.items, params: { state: dead, group: g } }
    - { answer: page, ok: { items: [{ id: 3, value: "0" }, { id: 5, value: "0" }], more: false } }
    - { request: purge, op: queue.purge, params: { ids: [3, 5], state: dead } }
    - { answer: purge, ok: { purged: 1, more: false } }
    - { result: some, ok: { value: 1 } }

- name: no dead items are deleted for a group that is empty, unnamed or not supported
  why: a purge without ids would delete the items of every group
  hold: [queue.items, queue.purge]
  steps:
    - { call: unnamed, do: purge, queue: q, group: "" }
    - { result: unnamed, error: INVALID_PARAMETER }
    - { call: empty, do: purge, queue: q, group: g }
    - { request: page, op: queue.items }
    - { answer: page, ok: { items: [], more: false } }
    - { result: empty, ok: { value: 0 } }
    - { call: old, do: purge, queue: q, group: g }
    - { request: rejected, op: queue.items }
    - { answer: rejected, error: UNKNOWN_FIELD }
    - { result: old, error: UNKNOWN_FIELD }
    - { untold: queue.purge }

- name: the first item of a group is not deleted before the items behind it
  why: a worker would claim an item whose predecessors never ran
  hold: [queue.items, queue.purge]
  steps:
    - { call: all, do: purge, queue: q, group: g, all: true }
    - { request: page, op: queue.items, params: { group: g } }
    - { answer: page, ok: { items: [{ id: 3, value: "0", group: g, state: dead }], more: true } }
    - { request: next, op: queue.items, params: { group: g, afterId: 3 } }
    - { answer: next, ok: { items: [{ id: 5, value: "0", group: g, state: blocked }], more: false } }
    - { request: purge, op: queue.purge, params: { ids: [3, 5] } }
    - { answer: purge, ok: { purged: 2, more: false } }
    - { result: all, ok: { value: 2 } }

- name: a listing follows its cursor through an empty page
  why: the search of one call is limited, so an empty page is not the end
  hold: [queue.items]
  steps:
    - { call: list, do: items, queue: q }
    - { request: first, op: queue.items, params: { state: ready, newestFirst: true }, absent: [afterId] }
    - { answer: first, ok: { items: [{ id: 9, value: "0" }], more: true, cursor: 7-8 } }
    - { request: second, op: queue.items, params: { state: ready, newestFirst: true, cursor: 7-8 }, absent: [afterId] }
    - { answer: second, ok: { items: [], more: true, cursor: 7-5 } }
    - { request: third, op: queue.items, params: { cursor: 7-5 } }
    - { answer: third, ok: { items: [{ id: 3, value: "0" }], more: false } }
    - { result: list, ok: { value: "9 3" } }

- name: a purge of waiting items continues where the node has stopped
  why: a batch can find nothing, and a request without its selection would delete running items
  hold: [queue.items, queue.purge]
  steps:
    - { call: some, do: purge, queue: q, group: g, waiting: true }
    - { request: first, op: queue.purge, params: { state: waiting, group: g, includeDelayed: true } }
    - { answer: first, ok: { purged: 0, more: true, beforeId: 50 } }
    - { request: second, op: queue.purge, params: { state: waiting, group: g, includeDelayed: true, beforeId: 50 } }
    - { answer: second, ok: { purged: 2, more: false } }
    - { result: some, ok: { value: 2 } }
    - { call: old, do: purge, queue: q, group: g, waiting: true }
    - { request: rejected, op: queue.purge }
    - { answer: rejected, error: INVALID_PARAMETER }
    - { result: old, error: INVALID_PARAMETER }
    - { untold: queue.purge }
