# How a client assigns request ids and retries requests.

- name: a write whose response was lost is retried with the same id
  why: the node has stored the response, so the write takes effect only once
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put, params: { key: a, value: "1" } }
    - { cut: true }
    - { hello: 2, client: 1 }
    - { request: second, op: kv.put, again: first, params: { key: a, value: "1" } }
    - { answer: second }
    - { result: write }

- name: requests are retried on another node if a node stops responding
  why: a machine that loses power does not close its connections
  nodes: 2
  client: { timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { silence: true }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }

- name: a write is retried until there is a leader
  why: an election takes a few tenths of a second
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { answer: first, error: NO_QUORUM }
    - { request: second, op: kv.put, again: first }
    - { answer: second, error: UNAVAILABLE }
    - { request: third, op: kv.put, again: first }
    - { answer: third }
    - { result: write }

- name: a permanent error is not retried
  why: a retry with the same id would get the same error
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { answer: first, error: PERMISSION_DENIED }
    - { result: write, error: PERMISSION_DENIED, outcome: not-applied }
    - { untold: kv.put }

- name: writes that wait for a leader keep their order
  why: the last write to a key must be applied last
  hold: [kv.put]
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { request: first, op: kv.put, params: { value: "1" } }
    - { call: two, do: put, key: a, value: "2" }
    - { request: second, op: kv.put, params: { value: "2" } }
    - { answer: first, error: NO_QUORUM }
    - { answer: second, error: NO_QUORUM }
    - { request: third, op: kv.put, again: first }
    # A client may resend one request first, and the others after it succeeds.
    - { answer: third }
    - { request: fourth, op: kv.put, again: second }
    - { answer: fourth }
    - { result: one }
    - { result: two }

- name: a write that times out has an unknown outcome
  why: the write may have been applied
  steps:
    - { call: connects, do: put, key: a, value: "0" }
    - { result: connects }
    - { hold: kv.put }
    - { call: write, do: put, key: a, value: "1", timeoutMs: 2000 }
    - { request: first, op: kv.put }
    - { result: write, outcome: unknown }

- name: an expired request id is replaced if the request had no effect
  why: the node can no longer tell whether it has seen that id
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { answer: first, error: REQUEST_EXPIRED }
    - { request: second, op: kv.put, anew: first }
    - { answer: second }
    - { result: write }

- name: an expired request id fails a request that may have taken effect
  why: a new id could apply the request a second time
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { cut: true }
    - { request: second, op: kv.put, again: first }
    - { answer: second, error: REQUEST_EXPIRED }
    - { result: write, outcome: unknown }
    - { untold: kv.put }

- name: a membership change is sent only once
  why: no node stores its response
  hold: [cluster.remove]
  steps:
    - { call: change, do: call, op: cluster.remove, params: { member: n3 } }
    - { request: first, op: cluster.remove }
    - { cut: true }
    - { result: change, outcome: unknown }

- name: a large value is sent while another request is waiting
  why: a wait may last for hours, so it must not count towards the limit on bytes in flight
  hold: [queue.claim, kv.put]
  steps:
    - { call: wait, do: claim, queue: q }
    - { request: waiting, op: queue.claim }
    - { call: write, do: put, key: a, length: 1048576 }
    - { request: first, op: kv.put }
    - { answer: first }
    - { result: write }

- name: requests are retried on another node if a node shuts down
  why: a rolling upgrade restarts the nodes one at a time
  nodes: 2
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { stop: true }
    - { hello: 2, client: 1 }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }

- name: low does not pass a request that is still waiting
  why: the cluster would discard the state that a retry of that request needs
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { cut: true }
    - { request: second, op: lock.acquire, again: first }

- name: every process generates its own client id
  why: a process would otherwise receive the stored responses of another process
  steps:
    - { processes: 2 }

- name: every message of a frame is processed, and unknown messages are ignored
  why: a node sends all its pending messages at once, and later releases may add events and fields
  client: { ttlMs: 600000 }
  steps:
    - { call: one, do: acquire, lock: a }
    - { result: one }
    - { call: two, do: acquire, lock: b }
    - { result: two }
    - together:
        - { event: addedLater, detail: [1, { a: 2 }] }
        - { event: lost, grant: one, reason: broken, addedLater: { a: [true] } }
        - { event: lost, grant: two, reason: addedLater }
    - { told: one, event: lost, reason: broken }
    - { told: two, event: lost, reason: expired }

- name: responses are matched to their requests by id
  why: responses can arrive in any order
  hold: [kv.put]
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { call: two, do: put, key: b, value: "2" }
    - { request: second, op: kv.put }
    - { answer: second, error: PERMISSION_DENIED }
    - { answer: first }
    - { result: one }
    - { result: two, error: PERMISSION_DENIED }

- name: writes are resent in their original order after a reconnect
  why: the last write to a key must be applied last
  hold: [kv.put]
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { call: two, do: put, key: a, value: "2" }
    - { request: second, op: kv.put }
    - { call: three, do: put, key: a, value: "3" }
    - { request: third, op: kv.put }
    - { cut: true }
    - { request: firstAgain, op: kv.put, again: first }
    - { request: secondAgain, op: kv.put, again: second }
    - { request: thirdAgain, op: kv.put, again: third }

- name: a write that a ready node keeps rejecting does not hold back other writes
  why: a node rejects newer operations for as long as the cluster is being upgraded
  client: { ttlMs: 600000, timeoutMs: 600000 }
  hold: [kv.put, lease.keepalive]
  steps:
    # The lease keeps the client on its connection. A new connection, or the response to a
    # keep-alive, could make the client resend all writes.
    - { call: lock, do: acquire, lock: l }
    - { result: lock }
    - { reject: 503 }
    - { call: rejected, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { answer: first, error: UNAVAILABLE }
    - { request: second, op: kv.put, again: first }
    - { unavailable: kv.put }
    - { answer: second, error: UNAVAILABLE }
    - { call: other, do: acquire, lock: m }
    - { result: other }
    - { serve: kv.put }
    - { result: rejected }
