- name: an abandoned lock request holds back the next one until its grant is released
  why: each attempt of a program would otherwise add a request, and their retries would keep the cluster overloaded
  client: { ttlMs: 300000 }
  hold: [lock.acquire, lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: next, do: acquire, lock: b }
    - { untold: lock.acquire }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { cut: true }
    - { request: resent, op: lock.acquire, again: first }
    - { untold: lock.acquire }
    - { answer: resent }
    - { request: release, op: lock.release }
    - { untold: lock.acquire }
    - { answer: release }
    - { request: second, op: lock.acquire, params: { name: b } }
    - { answer: second }
    - { result: next }

- name: an abandoned claim holds back the next one until its items are returned
  why: workers retry like other callers
  client: { ttlMs: 300000 }
  hold: [queue.claim, queue.nack]
  steps:
    - { call: claim, do: claim, queue: q }
    - { request: first, op: queue.claim }
    - { call: cancel, do: cancel, of: claim }
    - { result: claim, error: CANCELLED }
    - { pause: 1100 }
    - { call: next, do: claim, queue: q }
    - { untold: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { request: back, op: queue.nack }
    - { untold: queue.claim }
    - { answer: back }
    - { request: second, op: queue.claim, anew: first }

- name: an abandoned request holds back only one other request
  why: a client that often cancels requests must not starve its other callers
  client: { ttlMs: 300000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: one, do: acquire, lock: b }
    - { call: other, do: acquire, lock: c }
    - { request: second, op: lock.acquire }
    - { untold: lock.acquire }
    - { answer: first, error: CANCELLED }
    - { request: third, op: lock.acquire, anew: second }

- name: a request behind an abandoned request can time out or be cancelled, and is then never sent
  why: it has had no effect, so the cluster need not hear of it
  client: { ttlMs: 300000, timeoutMs: 3000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: late, do: acquire, lock: b, waitMs: 0 }
    - { result: late, error: UNAVAILABLE, mentions: cancelled request }
    - { call: unwanted, do: acquire, lock: b }
    - { untold: lock.acquire }
    - { call: cancelAgain, do: cancel, of: unwanted }
    - { result: unwanted, error: CANCELLED }
    - { answer: first, error: CANCELLED }
    - { untold: lock.acquire }

- name: closing a client fails a request behind an abandoned request
  why: its caller would otherwise wait forever
  client: { ttlMs: 300000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: next, do: acquire, lock: b }
    - { untold: lock.acquire }
    - { call: close, do: close }
    - { result: next, error: UNAVAILABLE, mentions: closed }
    - { untold: lock.acquire }

- name: an abandoned request that waits for a quiet time holds back no other request
  why: the quiet time can last a day, and queues keep working meanwhile
  client: { ttlMs: 300000 }
  hold: [lock.acquire, queue.claim]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: claim, do: claim, queue: q }
    - { untold: queue.claim }
    - { answer: first, error: OUTCOME_UNKNOWN }
    - { request: resent, op: lock.acquire, again: first }
    - { answer: resent, error: UNAVAILABLE, details: { name: a, quietForMs: 60000 } }
    - { request: claiming, op: queue.claim }

- name: an abandoned request that a node has no room for holds back no other request
  why: a node at its limit on waits still serves requests that do not wait
  client: { ttlMs: 300000 }
  hold: [lock.acquire, queue.claim]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: claim, do: claim, queue: q }
    - { untold: queue.claim }
    - { answer: first, error: OUTCOME_UNKNOWN }
    - { request: resent, op: lock.acquire, again: first }
    - { answer: resent, error: OVERLOADED }
    - { request: claiming, op: queue.claim }

- name: the release of an abandoned grant holds back no request after its token is rejected
  why: the next caller must learn of the rejection, instead of waiting for the release
  client: { ttlMs: 300000 }
  hold: [lock.acquire, lock.release]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { answer: first }
    - { request: release, op: lock.release }
    - { call: next, do: acquire, lock: b }
    - { answer: release, error: NOT_AUTHENTICATED }
    - { request: second, op: lock.acquire, params: { name: b } }

- name: an abandoned request is retried only if an attempt may have taken effect
  why: any other retry would only add to an overload
  client: { ttlMs: 300000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { answer: first, error: OVERLOADED }
    - { untold: lock.acquire }
    - { call: next, do: acquire, lock: b }
    - { request: second, op: lock.acquire, params: { name: b } }
    - { call: cancelNext, do: cancel, of: next }
    - { result: next, error: CANCELLED }
    - { answer: second, error: OUTCOME_UNKNOWN }
    - { request: resent, op: lock.acquire, again: second }
    - { answer: resent, error: OVERLOADED }
    - { request: resentAgain, op: lock.acquire, again: second }

- name: after a slow cleanup, an abandoned request holds back the next one at once
  why: a fleet would otherwise settle at a latency just above its callers' timeouts
  client: { ttlMs: 300000 }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { answer: first, error: CANCELLED }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { call: again, do: acquire, lock: a }
    - { request: second, op: lock.acquire }
    - { call: cancelAgain, do: cancel, of: again }
    - { result: again, error: CANCELLED }
    - { call: next, do: acquire, lock: a }
    - { untold: lock.acquire }
    - { answer: second, error: CANCELLED }
    - { request: third, op: lock.acquire }

- name: a request does not wait for requests that are abandoned after it
  why: a series of callers that give up would otherwise starve it
  client: { ttlMs: 300000 }
  hold: [lock.acquire]
  steps:
    - { call: other, do: acquire, lock: b }
    - { request: ofOther, op: lock.acquire }
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: cancel, do: cancel, of: lock }
    - { result: lock, error: CANCELLED }
    - { pause: 1100 }
    - { call: next, do: acquire, lock: c }
    - { pause: 1000 }
    - { call: cancelOther, do: cancel, of: other }
    - { result: other, error: CANCELLED }
    - { answer: first, error: CANCELLED }
    - { request: second, op: lock.acquire, params: { name: c } }

- name: an abandoned lease request holds back no other request
  why: it is not retried, so it cannot pile up
  client: { ttlMs: 300000, timeoutMs: 2000 }
  hold: [lease.grant]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 0 }
    - { request: first, op: lease.grant }
    - { result: lock, error: UNAVAILABLE }
    - { cancelled: first }
    - { pause: 1100 }
    - { call: next, do: acquire, lock: a, waitMs: 60000 }
    - { request: second, op: lease.grant, anew: first }
    - { answer: second }
    - { result: next }
