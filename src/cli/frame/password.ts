/**
 * Reads passwords from a pipe, or from a terminal without echoing them. Also validates token files
 * and client certificates.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import * as fs from "node:fs";
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import type { SecureContextOptions } from "node:tls";
import { HoldfastError } from "holdfast-client";
import {
  fileBytes,
  fileText,
  MAX_TOKEN_FILE_BYTES,
  pemText,
  tokenText,
  withoutInvisible,
} from "holdfast-protocol";

type Variables = NodeJS.ProcessEnv;

const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });

/** Stops an endless input. A node accepts only far shorter passwords. */
const MAX_LINE_BYTES = 65_536;

const NO_PASSWORD = "no password was given: type it, or write it to standard input";

const lineEndIn = (bytes: Buffer): number =>
  bytes.findIndex(byte => byte === 0x0a || byte === 0x0d);

/** Returns the first line without waiting for the end of the input, which may stay open. */
export async function firstLine(input: AsyncIterable<Buffer>): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const piece of input) {
    bytes = Buffer.concat([bytes, piece]);
    if (lineEndIn(bytes) >= 0) break;
    if (bytes.length > MAX_LINE_BYTES) throw noPassword("the password is too long");
  }
  if (bytes.length === 0) throw noPassword(NO_PASSWORD);
  const end = lineEndIn(bytes);
  try {
    return fileText("the password", end < 0 ? bytes : bytes.subarray(0, end));
  } catch (error) {
    throw noPassword((error as Error).message);
  }
}

/** Reads one line from standard input without echoing it. */
function readHidden(question: string): Promise<string> {
  const { stdin, stderr } = process;
  if (stdin.isTTY !== true) return firstLine(stdin);
  stderr.write(question);
  const lines = createInterface({ input: stdin, output: nowhere, terminal: true });
  return new Promise((resolve, reject) => {
    let line: string | null = null;
    lines.once("line", text => {
      line = text;
      lines.close();
    });
    lines.once("SIGINT", () => lines.close());
    lines.once("close", () => {
      stderr.write("\n");
      if (line === null) reject(noPassword(NO_PASSWORD));
      else resolve(line);
    });
  });
}

const noPassword = (message: string): HoldfastError =>
  new HoldfastError({ code: "INVALID_PARAMETER", message, details: { parameter: "password" } });

/**
 * Reads a new password. At a terminal the password is not echoed, so it must be typed twice to
 * catch typing errors.
 */
export async function newPassword(user: string): Promise<string> {
  const password = await readHidden(`New password for ${user}: `);
  if (password === "") throw noPassword("a password cannot be empty");
  if (process.stdin.isTTY !== true) return password;
  if ((await readHidden("Repeat the password: ")) === password) return password;
  throw noPassword("the passwords do not match; nothing was changed");
}

const readToken = (file: string): string =>
  tokenText(file, fileBytes(fs, file, MAX_TOKEN_FILE_BYTES));

export const readPem = (file: string): string => pemText(file, fs.readFileSync(file));

/**
 * Fails early if the token file is unreadable. The client would otherwise treat the error as
 * temporary and keep retrying.
 */
function checkTokenFile({ HOLDFAST_AUTH_TOKEN: token, HOLDFAST_AUTH_TOKEN_FILE: file }: Variables) {
  if (token || !file) return;
  try {
    readToken(file);
  } catch (error) {
    const message = `HOLDFAST_AUTH_TOKEN_FILE cannot be read: ${(error as Error).message}`;
    throw new HoldfastError({ code: "INVALID_PARAMETER", message });
  }
}

/**
 * Fails early if the key does not match the certificate. The client would otherwise keep retrying
 * the handshake.
 */
function checkCertificate({ HOLDFAST_CERT: cert, HOLDFAST_KEY: key = cert }: Variables): void {
  if (!cert || !key) return;
  let problem: string | null = null;
  try {
    const isPair = new X509Certificate(readPem(cert)).checkPrivateKey(
      createPrivateKey(readPem(key)),
    );
    if (!isPair) problem = `${key} is not the key of the certificate in ${cert}`;
  } catch (error) {
    problem = `the certificate in ${cert} with the key in ${key} cannot be used: ${(error as Error).message}`;
  }
  if (problem !== null) throw new HoldfastError({ code: "INVALID_PARAMETER", message: problem });
}

/**
 * Removes a byte order mark and the final line ending. A secret that comes from a file, as in
 * Kubernetes, may include both.
 */
const withoutLineEnd = (text: string): string => text.replace(/^\ufeff|[\r\n]+$/g, "");

/** Prompts for the password of `--user NAME`, or splits `NAME:PASSWORD`. */
export async function completeLogin(): Promise<void> {
  const { env } = process;
  checkTokenFile(env);
  checkCertificate(env);
  for (const name of ["HOLDFAST_USER", "HOLDFAST_PASSWORD"])
    if (env[name] !== undefined) env[name] = withoutLineEnd(env[name]);
  const { HOLDFAST_USER: user } = env;
  if (!user) return;
  const hasToken = Boolean(env.HOLDFAST_AUTH_TOKEN || env.HOLDFAST_AUTH_TOKEN_FILE);
  // Split even if a token is used, so that unsetting HOLDFAST_PASSWORD hides it from a child.
  const colon = user.indexOf(":");
  if (colon >= 0) {
    env.HOLDFAST_USER = user.slice(0, colon);
    env.HOLDFAST_PASSWORD = user.slice(colon + 1);
  } else if (!hasToken && env.HOLDFAST_PASSWORD === undefined && process.stdin.isTTY === true) {
    env.HOLDFAST_PASSWORD = await readHidden(`Password for ${user}: `);
  }
}

/**
 * Returns a hint for a NOT_AUTHENTICATED error. The hint is needed because the error's own message
 * reports a wrong password, even if no password was given.
 */
export function hintOfLogin({ code }: Pick<HoldfastError, "code">): string {
  const { HOLDFAST_USER: user, HOLDFAST_PASSWORD: password } = process.env;
  const { HOLDFAST_AUTH_TOKEN: token, HOLDFAST_AUTH_TOKEN_FILE: file } = process.env;
  if (code !== "NOT_AUTHENTICATED" || !user || password || token || file) return "";
  return " (no password was given; use --password or HOLDFAST_PASSWORD)";
}

/** Returns the value of the Authorization header, or undefined if there are no credentials. */
export function authorizationIn(variables: Variables): string | undefined {
  const { HOLDFAST_AUTH_TOKEN_FILE: file, HOLDFAST_USER: user } = variables;
  const { HOLDFAST_PASSWORD: password = "" } = variables;
  const token = withoutInvisible(variables.HOLDFAST_AUTH_TOKEN ?? "") || (file && readToken(file));
  if (token) return `Bearer ${token}`;
  if (file) {
    // Like the client libraries, do not fall back to the password.
    process.emitWarning(`the token file ${file} is empty, so the client sends no token`, {
      code: "HOLDFAST_EMPTY_TOKEN_FILE",
    });
    return undefined;
  }
  return user ? `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}` : undefined;
}

/** Whether `--cacert` or `--cert` is set. Endpoints without a scheme then use TLS. */
export const hasTlsOptions = (variables: Variables): boolean =>
  Boolean(variables.HOLDFAST_CACERT || variables.HOLDFAST_CERT);

/**
 * Reads the files of `--cacert`, `--cert` and `--key`, whose paths are in environment variables.
 */
export function certificates(): SecureContextOptions {
  const { HOLDFAST_CACERT: ca, HOLDFAST_CERT: cert, HOLDFAST_KEY: key = cert } = process.env;
  return {
    ...(ca ? { ca: readPem(ca) } : {}),
    ...(cert && key ? { cert: readPem(cert), key: readPem(key) } : {}),
  };
}
