# How a client stays in its namespace. The nodes fail any scenario in which a handshake loses the path.

- name: a client passes over the nodes that do not support namespaces
  why: during an upgrade, only some nodes know the path, and dropping it would grant a second lock
  namespace: Staging/Billing
  nodes: 3
  prefers: 1
  steps:
    - { reject: namespace, nodes: [1, 2] }
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { rejected: 1 }
    - { at: 3 }

- name: a client that all nodes reject names its namespace and the release that it needs
  why: the error of an old node suggests a path outside the namespace
  namespace: Staging/Billing
  nodes: 2
  client: { timeoutMs: 60000 }
  steps:
    - { reject: namespace }
    - { call: write, do: put, key: a, value: "1" }
    - { result: write, outcome: not-applied, mentions: [namespace, Staging/Billing, "0.13"] }

- name: a client waits while its node is rolled back
  why: its locks belong to the namespace, so no other path can replace it
  namespace: Staging/Billing
  client: { ttlMs: 60000, timeoutMs: 60000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { reject: namespace }
    - { cut: true }
    - { rejected: 1 }
    - { call: release, do: release, of: lock }
    - { rejected: 3 }
    - { reject: 0 }
    - { result: release, ok: { value: true } }

- name: a busy client finds the leader among its endpoints
  why: the leader advertises its URL without a path
  namespace: Staging/Billing
  nodes: 2
  startsAtFollower: true
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write }
    - { busy: true }
    - { at: leader }

- name: a discovered member gets the path of the endpoints
  why: members advertise their URLs without a path
  namespace: Staging/Billing
  nodes: 2
  endpoints: 1
  client: { discover: true, timeoutMs: 30000 }
  hold: [cluster.status]
  steps:
    - { call: before, do: put, key: a, value: "1" }
    - { request: members, op: cluster.status }
    - { answer: members }
    - { serve: cluster.status }
    - { result: before }
    - { call: listed, do: put, key: a, value: "2" }
    - { result: listed }
    - { reject: 503, nodes: [1] }
    - { cut: true }
    - { call: after, do: put, key: a, value: "3" }
    - { result: after }
    - { at: 2 }

- name: a preferred endpoint may omit the path, and linked nodes are not asked for their cluster
  why: neither a zone's configuration nor a node's linked URLs know the program's namespace
  namespace: Staging/Billing
  nodes: 7
  prefers: 5
  prefersWithoutPath: true
  omitsScheme: true
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { at: 5 }
    - { asked: 0 }

- name: a client asks its other endpoints for their cluster with the path
  why: a proxy may route only the path of the namespace
  namespace: Staging/Billing
  nodes: 2
  unlinked: true
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { asked: 1 }

- name: clearing follows the cursor, and sums the counts of all pages
  why: a test's clean-up must leave nothing behind, also after a page that deleted nothing
  namespace: Staging/Billing
  hold: [namespace.clear]
  steps:
    - { call: clear, do: clearNamespace, force: true }
    - { request: one, op: namespace.clear, params: { force: true }, absent: [cursor] }
    - answer: one
      deleted: { keys: 1000, locks: 2, lockSettings: 3, queues: 4, items: 5 }
      adding: { cursor: c1 }
    - { request: two, op: namespace.clear, params: { force: true, cursor: c1 }, anew: one }
    - { answer: two, adding: { cursor: c2 } }
    - { request: three, op: namespace.clear, params: { force: true, cursor: c2 }, anew: two }
    - answer: three
      deleted: { keys: 1, jobs: 6, sequences: 7, partitionSets: 8, declarations: 9, mutes: 10 }
    - result: clear
      ok:
        value:
          keys: 1001
          locks: 2
          lockSettings: 3
          queues: 4
          items: 5
          jobs: 6
          sequences: 7
          partitionSets: 8
          declarations: 9
          mutes: 10

- name: clearing is not forced by default
  why: a mistaken path must not break the locks of a running program
  namespace: Staging/Billing
  hold: [namespace.clear]
  steps:
    - { call: clear, do: clearNamespace }
    - { request: one, op: namespace.clear, not: { force: [true] } }
    - { answer: one, error: NAMESPACE_IN_USE, details: { locks: 1, runs: 0, claims: 0, workers: 0 } }
    - { result: clear, error: NAMESPACE_IN_USE, outcome: not-applied }

- name: an outage between two pages leaves the outcome of clearing unknown
  why: the first page has taken effect, and the caller must know that a second call finishes the work
  namespace: Staging/Billing
  client: { timeoutMs: 3000 }
  hold: [namespace.clear]
  steps:
    - { call: first, do: clearNamespace }
    - { request: one, op: namespace.clear }
    - { unavailable: namespace.clear }
    - { answer: one, deleted: { keys: 1000 }, adding: { cursor: c1 } }
    - { result: first, outcome: unknown, mentions: again }
    - { serve: namespace.clear }
    - { hold: namespace.clear }
    - { call: second, do: clearNamespace }
    - { request: restarted, op: namespace.clear, absent: [cursor] }
    - { answer: restarted }
    - { result: second }

- name: clearing does not resend a page whose response was lost
  why: nodes store no response for it, so a retry could delete objects that were created since
  namespace: Staging/Billing
  hold: [namespace.clear]
  steps:
    - { call: clear, do: clearNamespace }
    - { request: one, op: namespace.clear }
    - { cut: true }
    - { result: clear, outcome: unknown, mentions: again }
    - { untold: namespace.clear }
