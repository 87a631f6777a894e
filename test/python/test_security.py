"""TLS, users and tokens, with a node that has all of it."""

from __future__ import annotations

import os
import shlex
import subprocess
import threading
import time

import pytest
from until import until

from holdfast_client import HoldfastError, Tls, Unavailable, connect
from holdfast_pytest.cluster import free_port


@pytest.fixture(scope="module")
def node(tmp_path_factory, pytestconfig):
    """Its URL and the certificate of its CA."""
    directory = tmp_path_factory.mktemp("node")
    port, peer = free_port(), free_port()
    flags = {
        "--name": "n1",
        "--data-dir": str(directory / "data"),
        "--listen-client-urls": f"https://127.0.0.1:{port}",
        "--listen-peer-urls": f"http://127.0.0.1:{peer}",
        "--initial-cluster": f"n1=http://127.0.0.1:{peer}",
    }
    words = [word for flag in flags.items() for word in flag]
    command = [*shlex.split(os.environ["HOLDFAST_COMMAND"]), "serve", "--auto-tls", *words]
    with (directory / "log").open("w") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
    try:
        ca = directory / "data" / "tls" / "ca.crt"
        until(ca.exists)
        with connect(f"https://127.0.0.1:{port}", tls=Tls(ca_file=str(ca)), timeout=60) as hf:
            hf.ready()
            hf.call("user.add", {"user": "root", "password": "secret-of-root"})
            hf.call("user.grant", {"user": "root", "role": "root"})
            hf.call("role.add", {"role": "worker"})
            hf.call(
                "role.grant", {"role": "worker", "verbs": ["read", "write", "lock"], "prefix": ""}
            )
            hf.call("user.add", {"user": "web"})
            hf.call("user.grant", {"user": "web", "role": "worker"})
            hf.call("auth.configure", {"mode": "on"})
        yield f"https://127.0.0.1:{port}", Tls(ca_file=str(ca))
    finally:
        process.terminate()
        process.wait()


@pytest.fixture
def root(node):
    url, tls = node
    with connect(url, tls=tls, user="root", password="secret-of-root", timeout=60) as hf:
        yield hf


def test_tokens_are_exchanged_while_locks_are_held_and_keys_are_watched(node, root, tmp_path):
    url, tls = node
    path = tmp_path / "token"
    first, second = (root.call("token.create", {"user": "web"}) for _ in range(2))
    path.write_text(f"{first['token']}\n")
    with connect(url, tls=tls, token=lambda: path.read_text().strip(), ttl=6) as hf:
        held = hf.lock("x").acquire()
        live = hf.kv.live("conf/")
        changes = hf.kv.watch(prefix="conf/")
        got, waiting = [], threading.Thread(target=lambda: got.append(hf.lock("y").acquire()))
        busy = root.lock("y").acquire()
        waiting.start()
        until(lambda: root.lock("y").inspect()["waiterCount"] == 1)
        root.call("token.revoke", {"id": first["id"]})
        time.sleep(1)  # the new token comes a moment late
        path.write_text(f"{second['token']}\n")
        root.kv.put("conf/a", "1")
        assert live.until(lambda one: one.get("a"), timeout=30) == "1"
        assert next(changes).key == "conf/a"
        busy.release()
        waiting.join()
        assert not got[0].lost
        held.confirm()
        assert held.release()


def test_a_client_without_rights_learns_it_at_once(node):
    url, tls = node
    for how in ({}, {"token": "nonsense"}, {"user": "root", "password": "wrong"}):
        with connect(url, tls=tls, **how) as hf, pytest.raises(HoldfastError) as refused:
            hf.lock("x").acquire()
        assert refused.value.code in ("NOT_AUTHENTICATED", "PERMISSION_DENIED"), refused.value


def test_a_client_without_credentials_is_ready_to_log_in(node):
    url, tls = node
    with connect(url, tls=tls) as hf:
        hf.ready()


def test_an_endpoint_without_a_scheme_uses_the_tls_of_the_environment(node, monkeypatch):
    url, tls = node
    monkeypatch.setenv("HOLDFAST_CACERT", tls.ca_file)
    monkeypatch.delenv("HOLDFAST_ENDPOINTS", raising=False)
    with connect() as late, connect(url.removeprefix("https://")) as hf:
        monkeypatch.setenv("HOLDFAST_ENDPOINTS", url.removeprefix("https://"))
        late.ready()
        hf.ready()


def test_credentials_in_plain_text_despite_tls_are_reported(holdfast_cluster, caplog):
    with connect(holdfast_cluster.endpoints, tls=Tls(), token="t1") as hf:
        hf.ready()
    assert "sent unencrypted to http://" in caplog.text


def test_what_is_wrong_with_the_certificates_is_said_at_once(node):
    url, _ = node
    with connect(url) as hf, pytest.raises(Unavailable, match="not signed by a trusted CA"):
        hf.kv.get("a")
    with (
        connect(url.replace("https", "http"), timeout=2) as hf,
        pytest.raises(HoldfastError, match="TLS"),
    ):
        hf.kv.get("a")
