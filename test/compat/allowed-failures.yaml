# The tests of a release that may fail against this build. README.md describes the fields and the
# three permitted reasons. An intended change of behaviour is not one of them.
