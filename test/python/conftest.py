"""The cluster of these tests is that of this checkout. The fixture `work` needs no cluster."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest
from work_forms import AsyncioWork, ThreadedWork

ROOT = Path(__file__).parents[2]
os.environ.setdefault(
    "HOLDFAST_COMMAND", f"{shutil.which('node') or 'node'} {ROOT / 'dist/cjs/holdfast.cjs'}"
)


@pytest.fixture(params=[ThreadedWork, AsyncioWork], ids=["threads", "asyncio"])
def work(request, monkeypatch):
    work = request.param(monkeypatch)
    work.connect()
    yield work
    work.end()
