# The tests of a release that may fail against this build. README.md describes the fields and the
# three permitted reasons. An intended change of behaviour is not one of them.
- release: 0.9.0
  file: test/python/test_public_members.py
  tests:
    - "test.python.test_public_members: test_the_classes_list_only_their_public_members"
  reason: internals
  why: >-
    It requires that no class has any further method. Queue has gained cancel and find, and the
    current version of the test checks the same list with them.
- release: 0.10.0
  file: test/python/test_public_members.py
  tests:
    - "test.python.test_public_members: test_the_classes_list_only_their_public_members"
  reason: internals
  why: >-
    It requires that no class has any further method. Queue has gained get, and the current version
    of the test checks the same list with it.
