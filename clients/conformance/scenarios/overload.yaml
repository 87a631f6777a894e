# How a client treats a slow or crowded node, so that an overload ends without an operator.

- name: a client keeps a handshake that a host has accepted
  why: a new handshake would join the end of the same queue, and the node would still serve the old one
  client: { timeoutMs: 30000 }
  steps:
    - { stall: 99 }
    - { call: write, do: put, key: a, value: "1" }
    - { admit: 1, afterMs: 4000 }
    - { result: write }

- name: a client of a large fleet lets more urgent leases reconnect first
  why: a node serves handshakes in order of arrival, and cannot serve all of them before the first deadline
  paceMs: 5000
  client: { ttlMs: 60000, timeoutMs: 30000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { pause: 1100 }
    - { cut: true }
    - { dials: 0, withinMs: 800 }
    - { hello: 2, renews: true }

- name: a lease request is not retried after its caller has given up
  why: each attempt of a program would add another request, and together they overload the cluster after an outage
  client: { timeoutMs: 1000 }
  hold: [lease.grant]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 0 }
    - { request: grant, op: lease.grant }
    - { result: lock, error: UNAVAILABLE }
    # Python's request outlasts its last caller by a second.
    - { pause: 1500 }
    - { answer: grant, error: OUTCOME_UNKNOWN }
    - { untold: lease.grant, forMs: 700 }

- name: a lease request with an unknown outcome is dropped when its caller gives up
  why: the lease may exist, but it holds nothing and expires
  client: { timeoutMs: 2000 }
  hold: [lease.grant]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 0 }
    - { request: grant, op: lease.grant }
    - { stall: 99 }
    - { cut: true }
    - { result: lock, error: UNAVAILABLE }
    - { pause: 1500 }
    - { call: write, do: put, key: a, value: "1", timeoutMs: 20000 }
    - { admit: 1, afterMs: 0 }
    - { result: write }
    - { untold: lease.grant }

- name: a lease request is not resent on a new connection after its caller has given up
  why: a client that reconnects would otherwise repeat every attempt that an overloaded node has left unanswered
  client: { timeoutMs: 1000 }
  hold: [lease.grant]
  steps:
    - { call: lock, do: acquire, lock: a, waitMs: 0 }
    - { request: grant, op: lease.grant }
    - { result: lock, error: UNAVAILABLE }
    - { pause: 1500 }
    - { cut: true }
    - { call: write, do: put, key: a, value: "1", timeoutMs: 10000 }
    - { result: write }
    - { untold: lease.grant }
