"""Starts and stops a local cluster for tests."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading
from importlib import metadata
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Any
from urllib.parse import urlparse
from urllib.request import url2pathname

if TYPE_CHECKING:
    from holdfast_client import Client

END_WITHIN = 20
_IS_WINDOWS = sys.platform == "win32"
_NAME = "holdfast.cmd" if _IS_WINDOWS else "holdfast"
#: Windows has no SIGKILL, and kills a process for SIGTERM.
_KILL = getattr(signal, "SIGKILL", signal.SIGTERM)
_BACK = re.compile(r"(\w+) is back as pid (\d+)")
_MISSING = (
    "the `holdfast` command was not found. Install the wheel holdfast-server, which `npm run "
    "package` builds in a clone of the Holdfast repository, or set HOLDFAST_COMMAND (or the ini "
    "option holdfast_command) to the path of the command"
)
#: Tests are not expected to configure this queue, so its settings are the defaults.
_UNUSED_QUEUE = "holdfast/unused"
#: The settings that the defaults omit, with the values that turn them off.
_OFF: dict[str, Any] = {"rateLimit": 0, "keepDeadMs": 0, "priorityLabel": ""}


def command_in(told: str, root: Path) -> list[str]:
    if told:
        return _windows_words(told) if _IS_WINDOWS else shlex.split(told)
    found = (
        _from_wheel()
        or _installed_above(root)
        or shutil.which(_NAME)
        or _installed_above(_source())
    )
    if found is None:
        raise RuntimeError(_MISSING)
    return [found]


def _windows_words(told: str) -> list[str]:
    """Splits a command whose backslashes separate the parts of paths."""
    words = shlex.shlex(told, posix=True)
    words.whitespace_split, words.escape, words.commenters = True, "", ""
    program, *rest = words
    # Windows adds only ".exe" to a name, and npm puts a shell script beside each batch file.
    found = (shutil.which(program + ending) for ending in (".exe", ".cmd", ".bat"))
    return [next(filter(None, found), program), *rest]


def _from_wheel() -> str | None:
    """Returns the executable of holdfast-server, even if its environment is not activated."""
    try:
        files = metadata.files("holdfast-server") or []
    except metadata.PackageNotFoundError:
        return None
    programs = (Path(file.locate()).resolve() for file in files if file.name == "holdfast")
    return next((str(program) for program in programs if program.is_file()), None)


def _installed_above(start: Path) -> str | None:
    programs = (one / "node_modules" / ".bin" / _NAME for one in (start, *start.parents))
    return next((str(program) for program in programs if program.exists()), None)


def _source() -> Path:
    """Returns the directory from which pip installed this package.

    If that directory is unknown, returns the package's own location.
    """
    try:
        recorded = metadata.distribution("holdfast-client").read_text("direct_url.json")
    except metadata.PackageNotFoundError:
        recorded = None
    url = urlparse(json.loads(recorded or "{}").get("url", ""))
    return Path(url2pathname(url.path)) if url.scheme == "file" else Path(__file__).parent


def _listed(client: Client, op: str, field: str, key: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    after = None
    while True:
        page = client.call(op, {"after": after})
        found += page[field]
        if not page.get("more"):
            return found
        after = page.get("next") or found[-1][key]


def free_port() -> int:
    with socket.socket() as one:
        one.bind(("127.0.0.1", 0))
        return int(one.getsockname()[1])


class Cluster:
    """A three-node cluster. A node that is killed is restarted automatically."""

    def __init__(self, command: list[str]) -> None:
        self._pids: dict[str, int] = {}
        # The cluster stops when its input closes, which happens even if this process is killed.
        line = self._start(command, "--until-stdin-closes")
        # A wrapper such as `docker run` may not pass the input on.
        if not line and self._process.wait() == 0:
            line = self._start(command)
        if not line:
            code = self._process.wait()
            raise RuntimeError(f"{shlex.join(command)} dev exited with status {code}")
        told: dict[str, Any] = json.loads(line)
        self._nodes: dict[str, str] = {f"n{i + 1}": url for i, url in enumerate(told["endpoints"])}
        self._pids.update(zip(self._nodes, told["pids"]))
        #: The value to pass to `connect`, or to other programs in ``HOLDFAST_ENDPOINTS``.
        self.endpoints: str = ",".join(told["endpoints"])

    def _start(self, command: list[str], *flags: str) -> str:
        """Returns the first line of the cluster's output, or "" if the command has exited."""
        # A separate process group ensures that Ctrl-C stops the tests before the cluster.
        self._process: subprocess.Popen[str] = subprocess.Popen(
            [*command, "dev", "--memory", "--port", "0", "--json", *flags],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            errors="replace",
            start_new_session=True,
            creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        if sys.platform != "win32":
            # A child that a test has forked would keep the input open.
            os.register_at_fork(after_in_child=self._process.stdin.close)
        listener = threading.Thread(target=self._listen, daemon=True)
        listener.start()
        line: str = self._process.stdout.readline()
        if not line:
            self._process.wait()
            listener.join(1)
            # Closing would block while a wrapper's child keeps stderr open.
            if not listener.is_alive():
                self.close()
        return line

    def kill_leader(self, client: Client) -> str:
        """Kills the leader's process and returns its endpoint."""
        from holdfast_client import connect

        leader = client.call("cluster.status").get("leader")
        for name, endpoint in self._nodes.items():
            with connect(endpoint, discover=False) as one:
                if one.call("cluster.status")["nodeId"] == leader:
                    os.kill(self._pids[name], _KILL)
                    return endpoint
        raise RuntimeError("the cluster currently has no leader")

    def _listen(self) -> None:
        """Forwards the cluster's stderr and records the new pids of restarted nodes."""
        for line in self._process.stderr or ():
            back = _BACK.match(line)
            if back is None:
                sys.stderr.write(line)
            else:
                self._pids[back[1]] = int(back[2])

    def empty(self, client: Client, *, tenants: bool = False) -> None:
        """Deletes keys, queues, sequences and jobs. Locks are released.

        With ``tenants``, also turns tenants off, which deletes their limits, pauses and used rates.
        """
        client.call("kv.delete", {"prefix": "", "locks": True})
        for listed in _listed(client, "queue.list", "queues", "name"):
            queue = client.queue(listed["name"])
            queue.purge("all")
            if tenants and "tenantSettings" in listed:
                queue.configure_tenants(off=True)
            off = {name: value for name, value in _OFF.items() if name in listed["settings"]}
            queue.configure(**client.queue(_UNUSED_QUEUE).inspect()["settings"], **off)
        for one in _listed(client, "sequence.list", "sequences", "name"):
            client.sequence(one["name"]).drop(one["nextNumber"])
        defined = [job["job"] for job in client.jobs(runs=0) if "definition" in job]
        for name in defined:
            client.schedule(name).forget()
        for job in _listed(client, "slot.jobs", "jobs", "job"):
            client.call("slot.forget", {"job": job["job"]})

    def close(self) -> None:
        assert self._process.stdin is not None
        self._process.stdin.close()
        if self._process.poll() is None:
            if sys.platform != "win32":
                # The cluster may have been started without the flag.
                self._process.send_signal(signal.SIGINT)
            try:
                self._process.wait(END_WITHIN)
            except subprocess.TimeoutExpired:
                if sys.platform == "win32":
                    self._process.kill()
                else:
                    os.killpg(self._process.pid, signal.SIGKILL)
                self._process.wait()
        for pipe in (self._process.stdout, self._process.stderr):
            if pipe is not None:
                pipe.close()

    def __enter__(self) -> Cluster:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close()
