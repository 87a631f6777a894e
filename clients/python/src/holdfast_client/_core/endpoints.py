"""Converts between endpoints as users write them and WebSocket URLs."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Union

from ..errors import invalid
from .platform import Fields
from .text import without_invisible

#: The endpoints of `holdfast dev` on this machine.
LOCAL = ["http://127.0.0.1:2379", "http://127.0.0.1:22379", "http://127.0.0.1:32379"]
_PORT = 2379
_FORM = re.compile(r"(?:(https?|wss?)://)?(\[[0-9a-fA-F:.]+\]|[^/:\s?#@]+)(?::(\d{1,5}))?/?")


def urls_of(endpoints: Union[str, Sequence[str]], has_tls_options: bool = False) -> list[str]:
    """Accepts ``http://host:port``, ``https://…``, ``host:port`` and comma-separated lists.

    An endpoint without a scheme uses TLS if the client has TLS options, as in etcd's clients.
    """
    usual = "https" if has_tls_options else "http"
    texts = [endpoints] if isinstance(endpoints, str) else list(endpoints)
    parts = [without_invisible(one) for text in texts for one in text.split(",")]
    urls = [_url(one, usual) for one in parts if one]
    if not urls:
        raise invalid("endpoints", "at least one URL, such as http://127.0.0.1:2379")
    return urls


def preferred_among(
    urls: list[str], preferred: Union[str, Sequence[str]], has_tls_options: bool
) -> list[str]:
    """Returns the URLs of the preferred endpoints, each of which must be among `urls`."""
    known = {url.lower(): url for url in urls}
    wanted = urls_of(preferred, has_tls_options) if "".join(preferred).strip(", ") else []
    for url in wanted:
        if url.lower() not in known:
            raise invalid("preferred_endpoints", f'among the endpoints; "{shown(url)}" is not')
    return [known[url.lower()] for url in wanted]


def _url(endpoint: str, usual_scheme: str) -> str:
    found = _FORM.fullmatch(endpoint)
    if found is None or int(found[3] or _PORT) > 65_535:
        raise invalid("endpoints", f'URLs like http://127.0.0.1:2379, not "{endpoint}"')
    scheme = "wss" if (found[1] or usual_scheme) in ("https", "wss") else "ws"
    return f"{scheme}://{found[2]}:{found[3] or _PORT}/v1/ws"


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
