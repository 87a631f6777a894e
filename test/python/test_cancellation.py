"""A task's cancellation takes effect even if it coincides with a response."""

from __future__ import annotations

import asyncio

from holdfast_client import aio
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
