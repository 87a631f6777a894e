"""A client stays in the namespace that its endpoints select. See also namespaces.yaml."""

from __future__ import annotations

import asyncio
import re

import pytest
from fake_cluster import World

from holdfast_client import HoldfastError, NamespaceInUse, aio, connect
from holdfast_client._core.address_rules import address_of
from holdfast_client._core.call import Call
from holdfast_client._core.endpoints import urls_of


def inside(cluster, namespace):
    return ",".join(f"{url}/ns/{namespace}" for url in cluster.endpoints.split(","))


@pytest.mark.parametrize(
    ("endpoints", "namespace"),
    [
        ("a,b/", None),
        ("a/ns/Team/b_1.x-y, wss://[::1]:1/ns/Team/b_1.x-y", "Team/b_1.x-y"),
        ("a/ns/ns/V1/v1x/...", "ns/V1/v1x/..."),
        ("a/ns/" + "x" * 127, "x" * 127),
    ],
)
def test_the_path_selects_the_namespace(endpoints, namespace):
    assert connect(endpoints).namespace == aio.connect(endpoints).namespace == namespace


@pytest.mark.parametrize(
    ("endpoints", "cause"),
    [
        *((f"a{path}", "must select a namespace") for path in ["/x", "/NS/x", "//"]),
        *((f"a/ns/{path}", "must not be empty") for path in ["/x", "x//y", "x/", ""]),
        *((f"a/ns/x/{segment}", f'must not be "{segment}"') for segment in [".", "..", "v1"]),
        *((f"a/ns/{path}", "may contain only") for path in ["%41", "é", "x y", "x\n/y", "x\\y"]),
        *((f"a{end}", "query or a fragment") for end in ["?", "#/ns/x", "/ns/x?y", "/ns/x#"]),
        ("a/ns/" + "x" * 128, "at most 127"),
        *((both, "the same path") for both in ["a/ns/x,b", "a,a/ns/x", "a/ns/x,b/ns/X"]),
    ],
)
def test_an_invalid_path_is_rejected_with_its_cause(endpoints, cause):
    with pytest.raises(HoldfastError, match=re.escape(cause)):
        connect(endpoints)


def test_a_preferred_endpoint_may_omit_the_path_but_not_change_it():
    client = connect("a/ns/X,b/ns/X,c/ns/X", preferred_endpoints="B,c/ns/X")
    assert client._settings.preferred == urls_of("b,c")
    for endpoints in ("a/ns/X", "a"):
        with pytest.raises(HoldfastError, match='"http://a:2379/ns/x" is not'):
            connect(endpoints, preferred_endpoints="a/ns/x")


def test_a_member_cannot_advertise_a_namespace():
    assert address_of("http://a/ns/x") is None


def test_a_busy_client_rarely_dials_a_leader_that_rejects_it():
    world, dialled = World(), []
    dial, reply = world.dial, world.reply

    def led_by_node1(node, message):
        answer = reply(node, message)
        if message.get("op") == "cluster.status":
            members = [{"id": "1", "clientUrls": ["http://node1:1"]}]
            answer["ok"].update(nodeId="0", leader="1", members=members)
        return answer

    world.states[1], world.reply = "down", led_by_node1
    world.dial = lambda url, events: dialled.append(url) or dial(url, events)
    engine = world.client()
    for _ in range(100):
        for _ in range(50):
            engine.requests.run(Call("kv.get", {"key": "k"}, lambda _ok, _error: None), 1000)
        world.pass_time(1000)
    assert dialled == urls_of("node0:1" + ",node1:1" * 4)


def test_two_namespaces_share_no_names_and_are_cleared_separately(holdfast_cluster):
    one, other = (connect(inside(holdfast_cluster, name)) for name in ("Ci", "ci"))
    with one, other:
        one.lock("a").acquire()
        held = other.lock("a", wait=0).acquire()
        assert [hf.sequence("n").next() for hf in (one, one, other)] == [1, 2, 1]
        with pytest.raises(NamespaceInUse) as raised:
            one.clear_namespace()
        assert (raised.value.details["locks"], raised.value.outcome) == (1, "not-applied")
        deleted = one.clear_namespace(force=True)
        assert (deleted["locks"], deleted["sequences"]) == (1, 1)
        assert [hf.sequence("n").next() for hf in (one, other)] == [1, 2]
        assert held.release()


def test_a_namespace_from_a_late_variable_outlasts_the_variable(
    holdfast, holdfast_cluster, monkeypatch
):
    monkeypatch.delenv("HOLDFAST_ENDPOINTS")
    client = aio.connect()
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", inside(holdfast_cluster, "late"))
    assert client.namespace == "late"

    async def put(key):
        await client.kv.put(key, "1")

    asyncio.run(put("a"))
    monkeypatch.setenv("HOLDFAST_ENDPOINTS", holdfast_cluster.endpoints)
    asyncio.run(put("b"))  # A new event loop connects again, as a forked process does.
    assert client.namespace == "late"
    assert all(holdfast.kv.get(key) for key in ("late/a", "late/b"))
