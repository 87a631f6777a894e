"""pytest fixtures: a real Holdfast cluster for your tests.

::

    def test_only_one_charges(holdfast):            # a client of an empty cluster
        with holdfast.lock("order/7"): ...

    def test_my_service(holdfast_cluster):          # the cluster, for other programs
        start(HOLDFAST_ENDPOINTS=holdfast_cluster.endpoints)

The cluster is started once for all tests, with ``holdfast dev``. While the cluster runs,
``HOLDFAST_ENDPOINTS`` contains its endpoints. The command is taken from the variable
``HOLDFAST_COMMAND`` or the ini option ``holdfast_command``. If neither is set, the plugin looks for
the command in the package ``holdfast-server``, in the project's ``node_modules/.bin``, on the PATH,
and in the clone from which this package was installed.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    # Imported only for type checking, because pytest also loads this plugin in projects that do not
    # use it.
    from holdfast_client import Client

    from .cluster import Cluster


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("holdfast_command", "the command that runs holdfast, such as: bin/holdfast")
    parser.addini(
        "holdfast_reset_tenants",
        "turn the tenants of all queues off before each test",
        type="bool",
        default=False,
    )


@pytest.fixture(scope="session")
def holdfast_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A local three-node cluster whose data is discarded when it stops."""
    from .cluster import Cluster, command_in

    told = os.environ.get("HOLDFAST_COMMAND") or str(request.config.getini("holdfast_command"))
    command = command_in(told, request.config.rootpath)
    with Cluster(command) as cluster, pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints)
        patch.delenv("HOLDFAST_PREFERRED_ENDPOINTS", raising=False)
        yield cluster


@pytest.fixture
def holdfast(holdfast_cluster: Cluster, pytestconfig: pytest.Config) -> Iterator[Client]:
    """A client of the test cluster.

    Keys, queues, queue settings and sequences from earlier tests are removed first. Tenants are
    turned off only with the ini option ``holdfast_reset_tenants``.
    """
    from holdfast_client import connect

    with connect(holdfast_cluster.endpoints) as client:
        # A suite may supply a cluster of its own, whose method does not take the option.
        if pytestconfig.getini("holdfast_reset_tenants"):
            holdfast_cluster.empty(client, tenants=True)
        else:
            holdfast_cluster.empty(client)
        yield client
