# Labels, and the hook that observes operations.

- name: a client without a hook sends only the caller's labels
  why: the client's labels describe its leases, and would enlarge every item
  client: { labels: { zone: z } }
  hold: [queue.push, lock.acquire]
  steps:
    - { call: plain, do: push, queue: q, value: 1 }
    - { request: first, op: queue.push, absent: [labels] }
    - { call: labelled, do: push, queue: q, value: 2, labels: { a: b } }
    - { request: second, op: queue.push, params: { labels: { a: b } } }
    - { call: a, do: acquire, lock: a }
    - { request: third, op: lock.acquire, absent: [labels, position] }
    - { call: b, do: acquire, lock: b, labels: { a: b } }
    - { request: fourth, op: lock.acquire, params: { labels: { zone: z, a: b } } }

- name: a hook labels the first push of a client, batches and transactions
  why: a short-lived process may push only once, before it has received a welcome
  client: { hook: { adds: { t: x } } }
  hold: [queue.push, kv.txn]
  steps:
    - { call: push, do: push, queue: q, value: 1 }
    - { request: first, op: queue.push, params: { labels: { t: x } } }
    - { answer: first }
    - { told: hook, event: observed, kind: push, name: q, failed: false }
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { call: batch, do: batch, queue: q, of: lock, items: [{ value: 1 }, { value: 2 }] }
    - request: second
      op: kv.txn
      params:
        success: [{ push: { name: q, items: [{ value: "1", labels: { t: x } }, { value: "2", labels: { t: x } }] } }]

- name: a resent push has the same labels from its hook
  why: a node rejects a retry that differs from the first attempt
  client: { hook: { adds: { t: x } } }
  hold: [queue.push]
  steps:
    - { call: push, do: push, queue: q, value: 1 }
    - { request: first, op: queue.push, params: { labels: { t: x } } }
    - { cut: true }
    - { request: second, op: queue.push, again: first, same: labels }

- name: a hook's labels are omitted if they are invalid or do not fit
  why: tracing must never fail a push
  client:
    hook:
      adds:
        _first: x
        a: replaced
        bad name: x
        long: €€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€€
        tracestate: x
        traceparent: x
  hold: [queue.push]
  steps:
    - call: push
      do: push
      queue: q
      value: 1
      labels: { a: x, b: x, c: x, d: x, e: x, f: x, g: x, h: x, i: x, j: x, k: x, l: x, m: x, n: x, o: x }
    - request: first
      op: queue.push
      params:
        labels: { a: x, b: x, c: x, d: x, e: x, f: x, g: x, h: x, i: x, j: x, k: x, l: x, m: x, n: x, o: x, traceparent: x }

- name: a hook labels a lock request, and learns which holder it has waited for
  why: a request's labels replace the client's labels, and a waiter's span links to the holder's span
  client: { labels: { zone: z }, hook: { adds: { t: x } } }
  hold: [lock.acquire]
  steps:
    - { call: lock, do: acquire, lock: a }
    - { request: first, op: lock.acquire, params: { labels: { zone: z, t: x }, position: true } }
    - { event: position, stream: first, position: 1, holders: [{ key: a/1, token: 1, sinceMs: 0, labels: { t: h } }] }
    - { answer: first }
    - { told: hook, event: observed, kind: acquire, name: a, failed: false, holders: [{ t: h }] }

- name: a hook sees an item's labels, and a loss after the handler has returned
  why: a trace would otherwise show a success for an item that is processed again
  client: { hook: {} }
  hold: [queue.claim, queue.ack]
  steps:
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7, labels: { t: x } }] }
    - { told: worker, event: run }
    - { call: returns, do: finish, of: worker }
    - { request: ack, op: queue.ack }
    - { answer: ack, error: NOT_CLAIMED }
    - { told: hook, event: observed, kind: process, name: q, labels: { t: x }, failed: true }

- name: a hook sees whether the outcome of a run was recorded
  why: a run whose outcome is rejected is repeated
  client: { hook: {} }
  hold: [job.claim, slot.finish]
  steps:
    - { call: worker, do: work, job: j, cron: "0 3 * * *" }
    - { request: first, op: job.claim }
    - { answer: first, adding: { attempt: 1 } }
    - { told: worker, event: run, attempt: 1 }
    - { call: returns, do: finish, of: worker }
    - { request: done, op: slot.finish }
    - { answer: done }
    - { told: hook, event: observed, kind: run, name: j, failed: false }
    - { request: second, op: job.claim }
    - { answer: second, adding: { attempt: 2 } }
    - { told: worker, event: run, attempt: 2 }
    - { call: returnsAgain, do: finish, of: worker }
    - { request: late, op: slot.finish }
    - { answer: late, error: NOT_HELD }
    - { told: hook, event: observed, kind: run, failed: true }

- name: a hook that throws before an operation does not affect it
  why: &why a faulty hook must not acknowledge unprocessed work, repeat a push or leak a lock
  client: { hook: { fault: before } }
  hold: &held [queue.push, lock.acquire, lock.release, queue.claim, queue.nack]
  steps: &unaffected
    - { call: push, do: push, queue: q, value: 1 }
    - { request: pushed, op: queue.push }
    - { answer: pushed, error: QUEUE_FULL }
    - { result: push, error: QUEUE_FULL }
    - { call: lock, do: acquire, lock: a }
    - { request: acquired, op: lock.acquire }
    - { answer: acquired }
    - { result: lock }
    - { call: release, do: release, of: lock }
    - { request: released, op: lock.release }
    - { answer: released }
    - { call: worker, do: consume, queue: q }
    - { request: first, op: queue.claim }
    - { answer: first, items: [{ token: 7 }] }
    - { told: worker, event: run, token: 7 }
    - { call: throws, do: finish, of: worker, error: the disk is full }
    - { request: nack, op: queue.nack, contains: { error: the disk is full } }
    - { answer: nack }
    - { request: second, op: queue.claim }
    - { untold: queue.push, forMs: 1 }
    - { untold: lock.acquire, forMs: 1 }

- name: a hook that throws after an operation does not affect it
  why: *why
  client: { hook: { fault: after } }
  hold: *held
  steps: *unaffected

- name: a hook that never starts an operation does not affect it
  why: *why
  client: { hook: { fault: skips } }
  hold: *held
  steps: *unaffected

- name: a hook that starts an operation twice does not affect it
  why: *why
  client: { hook: { fault: twice } }
  hold: *held
  steps: *unaffected

- name: a hook that swallows the error of an operation does not affect it
  why: *why
  client: { hook: { fault: swallows } }
  hold: *held
  steps: *unaffected
