"""A task's cancellation takes effect even if it coincides with a response."""

from __future__ import annotations

import asyncio

import pytest

from holdfast_client import Unavailable, aio
from holdfast_client._aio.session import Session


def test_a_task_that_is_cancelled_as_its_session_opens_takes_no_lock(holdfast, monkeypatch):
    granted = Session._granted

    async def main():
        async with aio.connect() as hf:
            task = asyncio.ensure_future(hf.lock("x").acquire())

            def cancel(session, granting):
                granted(session, granting)
                task.cancel()

            monkeypatch.setattr(Session, "_granted", cancel)
            await asyncio.wait([task])
            assert task.cancelled()
            assert not await hf.lock("x").locked()

    asyncio.run(main())


def test_a_cancelled_task_stays_cancelled_if_its_session_closes_meanwhile(holdfast, monkeypatch):
    async def main():
        opening = asyncio.Event()

        async def grant(_session):
            opening.set()
            await asyncio.Event().wait()

        monkeypatch.setattr(Session, "_grant", grant)
        async with aio.connect() as hf:
            session = hf.session()
            cancelled, other = (asyncio.ensure_future(session.lock(n).acquire()) for n in "xy")
            await opening.wait()
            await session.close()
            cancelled.cancel()
            await asyncio.wait([cancelled, other])
            assert cancelled.cancelled()
            with pytest.raises(Unavailable):
                other.result()

    asyncio.run(main())
