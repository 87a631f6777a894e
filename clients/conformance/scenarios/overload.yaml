# How a client treats a slow or crowded node, so that an overload ends without an operator.

- name: a client keeps a handshake that a host has accepted
  why: a new handshake would join the end of the same queue, and the node would still serve the old one
  client: { timeoutMs: 30000 }
  steps:
    - { stall: 99 }
    - { call: write, do: put, key: a, value: "1" }
    - { admit: 1, afterMs: 4000 }
    - { result: write }

- name: a client without a lease waits longer on its next connection
  why: if every silence of 4 s caused a handshake, the clients would keep a node overloaded
  client: { timeoutMs: 30000 }
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { request: second, op: kv.put, again: first }
    - { dials: 0, since: second, withinMs: 4800 }
    - { answer: second }
    - { result: write }

- name: a late write does not make a client leave a crowded node
  why: the other nodes are just as busy, and a handshake costs as much as 15 keep-alives
  crowded: true
  client: { ttlMs: 60000, timeoutMs: 30000 }
  hold: [kv.put]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cut: true } # The next hello is accompanied by a keep-alive, whose response reports the crowd.
    - { hello: 2, renews: true }
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { dials: 0, since: first, withinMs: 5000 }
    - { answer: first }
    - { result: write }

- name: a client eventually leaves a node that answers keep-alives but no write
  why: the node may be unable to commit, while the other nodes can
  nodes: 2
  client: { timeoutMs: 16000 }
  hold: [kv.put]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { serve: kv.put }
    - { result: write }

- name: a client of a crowded cluster lets more urgent leases reconnect first
  why: a node serves handshakes in order of arrival, and cannot serve all of them before the first deadline
  crowded: true
  client: { ttlMs: 60000, timeoutMs: 30000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cut: true }
    - { hello: 2, renews: true }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { pause: 1100 }
    - { cut: true }
    - { dials: 0, withinMs: 800 }
    - { hello: 3, renews: true }
