"""The default codec fails on a number that overflows, or that is whole and would be rounded."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from holdfast_client import JSON, Client

VECTORS = json.loads((Path(__file__).parents[2] / "clients/conformance/numbers.json").read_bytes())


@pytest.mark.parametrize(("text", "double"), [(one["json"], one["double"]) for one in VECTORS])
def test_numbers_match_the_published_vectors(text: str, double: str | None) -> None:
    data = f'{{"a": [{text}]}}'.encode()
    if double is None:
        with pytest.raises(ValueError, match="does not fit"):
            JSON.decode(data)
    else:
        assert repr(JSON.decode(data)) == repr({"a": [float(double)]})


def test_a_number_with_a_million_digits_is_checked_and_shortened_in_the_error() -> None:
    zeros = "0" * 1_000_000
    for rest in (f".{zeros}", f"{zeros}e-1000000", f"e{zeros}", f"e1{zeros}"):
        with pytest.raises(ValueError, match=r"^the number .{43} does not fit"):
            JSON.decode(f"9007199254740993{rest}".encode())


@pytest.mark.parametrize("key", [1, -1.5, 1e100, True, None])
def test_keys_that_become_equal_are_rejected(key: object) -> None:
    assert JSON.encode([{key: 1, "a": 2}])
    with pytest.raises(ValueError, match="equal in JSON"):
        JSON.encode([{key: 1, json.dumps(key): 2}])


def test_a_byte_order_mark_is_ignored() -> None:
    assert JSON.decode("\ufeff[1.5]".encode()) == [1.5]


def test_a_registry_skips_an_instance_whose_number_would_be_rounded(holdfast: Client) -> None:
    holdfast.kv.put("shards/a", "9007199254740993.0")
    holdfast.kv.put("shards/b", "1e23")
    assert [one.value for one in holdfast.registry("shards").members().list] == [1e23]
