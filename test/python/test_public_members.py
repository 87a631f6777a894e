"""`dir()` lists the public members of each class, so a new internal cannot become public unseen."""

from __future__ import annotations

import inspect
import json
from pathlib import Path

import holdfast_client
from holdfast_client import aio

EXPECTED = Path(__file__).with_name("public_members.json")


def listed(one):
    return " ".join(name for name in dir(one) if not name.startswith("_"))


def members_of_classes():
    return {
        f"{prefix}{name}": listed(kind)
        for prefix, module in [("", holdfast_client), ("aio.", aio)]
        for name in module.__all__
        if inspect.isclass(kind := getattr(module, name))
        # The shared classes are plain values and exceptions.
        and getattr(holdfast_client, name, None) is not getattr(aio, name, None)
    }


def test_the_classes_list_only_their_public_members():
    assert members_of_classes() == json.loads(EXPECTED.read_bytes())


def test_the_internals_of_an_object_are_hidden_but_still_work(holdfast):
    held = holdfast.lock("x").acquire()
    assert listed(held.inner) == (
        "annotate asked check confirm guard is_held is_released key loss lost name on_lost "
        "on_yield_asked release remaining token"
    )
    assert "finish" not in dir(held)
    held.finish()
    assert held.is_released
