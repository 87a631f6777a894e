# How a client campaigns in an election and observes its leader.

- name: a candidate works only while it leads, and resigns afterwards
  why: the next candidate must take over when the work has stopped, and not earlier
  hold: [election.campaign, election.resign]
  steps:
    - { call: leader, do: lead, election: e, value: "host:80" }
    - { request: first, op: election.campaign, params: { name: e, value: "host:80", waitMs: -1 } }
    - { untold: leader }
    - { answer: first, token: 7 }
    - { told: leader, event: run, token: 7 }
    - { untold: election.resign }
    - { call: returns, do: finish, of: leader }
    - { request: resign, op: election.resign, params: { key: e/00000000000000000007 } }
    - { answer: resign }
    - { result: leader }
    - { untold: election.campaign }

- name: a leader whose function fails resigns and reports the failure
  why: a leader that does no work blocks all other candidates
  hold: [election.resign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { told: leader, event: run }
    - { call: throws, do: finish, of: leader, error: the disk is full }
    - { request: resign, op: election.resign }
    - { answer: resign }
    - { result: leader, error: WORK_FAILED }

- name: a deposed leader campaigns again once its function has returned
  why: an earlier campaign could run the function twice in one process
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { answer: first, token: 7 }
    - { told: leader, event: run }
    - { event: lost, grant: 7, reason: broken }
    - { told: leader, event: interrupted, token: 7 }
    - { untold: election.campaign }
    - { call: returns, do: finish, of: leader }
    - { request: second, op: election.campaign, anew: first, params: { value: v } }
    - { answer: second, token: 8 }
    - { told: leader, event: run, token: 8 }

- name: a leader that is cut off stops, and campaigns again after the outage
  why: the cluster elects another leader when the lease expires, and outages can outlast any timeout
  client: { ttlMs: 4000, timeoutMs: 8000 }
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { answer: first }
    - { told: leader, event: run }
    - { hold: lease.keepalive }
    - { hold: lease.grant }
    - { told: leader, event: interrupted }
    - { call: returns, do: finish, of: leader }
    - { pause: 8200 }
    - { serve: lease.keepalive }
    - { serve: lease.grant }
    - { request: second, op: election.campaign, anew: first, differs: lease }

- name: leadership is checked after a reconnect
  why: the leader may have been deposed although its lease is still valid
  hold: [lock.check]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { told: leader, event: run }
    - { cut: true }
    - { request: check, op: lock.check }
    - { answer: check, error: NOT_HELD, details: { reason: broken } }
    - { told: leader, event: interrupted }

- name: a campaign survives a reconnect and the expiry of its lease
  why: a candidate may wait for months
  hold: [election.campaign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { cut: true }
    - { request: second, op: election.campaign, again: first }
    - { answer: second, error: LEASE_ENDED, details: { reason: expired } }
    - { request: third, op: election.campaign, anew: first, differs: lease, params: { value: v } }
    - { answer: third }
    - { told: leader, event: run }

- name: a candidate that is elected after it gave up resigns
  why: the election would have a leader that does no work
  hold: [election.campaign, election.resign]
  steps:
    - { call: leader, do: lead, election: e, value: v }
    - { request: first, op: election.campaign }
    - { call: cancel, do: cancel, of: leader }
    - { cancelled: first }
    - { result: leader, error: CANCELLED }
    - { answer: first }
    - { request: resign, op: election.resign }
    - { untold: leader, event: run }

- name: an observer follows the leader across a reconnect and a gap in the history
  why: only the current leader matters, so a gap must not end the stream
  hold: [election.observe]
  steps:
    - { call: observer, do: observe, election: e }
    - { request: first, op: election.observe, params: { name: e } }
    - { answer: first, ok: { revision: 10 } }
    - { event: observe, stream: first, revision: 10, leader: { name: e, key: e/1, token: 1, lease: a, value: one } }
    - { told: observer, event: leader, value: one }
    - { event: observe, stream: first, revision: 11 }
    - { told: observer, event: leader, value: null }
    - { cut: true }
    - { request: second, op: election.observe }
    - { answer: second, ok: { revision: 90 } }
    - { event: end, stream: second, error: { code: HISTORY_GONE, message: compacted } }
    - { request: third, op: election.observe, atMost: { from: 0 } }
    - { answer: third, ok: { revision: 90 } }
    - { event: observe, stream: third, revision: 90, leader: { name: e, key: e/2, token: 2, lease: b, value: two } }
    - { told: observer, event: leader, value: two }

- name: an observer begins again in a recreated cluster, and forgets the old revisions
  why: the cluster keeps its id, and the observer would report the old leader forever
  hold: [election.observe]
  steps:
    - { call: observer, do: observe, election: e }
    - { request: first, op: election.observe }
    - { answer: first, ok: { revision: 50 } }
    - { event: observe, stream: first, revision: 50, leader: { name: e, key: e/1, token: 1, lease: a, value: one } }
    - { told: observer, event: leader, value: one }
    - { cut: true }
    - { request: second, op: election.observe, params: { from: 51 } }
    - { answer: second, ok: { revision: 3 } }
    - { cancelled: second }
    - { request: third, op: election.observe, atMost: { from: 0 } }
    - { answer: third, ok: { revision: 3 } }
    - { event: observe, stream: third, revision: 3, leader: { name: e, key: e/2, token: 2, lease: b, value: two } }
    - { told: observer, event: leader, value: two }
    - { cut: true }
    - { request: fourth, op: election.observe, params: { from: 4 } }
    - { answer: fourth, ok: { revision: 3 } }
    - { event: observe, stream: fourth, revision: 4 }
    - { told: observer, event: leader, value: null }
