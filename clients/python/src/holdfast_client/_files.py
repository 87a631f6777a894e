"""Reads token and certificate files: UTF-8 with any byte order mark and line ending."""

from __future__ import annotations

import ssl
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ._core.text import without_invisible

MAX_PRIVATE_CAS = 8
# A node accepts no larger request headers.
MAX_TOKEN_FILE_BYTES = 16_384


class UnusableFile(ValueError):
    """A file cannot be used. The message names the file and describes the problem."""


def _read(what: str, path: str, max_bytes: int | None = None) -> tuple[bytes, str]:
    """Returns the contents of the file, both as bytes and as text with LF line endings."""
    try:
        with Path(path).open("rb") as file:
            raw = file.read(-1 if max_bytes is None else max_bytes + 1)
    except OSError as error:
        raise UnusableFile(f"cannot read the {what} {path}: {error.strerror}") from None
    if max_bytes is not None and len(raw) > max_bytes:
        limit = f"{max_bytes // 1024} KiB"
        raise UnusableFile(f"the {what} {path} is larger than {limit}; check the path")
    # UTF-16 without a byte order mark can be valid UTF-8, but it contains NULs.
    if b"\0" not in raw:
        with suppress(UnicodeDecodeError):
            return raw, raw.decode("utf-8-sig").replace("\r\n", "\n").replace("\r", "\n")
    advice = "save it as UTF-8, not as UTF-16 or Latin-1"
    if what != "token file":
        advice += ". If it is DER or PKCS #12, convert it to PEM"
    raise UnusableFile(f"the {what} {path} is not UTF-8 text; {advice}")


def read_token(path: str) -> str:
    token = without_invisible(_read("token file", path, MAX_TOKEN_FILE_BYTES)[1])
    if "\n" in token:
        raise UnusableFile(f"the token file {path} has several lines; keep only the token")
    return token


@contextmanager
def _pem(what: str, path: str) -> Iterator[str]:
    """Yields a path that OpenSSL can read: the file itself, or a private copy in ASCII."""
    raw, text = _read(what, path)
    if not text.strip():
        raise UnusableFile(f"the {what} {path} is empty")
    if "-----BEGIN " not in text:
        raise UnusableFile(
            f'the {what} {path} is not in PEM format: it has no "-----BEGIN" line; '
            "convert it to PEM and save it as UTF-8"
        )
    # OpenSSL accepts CRLF, but neither a byte order mark nor CR alone.
    if raw.replace(b"\r\n", b"\n") == text.encode():
        yield path
        return
    # The ssl module loads certificate chains and keys only from files.
    with tempfile.TemporaryDirectory(prefix="holdfast-") as directory:
        copy = Path(directory, "copy.pem")
        copy.write_bytes(text.encode("ascii", "ignore"))
        yield str(copy)


def is_private_ca(ca_file: str) -> bool:
    """Returns False for a bundle of public CAs, such as the system's, and for an unusable file."""
    try:
        return 0 < _read("CA file", ca_file)[1].count("-----BEGIN ") <= MAX_PRIVATE_CAS
    except UnusableFile:
        return False


def tls_context(ca_file: str | None, cert_file: str | None, key_file: str | None) -> ssl.SSLContext:
    context = _trusting(ca_file) if ca_file else ssl.create_default_context()
    if cert_file is not None:
        _load_identity(context, cert_file, key_file or cert_file)
    return context


def _trusting(ca_file: str) -> ssl.SSLContext:
    with _pem("CA file", ca_file) as path:
        try:
            return ssl.create_default_context(cafile=path)
        except ssl.SSLError:
            raise UnusableFile(f"the CA file {ca_file} contains no valid certificate") from None


def _load_identity(context: ssl.SSLContext, cert_file: str, key_file: str) -> None:
    def no_password() -> str:
        # Without this callback, OpenSSL prompts on the terminal and blocks the event loop.
        raise UnusableFile(
            f"the key file {key_file} is encrypted; decrypt it, or pass an ssl.SSLContext as tls"
        )

    with _pem("certificate file", cert_file) as cert, _pem("key file", key_file) as key:
        try:
            context.load_cert_chain(cert, key, no_password)
        except ssl.SSLError as error:
            raise UnusableFile(
                f"the certificate in {cert_file} and the key in {key_file} are not a valid pair: "
                f"{error.reason or error}"
            ) from None
