"""Converts between endpoints as users write them and WebSocket URLs.

The core's URLs identify nodes, and contain no namespace. The platform adds the namespace when it
dials, so no source of addresses can lose it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple, Union

from ..errors import invalid
from .platform import Fields
from .text import without_invisible

#: The endpoints of `holdfast dev` on this machine.
LOCAL = ["http://127.0.0.1:2379", "http://127.0.0.1:22379", "http://127.0.0.1:32379"]
_PORT = 2379
_FORM = re.compile(
    r"(?:(https?|wss?)://)?(\[[0-9a-fA-F:.]+\]|[^/:\s?#@]+)(?::(\d{1,5}))?([/?#].*)?", re.DOTALL
)
_NAMESPACE_PATH = "/ns/"
_MAX_NAMESPACE_LENGTH = 127
_SEGMENT = re.compile(r"[A-Za-z0-9._-]+")


class _Endpoint(NamedTuple):
    text: str
    url: str
    namespace: str | None


def urls_of(endpoints: Union[str, Sequence[str]], has_tls_options: bool = False) -> list[str]:
    """Accepts ``http://host:port``, ``https://…``, ``host:port`` and comma-separated lists.

    An endpoint without a scheme uses TLS if the client has TLS options, as in etcd's clients.
    """
    urls = [one.url for one in _parse_all(endpoints, has_tls_options)]
    if not urls:
        raise invalid("endpoints", "at least one URL, such as http://127.0.0.1:2379")
    return urls


def namespace_of(endpoints: Union[str, Sequence[str]]) -> str | None:
    """Returns the namespace that all endpoints select, or None if they have no path."""
    parsed = _parse_all(endpoints, False)
    for one in parsed:
        if one.namespace != parsed[0].namespace:
            differing = f'"{parsed[0].text}" and "{one.text}" differ'
            raise invalid("endpoints", f"URLs with the same path (namespace), but {differing}")
    return parsed[0].namespace if parsed else None


def preferred_among(
    urls: list[str],
    namespace: str | None,
    preferred: Union[str, Sequence[str]],
    has_tls_options: bool,
) -> list[str]:
    """Returns the URLs of the preferred endpoints, each of which must be among `urls`.

    A preferred endpoint may omit the namespace.
    """
    known = {url.lower(): url for url in urls}
    wanted = _parse_all(preferred, has_tls_options)
    for one in wanted:
        if one.url.lower() not in known or one.namespace not in (None, namespace):
            endpoint = shown(in_namespace(one.url, one.namespace))
            raise invalid("preferred_endpoints", f'among the endpoints; "{endpoint}" is not')
    return [known[one.url.lower()] for one in wanted]


def in_namespace(url: str, namespace: str | None) -> str:
    """Returns the URL to dial for one of the core's URLs."""
    if namespace is None:
        return url
    return f"{url.removesuffix('/v1/ws')}{_NAMESPACE_PATH}{namespace}/v1/ws"


def namespace_in(path: str) -> str | None:
    """Returns the namespace in the path of a URL from `in_namespace`."""
    return path.removesuffix("/v1/ws").removeprefix(_NAMESPACE_PATH) or None


def _parse_all(endpoints: Union[str, Sequence[str]], has_tls_options: bool) -> list[_Endpoint]:
    texts = [endpoints] if isinstance(endpoints, str) else list(endpoints)
    parts = [without_invisible(one) for text in texts for one in text.split(",")]
    return [_parse(one, "https" if has_tls_options else "http") for one in parts if one]


def _parse(text: str, usual_scheme: str) -> _Endpoint:
    expected = f'URLs like http://127.0.0.1:2379, not "{text}"'
    found = _FORM.fullmatch(text)
    if found is None or int(found[3] or _PORT) > 65_535:
        raise invalid("endpoints", expected)
    path = "" if found[4] in (None, "/") else found[4]
    if path and (problem := _path_problem(path)):
        raise invalid("endpoints", f"{expected}: {problem}")
    scheme = "wss" if (found[1] or usual_scheme) in ("https", "wss") else "ws"
    url = f"{scheme}://{found[2]}:{found[3] or _PORT}/v1/ws"
    return _Endpoint(text, url, path.removeprefix(_NAMESPACE_PATH) or None)


def _path_problem(path: str) -> str | None:
    """Applies the rules of src/protocol/namespaces.ts to the text that follows the port."""
    if "?" in path or "#" in path:
        return "an endpoint must not have a query or a fragment"
    if not path.startswith(_NAMESPACE_PATH):
        return "a path must select a namespace, as in /ns/staging/billing"
    namespace = path.removeprefix(_NAMESPACE_PATH)
    if len(namespace) > _MAX_NAMESPACE_LENGTH:
        return f"a namespace may have at most {_MAX_NAMESPACE_LENGTH} characters"
    for segment in namespace.split("/"):
        if not segment:
            return "a segment of a namespace must not be empty"
        if segment in (".", "..", "v1"):
            return f'a segment of a namespace must not be "{segment}"'
        if not _SEGMENT.fullmatch(segment):
            return "a namespace may contain only A-Z a-z 0-9 . _ - and slashes between its segments"
    return None


def shown(url: str) -> str:
    """Converts a WebSocket URL back to an endpoint for use in messages."""
    return re.sub(r"^ws", "http", url).replace("/v1/ws", "")


def leader_among(urls: list[str], status: Fields) -> int:
    """Returns the index of the leader's URL if another node is the leader, and -1 otherwise.

    `status` is the result of `cluster.status`.

    Only the configured endpoints are used. An advertised URL may be unreachable from the client, or
    may belong to a host that should not see the client's token.
    """
    leader = status.get("leader")
    if leader is None or leader == status.get("nodeId"):
        return -1
    member: Fields = next((m for m in status.get("members") or [] if m.get("id") == leader), {})
    listed = (url for url in advertised(member.get("clientUrls")) if url in urls)
    return next(map(urls.index, listed), -1)


def advertised(client_urls: object) -> list[str]:
    """Converts the client URLs that a node reports to WebSocket URLs."""
    told = client_urls if isinstance(client_urls, list) else []
    return [re.sub(r"^http", "ws", str(url)).rstrip("/") + "/v1/ws" for url in told]
