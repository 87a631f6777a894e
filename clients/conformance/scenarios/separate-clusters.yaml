- name: writes fail while the endpoints belong to separate clusters
  why: each cluster would grant the same lock, and a repair must need no restart of the program
  nodes: 2
  unlinked: true
  hold: [kv.put]
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: c2 }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write, error: SEPARATE_CLUSTERS, outcome: not-applied, mentions: "c1 (http://127.0.0.1:" }
    - { call: lock, do: acquire, lock: a }
    - { result: lock, error: SEPARATE_CLUSTERS, mentions: "c2 (http://127.0.0.1:" }
    - { call: status, do: call, op: cluster.status, params: {} }
    - { result: status }
    - { others: c2, afterMs: 1000 }
    - { call: slow, do: put, key: a, value: "2" }
    - { result: slow, error: SEPARATE_CLUSTERS }
    - { untold: kv.put }
    - { others: c1 }
    - { call: repaired, do: put, key: a, value: "3" }
    - { request: put, op: kv.put, params: { value: "3" } }
    - { answer: put }
    - { result: repaired }
    - { call: again, do: acquire, lock: a }
    - { result: again }

- name: a client asks no endpoint that its node lists as linked
  why: an ordinary list of endpoints must cost neither a wait nor a handshake
  nodes: 3
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { asked: 0 }

- name: a client asks its other endpoints once, and without its token
  why: a reconnecting fleet has no time for further handshakes, and another cluster must not learn the token
  nodes: 3
  unlinked: true
  client: { fixedToken: t1 }
  steps:
    - { call: first, do: put, key: a, value: "1" }
    - { result: first }
    - { asked: 2 }
    - { cut: true }
    - { call: second, do: put, key: a, value: "2" }
    - { result: second }
    - { asked: 2 }

- name: a node without a leader is no separate cluster
  why: a node of a lost cluster may still be running after a restore or a takeover
  nodes: 2
  unlinked: true
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: c2, leaderless: true }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }

- name: a node without a cluster ID is no separate cluster
  why: a new member reports zeros until it has applied its first entry
  nodes: 2
  unlinked: true
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: "0000000000000000" }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }

- name: a client leaves a cluster without a leader for the cluster that has one
  why: after a takeover, a client at a node of the lost cluster must move instead of failing
  nodes: 2
  unlinked: true
  hold: [auth.whoami, kv.put]
  client: { timeoutMs: 60000 }
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: c2 }
    - { call: write, do: put, key: a, value: "1" }
    - { request: check, op: auth.whoami }
    - { answer: check, error: NO_QUORUM }
    - { request: again, op: auth.whoami }
    - { untold: kv.put }
    - { leaderless: true }
    - { request: put, op: kv.put }
    - { answer: put }
    - { result: write }

- name: a slow endpoint delays writes briefly, and its answer stops only new work
  why: a silent address must not stop a client, and a holder must always be able to release
  nodes: 2
  unlinked: true
  hold: [lock.release]
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: c2, afterMs: 1500 }
    - { hold: auth.whoami }
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { request: check, op: auth.whoami }
    - { call: write, do: put, key: a, value: "1" }
    - { call: guarded, do: put, key: b, value: "1", of: lock }
    - { result: guarded }
    - { hold: lease.keepalive }
    - { request: renewal, op: lease.keepalive }
    - { answer: renewal }
    - { serve: lease.keepalive }
    - { call: release, do: release, of: lock }
    - { request: released, op: lock.release }
    - { answer: released }
    - { result: release }
    - { answer: check }
    - { result: write, error: SEPARATE_CLUSTERS }

- name: a client that arrives at another cluster asks its endpoints again
  why: the first cluster may still be running, with holders of the same locks
  nodes: 2
  unlinked: true
  steps:
    - { call: first, do: put, key: a, value: "1" }
    - { result: first }
    - { others: c2 }
    - { cluster: c3 }
    - { cut: true }
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { call: second, do: put, key: a, value: "2" }
    - { result: second, error: SEPARATE_CLUSTERS }

- name: a waiting request gets no lease from a separate cluster
  why: the first cluster may have granted the lock to another client
  nodes: 2
  unlinked: true
  hold: [lock.acquire, auth.whoami]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire }
    - { others: c2 }
    - { cluster: c3 }
    - { cut: true }
    # A client either resends the request, or needs a new lease at once and checks its endpoints.
    - { request: next, op: [lock.acquire, auth.whoami] }
    - { answer: next, error: NO_SUCH_LEASE }
    - { serve: auth.whoami }
    - { result: lock, error: SEPARATE_CLUSTERS }

- name: a write that may have been applied is retried although the endpoints span two clusters
  why: the error would report that the write was not applied
  nodes: 2
  unlinked: true
  hold: [kv.put, auth.whoami]
  steps:
    - { call: read, do: call, op: kv.get, params: { key: a } }
    - { result: read }
    - { others: c2, afterMs: 1500 }
    - { call: write, do: put, key: a, value: "1" }
    - { request: first, op: kv.put }
    - { request: check, op: auth.whoami }
    - { answer: check }
    - { answer: first, error: OUTCOME_UNKNOWN }
    - { request: second, op: kv.put, again: first }
    - { answer: second }
    - { result: write }
