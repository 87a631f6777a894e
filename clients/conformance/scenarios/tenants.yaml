# How a client behaves on a queue with tenants. The node decides the turns and enforces the limits.

- name: a change to the tenants of a queue is retried with the same id
  why: a repeated change could undo a later one, and a tenant's name must stay text
  hold: [queue.configuretenants, queue.limittenant]
  steps:
    - call: configure
      do: call
      op: queue.configuretenants
      params: { name: q, label: customer, maxClaimed: 1 }
    - { request: defaults, op: queue.configuretenants, params: { label: customer, maxClaimed: 1 } }
    - { answer: defaults, ok: { tenantSettings: { label: customer, returnDelaysTenant: false } } }
    - { result: configure }
    - call: lift
      do: call
      op: queue.limittenant
      params: { name: q, tenant: "007", maxClaimed: 0, paused: false }
    - { request: first, op: queue.limittenant }
    - { cut: true }
    - request: second
      op: queue.limittenant
      again: first
      params: { tenant: "007", maxClaimed: 0, paused: false }
    - { answer: second, ok: { limits: {}, exception: { maxClaimed: 0 }, paused: false } }
    - { result: lift }

- name: a worker keeps the turns of tenants, and waits while their limits hold items back
  why: a worker that polled or waited for a full batch would spin, or delay the other tenants
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 3 }
    - { request: first, op: queue.claim, params: { limit: 3, waitMs: -1 } }
    - { answer: first, items: [{ token: 7, id: 1, labels: { customer: a } }] }
    - { told: worker, event: run, token: 7 }
    - { request: second, op: queue.claim, params: { waitMs: -1 } }
    - { answer: second, items: [{ token: 8, id: 900, labels: { customer: b } }] }
    - { told: worker, event: run, token: 8 }
    - { request: third, op: queue.claim, params: { waitMs: -1 } }
    - { untold: queue.claim }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack, params: { token: 7 } }
    - { answer: ack }
    - { answer: third, items: [{ token: 9, id: 2, labels: { customer: a } }] }
    - { told: worker, event: run, token: 9 }

- name: a draining worker that waits for a rate claims again when its item has finished
  why: the rate may be that of one tenant, and the finished item can free another tenant
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q, concurrency: 2, untilEmpty: true }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run, token: 7 }
    - { request: second, op: queue.claim }
    - { answer: second, ok: { items: [], limitedForMs: 60000 } }
    - { untold: queue.claim }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack, params: { token: 7 } }
    - { answer: ack }
    # Without the finished item, a worker claims again after five seconds.
    - { request: third, op: queue.claim, since: second, withinMs: 4900 }
