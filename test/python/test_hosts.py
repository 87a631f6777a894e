"""The client in hosts that skip Python's fork hooks, or replace its clock."""

from __future__ import annotations

import http.client
import os
import signal
import socket
import subprocess
import sys

from freezegun import freeze_time
from until import PATIENCE, until

from holdfast_client import connect

APPLICATION = """
from holdfast_client import connect

hf, used_by_master = connect(ttl=600), connect()
used_by_master.ready()
inherited = hf.lock("master").acquire()

def application(environ, start):
    state = hf.state
    held = hf.lock("worker").acquire()
    used_by_master.close()
    start("200 OK", [])
    return [f"{state} {inherited.is_held} {held.is_held}".encode()]
"""


def test_uwsgi_worker_gets_its_own_connection(holdfast, tmp_path):
    (tmp_path / "app.py").write_text(APPLICATION)
    command = [sys.executable, "-c", "import pyuwsgi, sys; pyuwsgi.run(sys.argv[1:])"]
    command += ["--master", "--enable-threads", "--need-app", "--wsgi-file", "app.py"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        command += ["--http-socket", f"fd://{listener.fileno()}"]
        how = {"cwd": tmp_path, "pass_fds": [listener.fileno()], "start_new_session": True}
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, **how) as server:
            browser = http.client.HTTPConnection(*listener.getsockname(), timeout=PATIENCE)
            try:
                browser.request("GET", "/")
                assert browser.getresponse().read() == b"connecting False True"
                holders = [
                    holdfast.lock(one).inspect()["holders"][0] for one in ("master", "worker")
                ]
                assert holders[0]["lease"] != holders[1]["lease"]
            finally:
                browser.close()
                os.killpg(server.pid, signal.SIGKILL)


def wait_for_renewal(held):
    """Waits in real time, even if the clock is frozen. Raises if the lock is lost first."""
    readings = [held.remaining]

    def is_renewed():
        held.check()
        readings.append(held.remaining)
        return readings[-1] > readings[-2]

    until(is_renewed)


def test_lease_is_renewed_during_and_after_freeze_time(holdfast):
    with connect(ttl=6) as hf:
        with freeze_time("2020-01-01") as frozen:
            held = hf.lock("frozen").acquire()
            wait_for_renewal(held)
            frozen.tick(86_400)
            held.confirm()
        wait_for_renewal(held)
