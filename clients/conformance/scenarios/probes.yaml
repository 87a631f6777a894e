# How a client tells a dead or cut-off node from a slow one.

- name: a late response does not make a client leave a node that is serving
  why: the other nodes are just as busy, and a handshake costs as much as 15 keep-alives
  client: { timeoutMs: 30000 }
  paceMs: 2000
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { probes: 2 }
    - { dials: 0, since: first, withinMs: 4800 }
    - { answer: first }
    - { result: write }

- name: a client probes no faster than its node's pace
  why: the probes of a large fleet must not load the nodes
  paceMs: 60000
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: start, op: watch.start }
    - { answer: start }
    - { pause: 1500 }
    - { probes: 0, atMost: 0 }

- name: a watcher leaves a node that stops responding
  why: no response is due, so only a probe shows that the host has vanished
  nodes: 2
  paceMs: 300
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first }
    - { probes: 2 }
    - { silence: true }
    - { request: second, op: watch.start }

- name: a watcher leaves a node that is not serving
  why: a node that is cut off from its peers would show old data forever
  nodes: 2
  paceMs: 300
  hold: [watch.start]
  steps:
    - { call: watch, do: watch, prefix: a }
    - { request: first, op: watch.start }
    - { answer: first }
    - { isolate: true }
    - { request: second, op: watch.start }

- name: a client keeps its connection until another node is serving
  why: each move resends all requests, which a cluster in trouble cannot afford
  nodes: 2
  client: { timeoutMs: 60000 }
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { serving: false }
    - { isolate: true }
    - { hello: 3 }
    - { untold: kv.put }
    - { serving: true }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }

- name: a client makes three attempts at its only address before its lease runs out
  why: a load balancer sends some connections to a dead node until its health check notices
  paceMs: 300
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { stall: 2 }
    - { cut: true }
    - { hello: 2, renews: true }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }

- name: a client waits for a whole pace after a handshake with a node that is not serving
  why: a fleet would otherwise saturate the nodes with handshakes while they have no quorum
  nodes: 3
  client: { timeoutMs: 60000 }
  paceMs: 2000
  hold: [kv.put]
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { serving: false }
    - { hello: 2 }
    - { dials: 1, since: first, withinMs: 3200 }
    - { answer: first }
    - { result: write }

- name: a large write does not keep a client at a silent node for long
  why: the write would time out although the other nodes are healthy
  nodes: 2
  client: { timeoutMs: 9000 }
  steps:
    - { call: first, do: put, key: a, value: "1" }
    - { result: first }
    - { silence: true }
    - { call: large, do: put, key: b, length: 1300000 }
    - { result: large }

- name: a client reports a node that states no pace as too old
  why: such a node would close the connection at every probe
  tooOld: true
  client: { timeoutMs: 3000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock, outcome: not-applied, mentions: the node is too old }
