"""The pytest fixture resets tenants only if it is asked to."""

from __future__ import annotations

import pytest

from holdfast_client import connect


@pytest.mark.parametrize("resets", [False, True])
def test_the_option_resets_tenants(resets, holdfast_cluster, request, monkeypatch):
    name = f"fixture-tenants-{resets}"
    with connect(holdfast_cluster.endpoints) as earlier:
        earlier.queue(name).configure_tenants(label="tenant")
        earlier.queue(name).limit_tenant("acme", paused=True)
    if resets:
        getini = request.config.getini
        monkeypatch.setattr(
            request.config, "getini", lambda key: key == "holdfast_reset_tenants" or getini(key)
        )
    queue = request.getfixturevalue("holdfast").queue(name)
    queue.configure_tenants(label="tenant")
    queue.push("hello", labels={"tenant": "acme"})
    claimable = queue.inspect()["claimable"]
    queue.configure_tenants(off=True)
    assert claimable == (1 if resets else 0)
