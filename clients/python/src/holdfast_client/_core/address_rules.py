"""Decides which advertised addresses a client may dial.

A client presents its credentials before it learns who answers, so this decision is the only
protection of the credentials. The rules are specified under "Discovering members" in
docs/internals/client-rules.md.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address
from typing import Callable, NamedTuple, Union

from ..errors import HoldfastError, invalid
from .endpoints import namespace_of, urls_of

#: A name in lowercase, or an IP address as a number. IPv4 is mapped into IPv6 as ::ffff:a.b.c.d.
Host = Union[str, int]
HostPattern = Callable[[Host], bool]

_NAME = re.compile(r"[a-z0-9_-]+(\.[a-z0-9_-]+)*")
#: Resolvers read a name that ends in a number, such as 127.1 or 0x7f000001, as an IPv4 address.
_NUMERIC_END = re.compile(r"(^|\.)([0-9]+|0x[0-9a-f]*)$")
_PATTERN = re.compile(r"(\*\.)?([^/]+)(?:/([0-9]{1,3}))?")
_EXPECTED = "True, False, or hosts such as 10.0.0.0/24,*.db.example"
_ADVERTISE = "set --advertise-client-urls on that member"
_LIST = "list the host in the discover option or HOLDFAST_DISCOVER"


def _host(text: str) -> Host | None:
    """Returns None if URL parsers or resolvers could disagree about the meaning of `text`."""
    bare = re.sub(r"^\[(.*)\]$|\.$", r"\1", text.lower())
    with suppress(ValueError):
        return int(IPv6Address(bare)) if ":" in bare else int(IPv4Address(bare)) | 0xFFFF << 32
    return bare if _NAME.fullmatch(bare) and not _NUMERIC_END.search(bare) else None


def _pattern(text: str) -> HostPattern:
    found = _PATTERN.fullmatch(text)
    star, name, bits = found.groups() if found else (None, "", None)
    own = _host(name)
    if isinstance(own, str) and bits is None:
        end = f".{own}"
        return lambda host: str(host).endswith(end) if star else host == own
    width = 128 if ":" in name else 32
    free = width - int(bits or width)
    if not isinstance(own, int) or star or free < 0:
        raise invalid("discover (HOLDFAST_DISCOVER)", f'{_EXPECTED}, not "{text}"')
    network = own >> free
    return lambda host: isinstance(host, int) and host >> free == network


def _any_of(*texts: str) -> HostPattern:
    patterns = [_pattern(text) for text in texts]
    return lambda host: any(matches(host) for matches in patterns)


_is_wildcard = _any_of("0.0.0.0", "::")
_is_loopback = _any_of("127.0.0.0/8", "::1", "localhost", "*.localhost")
_is_link_local = _any_of("169.254.0.0/16", "fe80::/10")


def patterns_of(option: object) -> list[HostPattern] | None:
    """Parses the `discover` option into the hosts that it lists, which are none for True.

    Returns None if discovery is off.
    """
    word = str(option).strip().lower() if isinstance(option, (str, bool)) else None
    if word in ("true", "1", "yes", "on"):
        return []
    if word in ("false", "0", "no", "off", ""):
        return None
    items = [option] if isinstance(option, str) else option
    if not isinstance(items, Sequence) or not all(isinstance(item, str) for item in items):
        raise invalid("discover", _EXPECTED)
    texts = " ".join(items).replace(",", " ").split()
    if not texts:
        raise invalid("discover", _EXPECTED)
    return [_pattern(text) for text in texts]


class Address(NamedTuple):
    #: The WebSocket URL.
    url: str
    is_secure: bool
    host: Host
    port: int

    @property
    def key(self) -> object:
        """The same for all spellings of one address."""
        return self.is_secure, self.host, self.port


def address_of(text: str) -> Address | None:
    """Parses an endpoint or one of the client's WebSocket URLs. Returns None if it is invalid."""
    endpoint = text.strip().lower().removesuffix("/v1/ws")
    try:
        url, namespace = urls_of(endpoint)[0], namespace_of(endpoint)
    except HoldfastError:
        return None
    name, _, port = url.split("/")[2].rpartition(":")
    host = _host(name)
    if host is None or int(port) == 0 or "," in text or namespace is not None:
        return None
    return Address(url, url.startswith("wss:"), host, int(port))


class AddressRules(NamedTuple):
    #: The WebSocket URLs of the configured endpoints.
    configured: Sequence[str]
    patterns: Sequence[HostPattern]
    #: Whether the client sends a token or a password.
    has_secret: bool
    has_certificate: bool
    #: Returns whether a successful TLS handshake shows that the server belongs to the user.
    identifies_cluster: Callable[[], bool]

    def judge(self, text: str, via: str) -> Address | str:
        """Returns the address that `text` advertises, or the reason why it must be skipped.

        `via` is the URL of the node that reported the address.
        """
        address = address_of(text)
        if address is None:
            return f"it is not a valid URL; {_ADVERTISE}"
        host, reporter = address.host, address_of(via)
        configured = [one for one in map(address_of, self.configured) if one is not None]
        if any(one.key == address.key for one in configured):
            return address
        if _is_wildcard(host):
            return f"it is a wildcard address; {_ADVERTISE}"
        if _is_loopback(host) and (reporter is None or not _is_loopback(reporter.host)):
            return f"it is a loopback address of another machine; {_ADVERTISE}"
        if not address.is_secure and any(url.startswith("wss:") for url in self.configured):
            return "it uses http://, but the client is configured with https://"
        if any(one.host == host for one in configured) or any(one(host) for one in self.patterns):
            return address
        return self._objection_to_unlisted(address) or address

    def _objection_to_unlisted(self, address: Address) -> str | None:
        if self.patterns:
            return f"its host is not listed; {_LIST}"
        if _is_link_local(address.host):
            return f"it is a link-local address; {_LIST}"
        sent = "credentials would be sent to"
        if not address.is_secure:
            return f"{sent} an unverified host without TLS; {_LIST}" if self.has_secret else None
        if not (self.has_secret or self.has_certificate) or self.identifies_cluster():
            return None
        return f"{sent} a host that no private CA or server name verifies; {_LIST}"
