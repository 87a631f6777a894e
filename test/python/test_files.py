"""Token and certificate files either work or produce a message that names the cause."""

from __future__ import annotations

import codecs
import shutil
import subprocess

import pytest

from holdfast_client._core.endpoints import urls_of
from holdfast_client._files import UnusableFile, read_token, tls_context
from holdfast_client._settings import _credentials

ENCODINGS = {
    "CRLF": lambda text: text.encode(),
    "UTF-8 with a BOM": lambda text: text.encode("utf-8-sig"),
    "CR": lambda text: text.replace("\n", "").encode(),
}


def saved(path, text, encoding):
    path.write_bytes(ENCODINGS[encoding](text.replace("\n", "\r\n")))
    return str(path)


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    if shutil.which("openssl") is None:
        pytest.skip("openssl is not installed")
    directory = tmp_path_factory.mktemp("pem")
    for command in (
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test "
        "-keyout key -out cert",
        "pkey -in key -aes128 -passout pass:secret -out encrypted",
    ):
        subprocess.run(
            ["openssl", *command.split()], cwd=directory, check=True, capture_output=True
        )
    return directory


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_token_file_saved_on_windows_is_read(encoding, tmp_path, monkeypatch):
    monkeypatch.delenv("HOLDFAST_AUTH_TOKEN", raising=False)
    monkeypatch.setenv("HOLDFAST_AUTH_TOKEN_FILE", saved(tmp_path / "token", "abc\n", encoding))
    assert _credentials(None)[0]() == "abc"


@pytest.mark.parametrize("invisible", "\u200b\ufeff\u2060\xad\xa0\u202f\x1a\x7f")
def test_invisible_characters_are_removed_from_tokens_and_urls(invisible, tmp_path, monkeypatch):
    text = invisible.join(["", "hfk_", "abc", "\n"])
    (tmp_path / "token").write_bytes(text.encode())
    assert read_token(str(tmp_path / "token")) == "hfk_abc"
    monkeypatch.setenv("HOLDFAST_AUTH_TOKEN", text)
    assert _credentials(None)[0] == "hfk_abc"
    assert urls_of(f"{invisible}http://a:1{invisible},b{invisible}:2") == urls_of("a:1,b:2")


@pytest.mark.parametrize("content", [b"", codecs.BOM_UTF8 + b"\r\n"])
def test_an_empty_token_file_is_no_token_and_is_named_once(content, tmp_path, monkeypatch, caplog):
    (tmp_path / "secret").write_bytes(content)
    monkeypatch.delenv("HOLDFAST_AUTH_TOKEN", raising=False)
    monkeypatch.setenv("HOLDFAST_AUTH_TOKEN_FILE", str(tmp_path / "secret"))
    read = _credentials(None)[0]
    assert read() == read() == ""
    assert caplog.text.count("secret is empty") == 1


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("abc".encode("utf-16"), "save it as UTF-8"),
        ("abc".encode("utf-16-le"), "save it as UTF-8"),
        ("café".encode("latin-1"), "save it as UTF-8"),
        (b"abc\ndef\n", "several lines"),
        pytest.param(b"x" * 16_385, "larger than 16 KiB", id="huge"),
    ],
)
def test_an_unusable_token_file_is_named(content, cause, tmp_path):
    (tmp_path / "secret").write_bytes(content)
    with pytest.raises(UnusableFile, match=f"secret.*{cause}"):
        read_token(str(tmp_path / "secret"))


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_certificates_saved_on_windows_are_loaded(encoding, pem, tmp_path):
    cert, key = (saved(tmp_path / n, (pem / n).read_text(), encoding) for n in ("cert", "key"))
    assert tls_context(cert, cert, key).cert_store_stats()["x509"] == 1


def test_an_unusable_certificate_file_is_named(pem):
    (pem / "blank").write_text("")
    (pem / "words").write_text("abc")
    (pem / "binary").write_bytes(b"\x30\x82\x01")
    for names, message in [
        (("blank", "cert", "key"), "CA file .*blank is empty"),
        (("missing", "cert", "key"), "cannot read the CA file .*missing"),
        (("binary", "cert", "key"), "binary is not UTF-8 text.* convert it to PEM"),
        (("words", "cert", "key"), "words is not in PEM format"),
        (("key", "cert", "key"), "contains no valid certificate"),
        (("cert", "cert", "blank"), "key file .*blank is empty"),
        (("cert", "cert", "cert"), "not a valid pair"),
        (("cert", "cert", "encrypted"), "is encrypted"),
    ]:
        with pytest.raises(UnusableFile, match=message):
            tls_context(*(str(pem / name) for name in names))
