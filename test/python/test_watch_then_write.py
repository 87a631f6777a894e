"""A stream of the threaded client starts with the call, not with the first read."""


def test_a_watch_reports_a_write_that_precedes_its_first_read(holdfast):
    for number in range(50):
        changes = holdfast.kv.watch(f"own/{number}")
        holdfast.kv.put(f"own/{number}", "first")
        holdfast.kv.put(f"own/{number}", "second")
        assert next(changes).value == "first"
        changes.close()


def test_an_observer_reports_a_term_that_precedes_its_first_read(holdfast):
    election = holdfast.election("own")
    leaders = election.observe()
    election.campaign("one").release()
    assert next(leaders) is None
    assert next(leaders).value == "one"
    leaders.close()
