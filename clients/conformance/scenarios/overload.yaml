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
