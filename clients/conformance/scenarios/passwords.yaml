# How a client logs in with a password.

- name: a call that times out during the login says so
  why: a busy node can take seconds to verify a password although all members are running
  startsSilent: true
  client: { user: ana, password: secret, timeoutMs: 5000 }
  steps:
    - { call: write, do: put, key: a, value: "1" }
    - { result: write, error: UNAVAILABLE, outcome: not-applied, mentions: verified the password }
