# How a client protects its credentials, and what it concludes from a rejection.

- name: a client with TLS options uses TLS for an endpoint without a scheme
  why: it would otherwise send its token unencrypted to a port that answers in plain text
  omitsScheme: true
  client: { tls: true, fixedToken: t1, timeoutMs: 3000 }
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write, error: UNAVAILABLE, outcome: not-applied }

- name: a client with TLS options does not use TLS for an http endpoint
  why: while a cluster is being moved to TLS, its clients list both kinds of endpoints
  client: { tls: true }
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }

- name: a resent write whose token is rejected has an unknown outcome
  why: a node checks the token before it looks for the response to the first attempt
  client: { fixedToken: t1 }
  hold: [queue.push]
  steps:
    - { call: push, do: push, queue: q, value: 1 }
    - { request: first, op: queue.push }
    - { refuse: t1 }
    - { cut: true }
    - { result: push, outcome: unknown }

- name: a resent write that an older node does not understand has an unknown outcome
  why: during an upgrade, a newer node may have applied the first attempt
  hold: [queue.push]
  steps:
    - { call: push, do: push, queue: q, value: 1 }
    - { request: first, op: queue.push }
    - { cut: true }
    - { request: second, op: queue.push, again: first }
    - { answer: second, error: UNKNOWN_FIELD }
    - { result: push, outcome: unknown }

- name: a rejected handshake is an outage once the client has been connected
  why: some proxies answer 404 while they have no route, and workers and watches must outlast that
  client: { timeoutMs: 60000 }
  hold: [watch.start, queue.claim]
  steps:
    - { call: watch, do: watch, prefix: a/ }
    - { request: started, op: watch.start }
    - { answer: started }
    - { reject: 404 }
    - { cut: true }
    - { rejected: 1 }
    - { call: worker, do: consume, queue: q }
    - { call: write, do: put, key: a, value: "1" }
    - { rejected: 5 }
    - { reject: 0 }
    - { result: write }
    - { request: restarted, op: watch.start }
    - { request: claim, op: queue.claim }
    - { answer: claim, items: [{ token: 7 }] }
    - { told: worker, event: run }

- name: a client passes over a standby, and moves to it after a takeover
  why: a standby rejects handshakes with 503 until it is the only member
  nodes: 3
  prefers: 3
  client: { timeoutMs: 60000 }
  steps:
    - { reject: 503, nodes: [2, 3] }
    - { call: before, do: put, key: a, value: "1" }
    - { result: before }
    - { at: 1 }
    - { reject: 503 }
    - { cut: true }
    - { call: after, do: put, key: a, value: "2" }
    - { rejected: 6 }
    - { reject: 503, nodes: [1, 2] }
    - { result: after }
    - { at: 3 }

- name: a rejected handshake is final if the client has never been connected
  why: a wrong endpoint must not look like an outage
  client: { timeoutMs: 60000 }
  steps:
    - { reject: 404 }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write, error: UNAVAILABLE, outcome: not-applied }

- name: a client whose token is rejected is not ready
  why: a program calls ready at its start to find such a mistake
  client: { fixedToken: t1 }
  steps:
    - { refuse: t1 }
    - { call: first, do: ready }
    - { result: first, error: NOT_AUTHENTICATED }
    - { call: second, do: ready }
    - { result: second, error: NOT_AUTHENTICATED }

- name: an empty token file counts as no token
  why: a deployment may mount the file before the cluster has access control
  client: { token: "", timeoutMs: 5000 }
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
