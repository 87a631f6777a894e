# How a client chooses a node, so that a large fleet survives the failure of one node.

- name: clients with the same endpoints spread over the nodes
  why: the failure of one node must disconnect only that node's share of a fleet
  nodes: 2
  steps:
    - { clients: 30 }

- name: a quiet client stays at a follower
  why: if all clients moved to the leader, they would all have to reconnect when it fails
  nodes: 2
  startsAtFollower: true
  client: { ttlMs: 60000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: one, do: put, key: a, value: "1" }
    - { result: one }
    - { pause: 2000 }
    - { call: two, do: put, key: a, value: "2" }
    - { result: two }
    - { at: follower }

- name: a busy client moves to the leader with its locks, waits and writes
  why: the move saves a network hop, but no caller may notice it
  nodes: 2
  startsAtFollower: true
  client: { ttlMs: 60000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { hold: lock.acquire }
    - { call: wait, do: acquire, lock: b }
    - { request: first, op: lock.acquire }
    - { hold: lock.check }
    - { busy: true }
    - { hello: current, client: 1, leases: 1 }
    - { request: check, op: lock.check }
    - { answer: check }
    - { request: second, op: lock.acquire, again: first }
    - { answer: second }
    - { result: wait }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }
    - { at: leader }

- name: a client that reconnects renews its leases in the frame of its hello
  why: after a failure, the nodes are busy with handshakes, and each further round trip can cost a lock
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { cut: true }
    - { hello: 2, leases: 1, renews: true }

- name: a client whose lease has time left dials one node at a time, but not forever
  why: parallel handshakes multiply the load on a slow cluster, and a host that is down never responds
  nodes: 3
  client: { ttlMs: 60000, timeoutMs: 30000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { pause: 1000 }
    - { stall: 1 }
    - { cut: true }
    - { dials: 1, withinMs: 600 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a client uses its preferred endpoint, and the others if that endpoint fails
  why: a node in another region makes every call slower, but is better than no node
  nodes: 7
  prefers: 5
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { result: one }
    - { at: 5 }
    - { silence: true }
    - { call: two, do: put, key: a, value: "2" }
    - { result: two }
