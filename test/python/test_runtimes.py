"""The client in real programs: with frameworks, signals, forks, and at exit."""

from __future__ import annotations

import asyncio
import http.client
import signal
import socket
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from until import until

from holdfast_client import Unavailable, _settings, aio, connect


@contextmanager
def program(source, *args, **how):
    """Runs a script. The fixture has set HOLDFAST_ENDPOINTS for it."""
    command = [sys.executable, "-c", textwrap.dedent(source), *args]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, text=True, **pipes, **how) as process:
        try:
            yield process
        finally:
            process.kill()


def output_of(source, **how):
    with program(source, **how) as process:
        out, errors = process.communicate(timeout=60)
        assert process.returncode == 0, errors
        return out, errors


FASTAPI = """
    import asyncio, sys, uvicorn
    from fastapi import Depends, FastAPI
    from holdfast_client import aio, connect

    app, hf, async_hf = FastAPI(), connect(), aio.connect()
    report = async_hf.lock("report")

    def locked(customer: int):
        with hf.lock(f"customers/{customer}") as held:
            yield held

    @app.get("/settle/{customer}")
    def settle(held=Depends(locked)):
        return held.is_held

    @app.get("/loop")
    async def loop():
        async with report:
            return type(asyncio.get_running_loop()).__module__

    uvicorn.run(app, fd=int(sys.argv[1]), log_level="warning")
"""


def test_fastapi_under_uvicorn_with_uvloop(holdfast):
    for module in ("fastapi", "uvicorn", "uvloop"):
        pytest.importorskip(module)

    def get(path):
        connection = http.client.HTTPConnection(*listener.getsockname(), timeout=60)
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        finally:
            connection.close()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        number = listener.fileno()
        with program(FASTAPI, str(number), pass_fds=[number]), ThreadPoolExecutor(4) as pool:
            assert get("/loop") == '"uvloop"'
            assert set(pool.map(get, [f"/settle/{n}" for n in range(20)])) == {"true"}
            until(lambda: not list(holdfast.locks()))


GEVENT = """
    from gevent import monkey; monkey.patch_all()
    import os, time, django, gevent, gevent.event
    from django.conf import settings
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
    django.setup()
    from django.db import connection
    from holdfast_client import connect

    def query(*_):
        connection.cursor().execute("select 1")
        assert gevent.get_hub() is hub, "application code must stay in the main thread"

    hub, hf = gevent.get_hub(), connect()
    lock, inside = hf.lock("x"), []

    def contend():
        with lock:
            inside.append(1)
            gevent.sleep(0)
            query()
            assert inside.pop() and not inside

    gevent.joinall([gevent.spawn(contend) for _ in range(5)], raise_error=True)
    by_name = os.environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "localhost")
    with connect(by_name) as second:
        second.queue("orders").push_all(range(3))
    done = []
    hf.queue("orders").work(lambda item: done.append(query()), concurrency=2, until_empty=True)
    assert len(done) == 3

    live, changed = hf.kv.live("conf/"), gevent.event.Event()
    live.on_change(lambda _names: (query(), changed.set()))
    gevent.spawn(hf.kv.put, "conf/a", "1")
    assert live.until(len, timeout=30) and changed.wait(30)

    # The timeout expires while the block does not yield, so it interrupts the release.
    timeout = gevent.Timeout(0.01)
    try:
        with lock:
            timeout.start()
            monkey.get_original("time", "sleep")(0.03)
        gevent.sleep(30)
    except gevent.Timeout:
        pass
    hf.lock("x").acquire(timeout=30).release()

    # gevent would install its handler only after the fork, and miss a child that exits quickly.
    hub.loop.install_sigchld()
    child = os.fork()
    if child == 0:
        os._exit(0 if hf.lock("x").acquire(timeout=30).release() else 1)
    assert os.waitpid(child, 0)[1] == 0
    hf.lock("left").acquire()
"""


def test_django_under_gevent(holdfast):
    for module in ("django", "gevent"):
        pytest.importorskip(module)
    assert "Traceback" not in output_of(GEVENT)[1]
    assert not holdfast.lock("left").locked()


@pytest.mark.skipif(
    (3, 12) <= sys.version_info < (3, 12, 3), reason="cannot start threads after the main thread"
)
def test_threads_keep_working_after_the_main_thread_has_returned(holdfast):
    holdfast.queue("orders").push_all(range(3))
    source = """
        import os, threading
        from holdfast_client import connect

        def work():
            threading.main_thread().join()
            hf = connect(os.environ["HOLDFAST_ENDPOINTS"].replace("127.0.0.1", "localhost"))
            hf.queue("orders").work(lambda item: print(item.value), until_empty=True)

        threading.Thread(target=work).start()
    """
    assert output_of(source)[0].split() == ["0", "1", "2"]


HOLDERS = {
    "threads": """
        import time
        from holdfast_client import connect
        with connect(ttl=600, close_on_signal=True).lock("x"):
            print("held", flush=True)
            time.sleep(600)
    """,
    "asyncio": """
        import asyncio
        from holdfast_client import aio
        async def main():
            async with aio.connect(ttl=600, close_on_signal=True) as hf, hf.lock("x"):
                print("held", flush=True)
                await asyncio.sleep(600)
        asyncio.run(main())
    """,
}


@pytest.mark.parametrize("kind", HOLDERS)
def test_close_on_signal_releases_the_lock_before_the_process_dies(holdfast, kind):
    with program(HOLDERS[kind]) as holder:
        assert holder.stdout.readline() == "held\n"
        holder.terminate()
        assert holder.wait(30) == -signal.SIGTERM
    until(lambda: not holdfast.lock("x").locked())


def test_close_on_signal_lets_a_leader_in_the_main_thread_stop(holdfast):
    source = """
        import time
        from holdfast_client import connect
        hf, other = (connect(ttl=600, close_on_signal=True) for _ in range(2))
        def lead(leadership):
            print(leadership.lost, flush=True)
            while not leadership.lost:
                time.sleep(0.01)
            hf.kv.put("led", "yes", held_by=leadership)
            other.kv.put("held", "yes", held_by=held)
        with other.lock("y") as held:
            hf.election("x").run_while_leading("me", lead)
    """
    with program(source) as leader:
        assert leader.stdout.readline() == "False\n"
        leader.terminate()
        assert leader.wait(30) == -signal.SIGTERM
    assert holdfast.kv.get("led")
    assert holdfast.kv.get("held")
    assert not holdfast.lock("x").locked()


def test_close_on_signal_exits_a_process_1_which_its_own_signal_cannot_kill(holdfast):
    as_process_1 = "import os\nos.getpid = lambda: 1\nos.kill = lambda *_: None\n"
    with program(as_process_1 + textwrap.dedent(HOLDERS["threads"])) as holder:
        assert holder.stdout.readline() == "held\n"
        holder.terminate()
        assert holder.wait(30) == 128 + signal.SIGTERM


def test_a_multiprocessing_child_releases_its_locks_at_exit(holdfast):
    output_of("""
        import multiprocessing
        from holdfast_client import connect
        hf = connect(ttl=600)
        child = multiprocessing.get_context("fork").Process(target=hf.lock("x").acquire)
        child.start()
        child.join()
        assert child.exitcode == 0
    """)
    assert not holdfast.lock("x").locked()


def test_an_unclosed_asyncio_client_releases_its_locks_with_its_loop(holdfast):
    hf = aio.connect(ttl=600)
    for _ in range(2):
        asyncio.run(hf.lock("x").acquire(timeout=30))
        assert not holdfast.lock("x").locked()


def test_an_asyncio_job_may_be_declared_before_the_loop_runs(holdfast):
    hf = aio.connect()

    @hf.job("job", every=1)
    async def job(run):
        await run.done()
        asyncio.ensure_future(hf.close())

    asyncio.run(asyncio.wait_for(hf.run_forever(), 30))
    assert holdfast.call("slot.list", {"job": "job"})["runs"][0]["state"] == "done"


def test_a_script_with_only_a_job_says_why_it_exits(holdfast):
    source = """
        from holdfast_client import connect
        hf = connect()
        hf.job("nightly", every="1d")(lambda run: None)
    """
    assert "(nightly); call run_forever()" in output_of(source)[1]


def test_a_forked_process_does_not_inherit_scheduled_jobs(holdfast):
    source = """
        import os, threading
        from holdfast_client import connect
        hf = connect()
        hf.job("forked", every=1)(lambda run: hf.kv.put(f"ran/{os.getpid()}", ""))
        hf.start_jobs()
        closed, close = os.pipe()
        if os.fork() == 0:
            hf.kv.get("x")
            os.read(closed, 1)
            # The parent has stopped, so an inherited job would get the next run.
            runs, stop = [], threading.Event()
            def count(run):
                runs.append(run)
                if len(runs) == 2:
                    stop.set()
            hf.job("clock", every=1).work(count, stop=stop)
            os._exit(0 if hf.kv.get(f"ran/{os.getpid()}") is None else 1)
        hf.close()
        os.write(close, b"x")
        assert os.wait()[1] == 0
    """
    output_of(source)


def test_listeners_keep_working_in_a_forked_process(holdfast):
    output_of("""
        import os, threading
        from holdfast_client import connect
        hf, changed = connect(), threading.Event()
        live = hf.kv.live("conf/")
        live.on_change(lambda _names: changed.set())
        if os.fork() == 0:
            hf.kv.put("conf/a", "1")
            os._exit(0 if changed.wait(20) else 1)
        assert os.wait()[1] == 0
    """)


def test_a_lock_lost_to_the_gil_says_so(holdfast):
    source = """
        import ctypes
        from holdfast_client import LockLost, connect
        try:
            with connect(ttl=2, margin=1).lock("x"):
                ctypes.PyDLL(None).usleep(1_100_000)
        except LockLost as error:
            print(error)
    """
    assert "held the GIL" in output_of(source)[0]


def test_a_client_created_before_the_fixture_uses_its_cluster(holdfast, monkeypatch):
    with monkeypatch.context() as patch:
        patch.delenv("HOLDFAST_ENDPOINTS")
        hf = connect()
    # Checked first, so that a failure does not dial the default ports.
    assert hf._settings.at_first_use().urls == holdfast._settings.urls
    with hf:
        hf.kv.put("a", "1")
    assert holdfast.kv.get("a").value == "1"


def test_emptying_the_cluster_resets_the_settings_of_queues(holdfast, holdfast_cluster):
    defaults = holdfast.queue("orders").inspect()["settings"]
    holdfast.queue("orders").configure(paused=True, maxClaimed=1, maxRunMs=5000)
    holdfast_cluster.empty(holdfast)
    assert holdfast.queue("orders").inspect()["settings"] == defaults


def test_waiting_for_a_lock_without_a_cluster_says_how_to_start_one(monkeypatch):
    monkeypatch.delenv("HOLDFAST_ENDPOINTS", raising=False)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        monkeypatch.setattr(_settings, "LOCAL", [f"127.0.0.1:{reserved.getsockname()[1]}"])
        with connect(timeout=0.8) as hf, pytest.raises(Unavailable, match="holdfast dev"):
            hf.lock("x").acquire(timeout=0.8)


def test_sys_exit_in_a_signal_handler_lets_the_running_item_finish(holdfast):
    holdfast.queue("q").push(1)
    source = """
        import signal, sys
        from holdfast_client import connect
        def leave(*_):
            print("stopping", flush=True)
            sys.exit(0)
        def handle(item):
            print("working", flush=True)
            sys.stdin.readline()
        signal.signal(signal.SIGTERM, leave)
        connect().queue("q").work(handle)
    """
    with program(source) as worker:
        assert worker.stdout.readline() == "working\n"
        worker.terminate()
        assert worker.stdout.readline() == "stopping\n"
        worker.communicate("\n", timeout=30)
        assert worker.returncode == 0
    left = holdfast.queue("q").inspect()
    assert (left["ready"], left["claimed"], left["delayed"]) == (0, 0, 0)
