"""The options of `connect`, and the environment variables shared with the `holdfast` command."""

from __future__ import annotations

import base64
import getpass
import logging
import os
import socket
from collections.abc import Awaitable, Mapping, Sequence
from contextvars import Context, copy_context
from dataclasses import dataclass, field, replace
from ssl import SSLContext
from typing import Callable, Union

from ._core.address_rules import AddressRules, HostPattern, patterns_of
from ._core.discovery import Memory
from ._core.endpoints import LOCAL, namespace_of, preferred_among, shown, urls_of
from ._core.text import without_invisible
from ._durations import Duration, ms_of
from ._files import is_private_ca, read_token
from ._hook import Hook, Interceptor
from .errors import invalid

log = logging.getLogger("holdfast")

#: A token, or a function that is called to get a token for each connection.
Secret = Union[str, Callable[[], Union[str, Awaitable[str]]]]


@dataclass(frozen=True)
class Tls:
    """Certificates for ``https://`` endpoints and for endpoints without a scheme.

    The files are reread for each connection.
    """

    #: The CAs to trust instead of the system's CAs.
    ca_file: str | None = None
    #: This client's certificate and private key. Omit `key_file` if the key is in the certificate
    #: file.
    cert_file: str | None = None
    key_file: str | None = None
    #: The host name in the nodes' certificates, if it differs from the host in the URL.
    server_name: str | None = None


@dataclass
class _LastUse:
    """Survives a fork and a change of the event loop, after which a client connects again."""

    settings: Settings | None = None


@dataclass(frozen=True)
class Settings:
    urls: list[str]
    namespace: str | None
    is_guess: bool
    ttl: float
    margin: float | None
    timeout: float
    secret: Secret | None
    user: str | None
    tls: Union[Tls, SSLContext, None]
    owner: str | None
    labels: Mapping[str, str] = field(default_factory=dict)
    #: The hosts that the `discover` option lists, or None if discovery is off.
    discover: Sequence[HostPattern] | None = None
    #: The URLs that the client uses whenever it can.
    preferred: Sequence[str] = ()
    finishes_on_close: bool = False
    aborts_on_failure: bool = True
    hook: Hook | None = None
    discovered: Memory = field(default_factory=Memory)
    last_use: _LastUse = field(default_factory=_LastUse, repr=False, compare=False)
    #: The context of the call to `connect`, in which a token or password function runs.
    variables: Context = field(default_factory=copy_context)

    @property
    def has_new_tokens(self) -> bool:
        return callable(self.secret)

    def at_first_use(self) -> Settings:
        """Picks up ``HOLDFAST_ENDPOINTS`` if it was set after `connect`, as test fixtures do.

        A client that has used a namespace stays in it, even if the variable changes again.
        """
        used = self.last_use.settings
        if used is None or used.namespace is None:
            used = self.last_use.settings = self._with_environment()
        return used

    @property
    def current_namespace(self) -> str | None:
        return (self.last_use.settings or self._with_environment()).namespace

    def _with_environment(self) -> Settings:
        endpoints = os.environ.get("HOLDFAST_ENDPOINTS")
        if not (self.is_guess and endpoints):
            return self
        urls, namespace = urls_of(endpoints, self.tls is not None), namespace_of(endpoints)
        preferred = preferred_among(urls, namespace, _preferred(), self.tls is not None)
        return replace(self, urls=urls, namespace=namespace, preferred=preferred, is_guess=False)

    def warn_of_plain_text(self) -> None:
        """This is no error, because clients list both kinds of endpoints during a move to TLS."""
        plain = [shown(url) for url in self.urls if url.startswith("ws:")]
        if plain and self.tls is not None and self.secret is not None and not self.is_guess:
            log.warning(
                "TLS is configured, but the credentials are sent unencrypted to %s; "
                "use https:// instead",
                ", ".join(plain),
            )

    def address_rules(self) -> AddressRules | None:
        if self.discover is None:
            return None
        tls = self.tls or Tls()
        # An SSLContext reveals neither its client certificate nor all the CAs that it trusts.
        has_certificate = not isinstance(tls, Tls) or tls.cert_file is not None

        def identifies_cluster() -> bool:
            if not isinstance(tls, Tls):
                return False
            return bool(tls.server_name or (tls.ca_file and is_private_ca(tls.ca_file)))

        has_secret = self.secret is not None
        return AddressRules(
            self.urls, self.discover, has_secret, has_certificate, identifies_cluster
        )

    def shown(self) -> dict[str, object]:
        """Returns the owner and labels. They are computed on demand, as a fork changes the pid."""
        owner = default_owner() if self.owner is None else self.owner
        return {"owner": owner, "labels": dict(self.labels) or None}


def settings_from(
    endpoints: Union[str, Sequence[str], None],
    *,
    ttl: Duration,
    margin: Duration | None,
    timeout: Duration,
    token: Secret | None,
    user: str | None,
    password: Secret | None,
    tls: Union[Tls, SSLContext, None],
    owner: str | None,
    labels: Mapping[str, str] | None,
    discover: Union[bool, str, Sequence[str], None] = None,
    preferred_endpoints: Union[str, Sequence[str], None] = None,
    finish_on_close: bool = False,
    abort_on_failure: bool = True,
    intercept: Interceptor | None = None,
) -> Settings:
    told = endpoints or os.environ.get("HOLDFAST_ENDPOINTS")
    if token is None and user is None:
        token, user, password = _credentials(password)
    if token is not None and user is not None:
        raise invalid("token", "omitted if a user is given")
    if user is not None and (":" in user or password is None):
        raise invalid("user", "a name without a colon, given with a password")
    if discover is None:
        discover = os.environ.get("HOLDFAST_DISCOVER", "")
    if tls is None:
        tls = _tls()
    if preferred_endpoints is None:
        # The variable refers to the endpoints in the environment, which the caller may replace.
        preferred_endpoints = "" if endpoints else _preferred()
    urls, namespace = urls_of(told or LOCAL, tls is not None), namespace_of(told or LOCAL)
    return Settings(
        urls=urls,
        namespace=namespace,
        preferred=preferred_among(urls, namespace, preferred_endpoints, tls is not None),
        finishes_on_close=finish_on_close,
        aborts_on_failure=abort_on_failure,
        is_guess=not told,
        ttl=ms_of("ttl", ttl, 1000),
        margin=None if margin is None else ms_of("margin", margin),
        timeout=ms_of("timeout", timeout, 1),
        secret=password if user is not None else token,
        user=user,
        tls=tls,
        owner=owner,
        labels=labels or {},
        hook=None if intercept is None else Hook(intercept),
        discover=patterns_of(discover),
    )


def _preferred() -> str:
    return os.environ.get("HOLDFAST_PREFERRED_ENDPOINTS", "")


def _credentials(
    password: Secret | None,
) -> tuple[Secret | None, str | None, Secret | None]:
    if password is not None:
        raise invalid("password", "given with a user")
    token = without_invisible(os.environ.get("HOLDFAST_AUTH_TOKEN", ""))
    path = os.environ.get("HOLDFAST_AUTH_TOKEN_FILE")
    user = os.environ.get("HOLDFAST_USER")
    if token:
        return token, None, None
    if path:
        return _token_reader(path), None, None
    if user:
        return None, user, os.environ.get("HOLDFAST_PASSWORD", "").rstrip("\r\n")
    return None, None, None


def _token_reader(path: str) -> Callable[[], str]:
    """The file is reread for each connection, because tokens expire and are rotated.

    An empty file is not an error, because a cluster without access control needs no token.
    """
    has_warned = False

    def read() -> str:
        nonlocal has_warned
        token = read_token(path)
        if not token and not has_warned:
            has_warned = True
            log.warning("the token file %s is empty, so the client sends no token", path)
        return token

    return read


def _tls() -> Tls | None:
    ca, cert = os.environ.get("HOLDFAST_CACERT"), os.environ.get("HOLDFAST_CERT")
    if not ca and not cert:
        return None
    return Tls(ca or None, cert or None, os.environ.get("HOLDFAST_KEY") or None)


def authorization(user: str | None, secret: str) -> str:
    """Returns the value of an HTTP Authorization header. Nodes also accept a bare token."""
    if user is None:
        return secret
    return "Basic " + base64.b64encode(f"{user}:{secret}".encode()).decode("ascii")


def default_owner() -> str:
    try:
        user = getpass.getuser()
    except (KeyError, OSError, ImportError):  # A container's user may have no name.
        user = str(os.getuid()) if hasattr(os, "getuid") else "unknown"
    return f"{user}@{socket.gethostname()[:128]}:{os.getpid()}"
