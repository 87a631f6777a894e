# How a client handles the rotation of its token file.

- name: a call whose token is rejected is retried with the new token
  why: the old token has expired since the connection was opened
  client: { token: t1 }
  steps:
    - { call: one, do: put, key: a, value: "1" }
    - { result: one }
    - { token: t2 }
    - { refuse: t1 }
    - { call: two, do: put, key: a, value: "2" }
    - { result: two }
    - { hello: 2, token: t2 }

- name: a lock stays held while the token is rotated
  why: rotation must not interrupt the work
  client: { token: t1, ttlMs: 6000 }
  steps:
    - { call: lock, do: acquire, lock: a }
    - { result: lock }
    - { refuse: t1 }
    - { token: t2 }
    - { pause: 7000 }
    - { call: release, do: release, of: lock }
    - { result: release, ok: { value: true } }
