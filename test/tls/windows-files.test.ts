/** Nodes and clients read certificates and tokens as Windows saves them, or name the problem. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { afterAll, expect, test, vi } from "vitest";
import { webSocketUrls } from "../../clients/typescript/core/connection/connect-arguments.js";
import { withCredentials } from "../../clients/typescript/node/credentials.js";
import { connectionOptions } from "../../clients/typescript/node/tls.js";
import { readCertificates } from "../../src/server/tls/certificates.js";
import { Authority } from "./authority.js";

const authority = new Authority();
afterAll(() => authority.remove());
const pair = authority.issue("ana");

function saved(name: string, content: Uint8Array | string): string {
  const path = join(authority.directory, name);
  writeFileSync(path, content);
  return path;
}

const forNode = (files: { certFile: string; keyFile: string }) =>
  readCertificates({
    pair: files,
    trustedCaFile: null,
    crlFile: null,
    minVersion: "TLSv1.2",
    ciphers: null,
  });

function tokenIn(file: string): unknown {
  const { token } = withCredentials({}, { HOLDFAST_AUTH_TOKEN_FILE: file }) as { token: unknown };
  return typeof token === "function" ? token() : token;
}

const marked = (text: string): string => `\ufeff${text.replaceAll("\n", "\r\n")}`;

test.each<[string, (text: string) => Buffer]>([
  ["UTF-8 with a byte order mark", text => Buffer.from(marked(text))],
  ["CR line endings", text => Buffer.from(text.replaceAll("\n", "\r"))],
])("files in %s are read", async (_form, encode) => {
  const files = {
    certFile: saved("cert", encode(readFileSync(pair.certFile, "utf8"))),
    keyFile: saved("key", encode(readFileSync(pair.keyFile, "utf8"))),
  };
  expect(forNode(files)).toEqual(forNode(pair));
  expect(() => createSecureContext(connectionOptions(files))).not.toThrow();
  expect(await tokenIn(saved("token", encode("hfk_abc\n")))).toBe("hfk_abc");
});

test.each([
  ["UTF-16", Buffer.from("\ufeffabc", "utf16le")],
  ["UTF-16 without a byte order mark", Buffer.from("abc", "utf16le")],
  ["Latin-1", Buffer.from("caf\xe9", "latin1")],
])("files in %s are rejected with advice", async (_form, bytes) => {
  const files = { certFile: pair.certFile, keyFile: saved("other", bytes) };
  const message = /other is not UTF-8 text; save it as UTF-8.* convert it to PEM/;
  expect(() => forNode(files)).toThrow(message);
  expect(() => connectionOptions(files)).toThrow(message);
  await expect(tokenIn(files.keyFile)).rejects.toThrow("other is not UTF-8 text");
});

test("an empty key file is named", () => {
  const files = { certFile: pair.certFile, keyFile: saved("empty.key", "\r\n") };
  expect(() => forNode(files)).toThrow("empty.key is empty");
  expect(() => connectionOptions(files)).toThrow("empty.key is empty");
});

test("an empty token file is named in a warning, and one with other text is rejected", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  try {
    expect(await tokenIn(saved("empty.token", "\n"))).toBe("");
    expect(warn.mock.calls[0]?.[0]).toContain("empty.token is empty");
  } finally {
    warn.mockRestore();
  }
  await expect(tokenIn(saved("two", "# web\nhfk_abc\n"))).rejects.toThrow("only a token");
  await expect(tokenIn(saved("huge", "x".repeat(16_385)))).rejects.toThrow("limit of 16 KiB");
});

test.each(["200b", "feff", "2060", "ad", "a0", "202f", "1a", "7f"])(
  "the invisible character 0x%s is removed from a token",
  async code => {
    const text = ["", "hfk_", "abc", "\n"].join(String.fromCodePoint(Number.parseInt(code, 16)));
    expect(await tokenIn(saved("token", text))).toBe("hfk_abc");
    expect(withCredentials({}, { HOLDFAST_AUTH_TOKEN: text })).toEqual({ token: "hfk_abc" });
  },
);

test("invisible characters are removed from endpoints", () => {
  expect(webSocketUrls("\u200bhttp://a:1\u2060,b\u00ad:2")).toEqual(webSocketUrls("a:1,b:2"));
});
