"""A condition that is None is rejected, and `put` and `get` pass on their options."""

import pytest

from holdfast_client import HoldfastError

PUT = {"put": {"key": "k", "value": "new"}}

WRITES = [
    ("if_revision", lambda hf: hf.kv.put("k", "new", if_revision=None)),
    ("if_revision", lambda hf: hf.kv.delete("k", if_revision=None)),
    ("held_by", lambda hf: hf.kv.put("k", "new", held_by=None)),
    ("held_by", lambda hf: hf.kv.delete("k", held_by=None)),
    ("held_by", lambda hf: hf.kv.append("k", "new", held_by=None)),
    ("held_by", lambda hf: hf.kv.txn([PUT], held_by=None)),
    ("held_by", lambda hf: hf.queue("q").push(1, held_by=None)),
    ("held_by", lambda hf: hf.queue("q").push_all([1], held_by=None)),
    ("compare", lambda hf: hf.kv.txn([PUT], compare=None)),
    ("compare", lambda hf: hf.kv.txn([{"txn": {"success": [PUT], "compare": None}}])),
    ("if_revision", lambda hf: hf.kv.txn([{"put": {**PUT["put"], "if_revision": None}}])),
    ("prevRevision", lambda hf: hf.call("kv.put", {**PUT["put"], "prevRevision": None})),
]


def test_a_condition_that_is_none_is_rejected(holdfast):
    holdfast.kv.put("k", "old")
    for name, write in WRITES:
        with pytest.raises(HoldfastError, match=f"{name} must be"):
            write(holdfast)
    assert holdfast.kv.get("k").value == "old"


def test_get_reads_a_key_at_an_earlier_revision(holdfast):
    revision = holdfast.kv.put("k", "old").revision
    holdfast.kv.put("k", "new")
    assert holdfast.kv.get("k", revision=revision).value == "old"


def test_keep_lease_keeps_the_expiry(holdfast):
    holdfast.kv.put("k", "a", ttl=600)
    lease = holdfast.kv.get("k").lease
    holdfast.kv.put("k", "b", keep_lease=True)
    with pytest.raises(HoldfastError, match="keep_lease must be"):
        holdfast.kv.put("k", "c", keep_lease=True, ttl=600)
    entry = holdfast.kv.get("k")
    assert (entry.value, entry.lease) == ("b", lease)
