/** What a command checks of a login before it connects. */
import { Readable } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { authorizationIn, completeLogin, firstLine } from "../../src/cli/frame/password.js";
import { clusterCommand } from "../../src/cli/frame/program.js";
import { Authority } from "../tls/authority.js";

afterEach(() => vi.unstubAllEnvs());

test("a file for the token that cannot be read is reported at once, and by its variable", async () => {
  vi.stubEnv("HOLDFAST_AUTH_TOKEN", "");
  vi.stubEnv("HOLDFAST_AUTH_TOKEN_FILE", "/nowhere/web.token");
  await expect(completeLogin()).rejects.toThrow(/^HOLDFAST_AUTH_TOKEN_FILE cannot be read: ENOENT/);
  vi.stubEnv("HOLDFAST_AUTH_TOKEN", "hfk_x"); // counts more
  await expect(completeLogin()).resolves.toBeUndefined();
});

test("a password from a file ends before the file's line end", async () => {
  vi.stubEnv("HOLDFAST_USER", "ana\n");
  vi.stubEnv("HOLDFAST_PASSWORD", " secret \r\n");
  await completeLogin();
  expect([process.env.HOLDFAST_USER, process.env.HOLDFAST_PASSWORD]).toEqual(["ana", " secret "]);
});

test.each([
  [["--user", "ana:secret"], `Basic ${btoa("ana:secret")}`],
  [["--user", "ana:secret", "--auth-token", "given"], "Bearer given"],
  [[], "Bearer inherited"],
])("with a token in the environment, the options %j send %s", async (args, header) => {
  for (const name of ["USER", "PASSWORD", "AUTH_TOKEN_FILE"]) vi.stubEnv(`HOLDFAST_${name}`, "");
  vi.stubEnv("HOLDFAST_AUTH_TOKEN", "inherited");
  await clusterCommand("get", "").action(completeLogin).parseAsync(args, { from: "user" });
  expect(authorizationIn(process.env)).toBe(header);
});

test("NAME:PASSWORD is split even if a token is used", async () => {
  vi.stubEnv("HOLDFAST_AUTH_TOKEN", "hfk_x");
  vi.stubEnv("HOLDFAST_USER", "ana:secret");
  vi.stubEnv("HOLDFAST_PASSWORD", "");
  await completeLogin();
  expect([process.env.HOLDFAST_USER, process.env.HOLDFAST_PASSWORD]).toEqual(["ana", "secret"]);
});

test("an empty token file causes a warning, and the password is not sent instead", () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementationOnce(() => {});
  const login = { HOLDFAST_USER: "ana", HOLDFAST_PASSWORD: "secret" };
  expect(authorizationIn({ ...login, HOLDFAST_AUTH_TOKEN_FILE: "/dev/null" })).toBeUndefined();
  expect(warn).toHaveBeenCalledOnce();
});

test("a key that is not that of the certificate is reported at once", async () => {
  const authority = new Authority();
  try {
    const [ana, ben] = [authority.issue("ana"), authority.issue("ben")];
    vi.stubEnv("HOLDFAST_CERT", ana.certFile);
    vi.stubEnv("HOLDFAST_KEY", ben.keyFile);
    await expect(completeLogin()).rejects.toThrow("is not the key of the certificate in");
    vi.stubEnv("HOLDFAST_KEY", ana.keyFile);
    await expect(completeLogin()).resolves.toBeUndefined();
  } finally {
    authority.remove();
  }
});

test.each([
  Buffer.from("geheim\u00e9\r"),
  Buffer.from("\ufeffgeheim\u00e9\r\nmore"),
  Buffer.from("geheim\u00e9"),
])("a piped password is decoded, even if it arrives byte by byte (%#)", async bytes => {
  const input = Readable.from([...bytes].map(byte => Buffer.of(byte)));
  expect(await firstLine(input)).toBe("geheim\u00e9");
});

test.each([
  ["geheim\u00e9\n", "latin1"],
  ["\ufeffgeheim\r\n", "utf16le"],
  ["geheim\r\n", "utf16le"],
] as const)("the piped password %j in %s is rejected", async (text, encoding) => {
  await expect(firstLine(Readable.from([Buffer.from(text, encoding)]))).rejects.toMatchObject({
    code: "INVALID_PARAMETER",
    message: expect.stringContaining("the password is not UTF-8 text"),
  });
});

test("invisible characters in the variable's token do not reach the header", () => {
  expect(authorizationIn({ HOLDFAST_AUTH_TOKEN: "\ufeffhfk_\u200bx\u00a0\r\n" })).toBe(
    "Bearer hfk_x",
  );
});
