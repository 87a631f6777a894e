# How a client sends the names that it is given.

- name: a long key with a byte order mark is rejected, or keeps its mark
  why: a client that drops the mark would use another key or lock than the other clients
  storesKeys: true
  steps:
    - { store: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx, value: 1 }
    - call: write
      do: put
      key: "\uFEFFxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
      value: "2"
    - { result: write, orError: INVALID_PARAMETER }
    - { stored: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx, json: 1 }
