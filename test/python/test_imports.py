"""The modules of the client import each other without cycles, even for type annotations."""

from __future__ import annotations

import ast
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import pytest

import holdfast_client

SOURCE = Path(holdfast_client.__file__).parent


def imports_of(path):
    package = ".".join(path.relative_to(SOURCE.parent).parts[:-1])
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.ImportFrom):
            module = resolve_name("." * node.level + (node.module or ""), package)
            yield module
            yield from (f"{module}.{alias.name}" for alias in node.names)
        elif isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)


@pytest.mark.parametrize("package", ["_aio", "_sync"])
def test_there_are_no_import_cycles_in(package):
    paths = list((SOURCE / package).glob("*.py"))
    graph = {f"holdfast_client.{package}.{path.stem}": set(imports_of(path)) for path in paths}
    assert any(graph.keys() & imported for imported in graph.values())
    TopologicalSorter(graph).prepare()  # Raises CycleError, which lists the cycle.
