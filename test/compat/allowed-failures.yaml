# The tests of a release that may fail against this build. README.md describes the fields and the
# three permitted reasons. An intended change of behaviour is not one of them.
- release: 0.8.0
  file: test/python/test_public_members.py
  tests:
    - "test.python.test_public_members: test_the_classes_list_only_their_public_members"
  reason: internals
  why: >-
    It requires that no class has any further method. Queue has gained configure_tenants,
    limit_tenant and tenants, and the current version of the test checks the same list with them.
- release: 0.8.0
  file: test/client/unreachable.test.ts
  tests:
    - "test/client/unreachable.test.ts: while no node runs > a client without endpoints explains after a second what to start or set"
  reason: internals
  why: >-
    It matches the wording of an error's advice, whereas programs read the error's code. The advice
    no longer uses npx, and the current version of the test checks the same error.
- release: 0.8.0
  file: clients/java/holdfast-client/src/test/java/holdfast/client/RestoreTest.java
  tests:
    - "holdfast.client.RestoreTest: holdersAreToldAndWaitersContinueOnNewLeases"
  reason: fails-on-release
  why: >-
    It revokes the waiters' old leases without waiting for the waiters to reconnect, so it sometimes
    fails with 0.8.0 too. The current version of the test waits, and checks the same results.
- release: 0.9.0
  file: test/python/test_public_members.py
  tests:
    - "test.python.test_public_members: test_the_classes_list_only_their_public_members"
  reason: internals
  why: >-
    It requires that no class has any further method. Queue has gained cancel and find, and the
    current version of the test checks the same list with them.
