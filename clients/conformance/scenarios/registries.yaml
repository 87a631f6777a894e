# How a client lists the instances of a service, and keeps its own instance registered.

- name: a registry lists the oldest key first, and keys of the same age by id
  why: all clients must agree on the first instance, whatever changes they have seen
  hold: [kv.range, watch.start]
  steps:
    - { call: members, do: members, service: api }
    - { request: list, op: kv.range, params: { prefix: api/ } }
    - answer: list
      ok:
        revision: 10
        records:
          - { key: api/a, value: "1", createRevision: 7, modRevision: 7 }
          - { key: api/b, value: "2", createRevision: 7, modRevision: 7 }
          - { key: api/c, value: "3", createRevision: 5, modRevision: 9 }
    - { told: members, event: members, list: [[c, 3], [a, 1], [b, 2]] }
    - { request: watch, op: watch.start }
    - { answer: watch, ok: { revision: 10 } }
    - event: watch
      stream: watch
      revision: 11
      changes:
        - { kind: put, key: api/a, value: "4", createRevision: 7, modRevision: 11 }
        - { kind: delete, key: api/c, modRevision: 11 }
    - { told: members, event: members, list: [[a, 4], [b, 2]] }

- name: a registry skips nested keys and values that are not JSON
  why: a stray key must neither stop the list nor appear in only some clients
  hold: [kv.range]
  steps:
    - { call: members, do: members, service: api }
    - { request: list, op: kv.range }
    - answer: list
      ok:
        revision: 10
        records:
          - { key: api/broken, value: "{", createRevision: 1 }
          - { key: api/empty, value: "", createRevision: 2 }
          - { key: api/marked, value: "\uFEFF1", createRevision: 3 }
          - { key: api/v2/a, value: "2", createRevision: 5 }
    - { told: members, event: members, list: [[marked, 1]] }

- name: a registry rejects an id with a slash
  why: no reader would list the instance
  steps:
    - { call: me, do: register, service: api, id: v2/a, value: 1 }
    - { result: me, error: INVALID_PARAMETER }

- name: a registry's instance has its own lease, and revokes it when it unregisters
  why: the instance must disappear immediately, and the client's locks must stay
  storesKeys: true
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { hold: lease.grant }
    - { call: me, do: register, service: api, id: a, value: { port: 1 }, ttlMs: 30000 }
    - { request: lease, op: lease.grant, params: { ttlMs: 30000 } }
    - { answer: lease }
    - { result: me }
    - { stored: api/a, json: { port: 1 } }
    - { call: update, do: update, of: me, value: { port: 2 } }
    - { result: update }
    - { stored: api/a, json: { port: 2 }, version: 2 }
    - { call: end, do: unregister, of: me }
    - { stored: api/a, json: null }
    - { untold: lease.grant }
    - { untold: lock, event: lost }

- name: a registry's instance restores its latest value after a deletion and after an expiry
  why: a running instance must not stay unlisted
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { result: me }
    - { call: update, do: update, of: me, value: 2 }
    - { result: update }
    - { store: api/a, value: null }
    - { stored: api/a, json: 2 }
    - { expire: api/a }
    - { stored: api/a, json: 2 }
    - { store: api/a, value: null }
    - { stored: api/a, json: 2 }

- name: a registry's instance notices a deletion that has left the history
  why: its lease is still alive, so nothing else would restore the key
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: null, unseen: true }
    - { cut: true }
    - { stored: api/a, json: 1, isWatched: true }
    - { store: api/a, value: null }
    - { stored: api/a, json: 1 }

- name: a registry's instance retries a rejected write, logs it, and forgets a rejected update
  why: an operator may restore the permission, but must first learn of the problem
  storesKeys: true
  client: { logs: denied/a is currently not registered }
  steps:
    - { call: me, do: register, service: denied, id: a, value: 1 }
    - { result: me }
    - { store: denied/a, rejects: PERMISSION_DENIED }
    - { call: update, do: update, of: me, value: 2 }
    - { result: update, error: PERMISSION_DENIED }
    - { store: denied/a, value: null, rejects: PERMISSION_DENIED }
    - { told: log, event: logged }
    - { store: denied/a }
    - { stored: denied/a, json: 1 }

- name: a registry's instance tries a denied watch again only after it has registered again
  why: that write shows that the permission is back, and earlier attempts would fill the audit log
  storesKeys: true
  hold: [watch.start]
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { request: first, op: watch.start }
    - { answer: first, error: PERMISSION_DENIED }
    - { untold: watch.start, forMs: 1500 }
    - { expire: api/a }
    - { stored: api/a, json: 1 }
    - { request: second, op: watch.start }

- name: a registry's instance replaces its predecessor, and stands by while it is replaced
  why: the process that registered last must keep the id, but a failed start must not unlist a healthy process
  storesKeys: true
  client: { logs: registering again when that process has left }
  steps:
    - { store: api/a, value: "0", lease: f0 }
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { result: me }
    - { stored: api/a, json: 1 }
    - { store: api/a, value: "2", lease: f2 }
    - { told: me, event: replaced }
    - { told: log, event: logged }
    - { call: update, do: update, of: me, value: 3 }
    - { result: update, outcome: not-applied }
    - { stored: api/a, json: 2, version: 3 }
    - { store: api/a, value: null }
    - { stored: api/a, json: 1 }
    - { call: again, do: update, of: me, value: 4 }
    - { result: again }
    - { stored: api/a, json: 4 }

- name: a registry's instance that stands by notices a departure that has left the history
  why: the instance has no recent write from whose revision it could watch
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: "2", lease: f2, unseen: true }
    - { cut: true }
    - { told: me, event: replaced }
    - { stored: api/a, json: 2, isWatched: true }
    - { store: api/a, value: null, unseen: true }
    - { cut: true }
    - { stored: api/a, json: 1 }

- name: a registry's instance that stands by leaves an edited key to its owner
  why: the key would otherwise keep the owner's value on the lease of another process
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { result: me }
    - { store: api/a, value: "2", lease: f2 }
    - { told: me, event: replaced }
    - { store: api/a, value: "5" }
    - { call: update, do: update, of: me, value: 3 }
    - { result: update, outcome: not-applied }
    - { stored: api/a, json: 5, version: 3 }

- name: a registry's instance keeps an edited value, and attaches the key to its lease again
  why: an edit must neither unregister a live instance nor keep a dead instance listed
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { result: me }
    - { store: api/a, value: "5" }
    - { stored: api/a, json: 5, version: 3, isWatched: true }
    - { store: api/a, value: "6", lease: kept, unseen: true }
    - { cut: true }
    - { stored: api/a, json: 6, version: 5 }
    - { untold: me, event: replaced }
    - { call: end, do: unregister, of: me }
    - { stored: api/a, json: null }

- name: a registry's instance overwrites an edited value when it is updated
  why: the update can overtake the event about the edit
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: "5", unseen: true }
    - { call: update, do: update, of: me, value: 2 }
    - { result: update }
    - { stored: api/a, json: 2 }

- name: a registry's instance does not overwrite a successor that it has not seen
  why: the update of a draining process can overtake the event about its replacement
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { result: me }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: "2", lease: f2, unseen: true }
    - { call: update, do: update, of: me, value: 3 }
    - { result: update, outcome: not-applied }
    - { told: me, event: replaced }
    - { stored: api/a, json: 2 }

- name: a registry's instance follows its key in another cluster with lower revisions
  why: a watch from a revision of the previous cluster would miss every change
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: null, unseen: true, revision: 5 }
    - { unavailable: kv.put }
    - { unavailable: kv.txn }
    - { cluster: c2 }
    - { cut: true }
    - { hello: 2 }
    - { pause: 1500 } # The new cluster is slow to elect its first leader.
    - { serve: kv.put }
    - { serve: kv.txn }
    - { stored: api/a, json: 1, isWatched: true }
    - { store: api/a, value: null }
    - { stored: api/a, json: 1 }
    - { store: api/a, value: "2", lease: f2 }
    - { told: me, event: replaced }

- name: a registry's instance writes again if a recreated cluster is below the revision of its write
  why: the cluster keeps its id, and may be recreated before it has confirmed the first watch
  storesKeys: true
  hold: [watch.start]
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { request: first, op: watch.start }
    - { store: api/a, value: null, unseen: true, revision: 5 }
    - { serve: watch.start }
    - { answer: first, ok: { revision: 5 } }
    - { stored: api/a, json: 1, isWatched: true }
    - { store: api/a, value: null }
    - { stored: api/a, json: 1 }

- name: a registry's instance replaces a key that was restored from a backup
  why: the key belongs to a predecessor with the same id, which has long exited
  storesKeys: true
  steps:
    - { call: me, do: register, service: api, id: a, value: 1 }
    - { stored: api/a, isWatched: true }
    - { store: api/a, value: "0", lease: bac, unseen: true, revision: 1000000000000000 }
    - { cluster: c2 }
    - { cut: true }
    - { stored: api/a, json: 1 }
    - { untold: me, event: replaced }
