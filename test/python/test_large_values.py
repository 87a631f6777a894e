"""A value within the limit is sent, and a value that always fitted keeps its bytes."""

from __future__ import annotations

import json

import pytest

from holdfast_client import RAW, HoldfastError
from holdfast_client._values import VALUE_BYTES, to_json


@pytest.mark.parametrize("value", [bytes(VALUE_BYTES), "\0" * VALUE_BYTES], ids=["bytes", "text"])
def test_control_characters_do_not_fill_the_frame(holdfast, value):
    holdfast.kv.put("zeros", value)
    assert holdfast.kv.get("zeros").bytes == bytes(VALUE_BYTES)


def test_only_json_above_the_limit_is_shortened():
    fits = ["д" * ((VALUE_BYTES - 7) // 6), 1]
    assert to_json(fits) == json.dumps(fits)
    assert to_json(["д" * 300_000, "\ud800"]) == '["' + "д" * 300_000 + '","\\ud800"]'


@pytest.mark.parametrize(("count", "is_escaped"), [(2, True), (3, False)])
def test_a_batch_is_shortened_only_if_it_exceeds_a_frame(holdfast, count, is_escaped):
    values = ["д" * 210_000] * count
    holdfast.queue("large").push_all(values)
    [item] = holdfast.queue("large", RAW).claim()
    assert (json.loads(item.value), item.value.isascii()) == (values[0], is_escaped)


def test_a_batch_of_another_codec_is_never_changed(holdfast):
    with pytest.raises(HoldfastError):
        holdfast.queue("large", RAW).push_all([json.dumps("д" * 250_000).encode()] * 3)


def test_a_registry_lists_json_with_a_byte_order_mark(holdfast):
    holdfast.kv.put("api/a", '\ufeff"value"')
    assert [member.value for member in holdfast.registry("api").members().list] == ["value"]
