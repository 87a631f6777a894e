"""Member discovery on a virtual clock. test/e2e/discovery.test.ts replaces real members."""

import json
import ssl
from pathlib import Path

import pytest
from fake_platform import FakePlatform

from holdfast_client import HoldfastError, Tls, aio
from holdfast_client._core.address_rules import AddressRules, patterns_of
from holdfast_client._core.call import Call
from holdfast_client._core.discovery import Memory
from holdfast_client._core.endpoints import urls_of
from holdfast_client._core.engine import Engine

CASES = json.loads((Path(__file__).parents[1] / "client/advertised-addresses.json").read_text())


@pytest.mark.parametrize("case", CASES, ids=str)
def test_addresses_are_judged_as_in_typescript(case):
    urls = urls_of(case.get("endpoints", "a.example"))
    patterns = patterns_of(case.get("discover", True))
    facts = ("secret" in case, "certificate" in case, lambda: "verified" in case)
    verdict = AddressRules(urls, patterns, *facts).judge(case["url"], urls[0])
    assert isinstance(verdict, str) == ("skipped" in case)
    assert case.get("skipped", "") in str(verdict)


@pytest.mark.parametrize("bad", ["*", "10.0.0.0/33", "a.example/8", "http://a", "a:1", [], 1])
def test_the_option_rejects_anything_that_is_not_a_host(bad):
    with pytest.raises(HoldfastError, match=r"^discover.* must be True, False"):
        aio.connect("a", discover=bad)


def test_only_a_private_ca_or_a_server_name_identifies_the_cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("HOLDFAST_DISCOVER", "TRUE\r")
    private, public = tmp_path / "private", tmp_path / "public"
    private.write_text("-----BEGIN CERTIFICATE-----\n")
    public.write_text("-----BEGIN CERTIFICATE-----\n" * 100)
    unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE

    def follows(tls):
        rules = aio.connect("https://a", tls=tls, token="t")._settings.address_rules()
        return not isinstance(rules.judge("https://b", rules.configured[0]), str)

    assert all(map(follows, [Tls(str(private)), Tls(server_name="db.example")]))
    assert not any(map(follows, [Tls(), Tls(str(public)), unverified]))
    assert aio.connect("a", discover=False)._settings.address_rules() is None


class Connection:
    partial_bytes = 0

    def __init__(self, world, url, events):
        self.world, self.events, self.host = world, events, url.split("/")[2].split(":")[0]
        self.is_open = self.host not in world.down
        world.soon(events.on_open if self.is_open else lambda: events.on_close("refused", None))

    def send(self, frame):
        self.tell(*(self.world.reply(self.host, one) for one in json.loads(frame)))

    def tell(self, *messages):
        self.world.soon(lambda: self.events.on_frame(json.dumps(messages).encode()))

    def close(self):
        self.is_open = False


class World(FakePlatform):
    """Nodes with one-letter names, and a client that is configured with the node a."""

    def __init__(self, members, *, has_secret=False, memory=None, down="", refusal=None):
        super().__init__()
        self.members, self.down, self.refusal = members, set(down), refusal
        self.foreign, self.isolated, self.connections = "", "", []
        self.taken_over = ""
        self.memory = memory or Memory()
        self.engine = Engine(self, urls_of("a"))
        rules = AddressRules(urls_of("a"), [], has_secret, False, lambda: False)
        self.engine.discover(rules, self.memory)
        self.engine.requests.run(Call("kv.get", {"key": "k"}, lambda _ok, _error: None), 1000)
        self.pass_time(100)

    def random(self):
        return 0.001

    def dial(self, url, events):
        self.connections.append(Connection(self, url, events))
        return self.connections[-1]

    def reply(self, host, message):
        own = {
            "clusterId": "other" if host in self.foreign + self.taken_over else "c",
            "nodeId": "stranger" if host in self.foreign else host,
            "leader": "a",
        }
        paced = {"paceMs": 1000, "serving": host not in self.isolated}
        if "hello" in message:
            return {"welcome": {**own, **paced}}
        if "probe" in message:
            return {"id": message["probe"], "ok": paced}
        if message["op"] == "cluster.status" and self.refusal:
            return {"id": message["id"], "error": {"code": self.refusal, "message": self.refusal}}
        members = [
            {"id": m, "name": m, "role": "voter", "clientUrls": [f"http://{m}"]}
            for m in self.members
        ]
        state = "no-quorum" if host in self.isolated else "ready"
        return {"id": message["id"], "ok": {**own, "state": state, "members": members}}

    @property
    def connected_to(self):
        return "".join(one.host for one in self.connections if one.is_open)

    def stop_node(self):
        self.down.add(self.connected_to)
        self.connections[-1].events.on_close("cut", None)
        self.pass_time(2000)


def test_an_idle_client_follows_one_replacement_after_another():
    world = World("a")
    for members in ("ab", "bc", "cd"):
        world.members = members
        world.connections[-1].tell({"event": "membersChanged"})
        world.pass_time(1000)
        world.stop_node()
        assert world.connected_to == members[1]
    world.down.remove("a")
    world.stop_node()
    assert world.connected_to == "a"


def test_a_skipped_address_is_reported_once_and_never_dialled(caplog):
    world = World("ab", has_secret=True)
    world.pass_time(100_000)
    world.stop_node()
    assert {one.host for one in world.connections} == {"a"}
    assert caplog.text.count('skipped the address "http://b" of member b: credentials') == 1


def test_a_denied_listing_is_reported_once(caplog):
    world = World("ab", refusal="PERMISSION_DENIED")
    world.pass_time(100_000)
    assert (world.connected_to, caplog.text.count("cannot discover the members")) == ("a", 1)


def test_an_idle_client_leaves_an_isolated_node():
    world = World("ab")
    world.isolated = "a"
    world.pass_time(40_000)
    assert world.connected_to == "b"


def test_another_cluster_is_accepted_only_after_30_s_and_at_a_configured_endpoint():
    world = World("abc")
    world.foreign = "ab"
    world.stop_node()
    assert world.connected_to == "c"
    world.down.remove("a")
    world.stop_node()
    world.pass_time(25_000)
    assert world.connected_to == ""
    world.down.add("a")
    world.pass_time(10_000)
    assert world.connected_to == ""
    world.down.remove("a")
    world.pass_time(5000)
    assert world.connected_to == "a"


def test_a_client_follows_a_member_that_has_taken_over_under_a_new_cluster_id():
    world = World("ab")
    world.taken_over = "b"
    world.stop_node()
    assert world.connected_to == "b"


def test_a_forked_process_starts_with_the_members_that_its_parent_knew():
    assert World("bc", memory=World("ab").memory, down="a").connected_to == "b"
