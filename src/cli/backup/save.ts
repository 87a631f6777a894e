/**
 * Downloads a backup from the first node that provides one. A regular file is written under a
 * temporary name and renamed when it is complete. A device or pipe is written directly, because a
 * rename would replace the device or pipe with a regular file.
 */
import { createWriteStream } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import * as http from "node:http";
import * as https from "node:https";
import { resolve as absolute, dirname } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { HoldfastError } from "holdfast-client";
import { DEFAULT_ENDPOINTS, parseEndpoint, pathProblem } from "holdfast-protocol";
import { FileError, writeDurably } from "../frame/durable-file.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { authorizationIn, certificates, completeLogin, hasTlsOptions } from "../frame/password.js";
import { wantsWholeOutput } from "../frame/reader.js";
import { Addresses } from "./addresses.js";

export interface SaveOptions {
  readonly endpoints?: string;
  /** Time limit for the start of the response, in milliseconds. */
  readonly timeout?: number;
  readonly local?: boolean;
  /** Receives the problems that did not prevent the backup, such as an aborted first download. */
  readonly warn?: (message: string) => void;
}

export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly exitCode: number;
}

export type SaveOutcome =
  | { readonly sizeBytes: number; readonly revision: number; readonly endpoint: string }
  | { readonly failure: Failure };

const LOCAL_HINT = ". If the cluster has no quorum, use --local to save the state of one node";
const ANSWER_WITHIN_MS = 10_000;
/**
 * A healthy node sends data every few milliseconds. After a pause this long, the node is considered
 * unreachable.
 */
const SILENCE_MS = 60_000;

/** The last bytes of a download that the node aborted; see `src/base/backup-format.ts`. */
const ABORT_NOTICE = /HFABORTED ([ -~]+)\n$/;
const TAIL_BYTES = 512;

/** The node aborted the download, and gave this reason. */
class Aborted extends Error {}

const unreachable = (message: string): Failure => ({
  code: "UNAVAILABLE",
  message,
  exitCode: EXIT.unreachable,
});

function ask(method: string, url: URL, addresses: Addresses, options: SaveOptions) {
  const { timeout = ANSWER_WITHIN_MS } = options;
  return new Promise<http.IncomingMessage>((resolve, reject) => {
    const isSecure = url.protocol === "https:";
    const authorization = authorizationIn(process.env);
    const request = (isSecure ? https : http).request(url, {
      method,
      headers: {
        // The backup must not count as completed if the file cannot be written.
        "holdfast-confirm": "true",
        ...(authorization === undefined ? {} : { authorization }),
      },
      ...(isSecure ? certificates() : {}),
      agent: false,
      lookup: addresses.lookup,
      timeout,
    });
    request.on("socket", socket =>
      socket.once("connect", () => addresses.connected(socket.remoteAddress)),
    );
    request.on("timeout", () => request.destroy(new Error("the request timed out")));
    request.on("error", reject);
    request.on("response", response => {
      request.setTimeout(SILENCE_MS);
      resolve(response);
    });
    request.end();
  });
}

/** Tells the node that the backup is stored. The backup is usable even if this fails. */
async function confirm(url: URL, addresses: Addresses, options: SaveOptions): Promise<void> {
  const problem = await ask("POST", new URL("/v1/backup/saved", url), addresses, options).then(
    response => {
      const { statusCode = 0 } = response.destroy();
      return statusCode < 300 ? null : `HTTP ${statusCode}`;
    },
    (error: Error) => error.message,
  );
  if (problem === null) return;
  options.warn?.(`the backup was saved, but ${url.origin} has not recorded its time: ${problem}`);
}

/** Converts a node's error response to a failure, keeping the node's message. */
async function refusalIn(response: http.IncomingMessage): Promise<Failure> {
  let text = "";
  for await (const part of response.setEncoding("utf8")) text += String(part).slice(0, 16_384);
  const exitCode = response.statusCode === 503 ? EXIT.unreachable : EXIT.refused;
  try {
    const { error } = JSON.parse(text) as { error: { code: string; message: string } };
    return { code: error.code, message: error.message, exitCode };
  } catch {
    return { code: "UNAVAILABLE", message: `HTTP ${response.statusCode}`, exitCode };
  }
}

/** Tries the endpoints in order, and each address of a name, until a node provides a backup. */
export async function saveBackup(file: string, options: SaveOptions): Promise<SaveOutcome> {
  const { endpoints = process.env.HOLDFAST_ENDPOINTS || DEFAULT_ENDPOINTS.join() } = options;
  const problem = await problemOf(file);
  if (problem !== null) return { failure: problem };
  try {
    await completeLogin();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { failure: { code: error.code, message: error.message, exitCode: EXIT.usage } };
  }
  const failures: string[] = [];
  const aborts: string[] = [];
  let hint = "";
  let last = unreachable("no endpoint was given");
  for (const endpoint of endpoints.split(",").map(one => one.trim())) {
    if (endpoint === "") continue;
    const parsed = parseEndpoint(endpoint, hasTlsOptions(process.env));
    if (parsed === null) {
      const advice = pathProblem(endpoint) ?? "use a URL such as http://127.0.0.1:2379";
      const message = `"${endpoint}" is not a valid endpoint; ${advice}`;
      return { failure: { code: "INVALID_PARAMETER", message, exitCode: EXIT.usage } };
    }
    const path = `/v1/backup${options.local === true ? "?local=true" : ""}`;
    const url = new URL(path, `${parsed.isSecure ? "https" : "http"}://${parsed.authority}`);
    const addresses = new Addresses();
    let refusal: Failure | undefined;
    do {
      try {
        const response = await ask("GET", url, addresses, options);
        if (response.statusCode === 200) {
          const saved = await save(file, response, url.origin);
          for (const abort of aborts) options.warn?.(abort);
          await confirm(url, addresses.again(), options);
          return saved;
        }
        refusal = await refusalIn(response);
        last = refusal;
        if (response.statusCode === 503 && options.local !== true) hint = LOCAL_HINT;
      } catch (error) {
        // The output file cannot be written, so trying another node would not help.
        if (error instanceof FileError) return { failure: notWritten(file, error.message) };
        last = unreachable((error as Error).message || String((error as { code: unknown }).code));
        if (error instanceof Aborted) aborts.push(`${url.origin}: ${error.message}`);
      }
      const address = addresses.current === undefined ? "" : ` (${addresses.current})`;
      failures.push(`${url.origin}${address}: ${last.message}`);
    } while (addresses.next());
    // A rejection explains more than another address of the same name at which nothing listens.
    last = refusal ?? last;
  }
  return {
    failure: { ...last, message: `no node provided a backup: ${failures.join("; ")}${hint}` },
  };
}

const notWritten = (file: string, why: string): Failure => ({
  code: "NOT_WRITTEN",
  message: `${file} cannot be written: ${why}`,
  exitCode: EXIT.notWritten,
});

/** Checks the output path before any node is contacted. */
async function problemOf(file: string): Promise<Failure | null> {
  if (file === "-") return null;
  const found = await stat(file).catch(() => null);
  if (found?.isDirectory()) return notWritten(file, "it is a directory; specify a file name");
  const directory = dirname(absolute(file));
  const isMissing = await stat(directory).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "ENOENT",
  );
  return isMissing
    ? notWritten(file, `the directory ${directory} does not exist; create it first`)
    : null;
}

async function save(
  file: string,
  response: http.IncomingMessage,
  endpoint: string,
): Promise<SaveOutcome> {
  const disposition = response.headers["content-disposition"] ?? "";
  const revision = Number(/-(\d+)\.backup/.exec(disposition)?.[1]);
  if (file === "-") {
    wantsWholeOutput();
    const sizeBytes = await copied(response, process.stdout, true);
    return { sizeBytes, revision, endpoint };
  }
  const found = await stat(file).catch(() => null);
  if (found !== null && !found.isFile()) {
    const sizeBytes = await copied(response, createWriteStream(file), true);
    return { sizeBytes, revision, endpoint };
  }
  // If the path is a symbolic link, keep the link and replace the file that it points to.
  const target = found === null ? file : await realpath(file);
  const sizeBytes = await writeDurably(target, into => copied(response, into, false));
  return { sizeBytes, revision, endpoint };
}

/**
 * Resolves with the number of bytes copied. Rejects with FileError if trying another node cannot
 * help: either the file cannot be written, or part of a backup has already gone into a pipe and
 * cannot be taken back.
 */
async function copied(
  response: http.IncomingMessage,
  into: Writable,
  isPipe: boolean,
): Promise<number> {
  let sizeBytes = 0;
  let tail = "";
  const remember = (part: Buffer): void => {
    tail = (tail + part.subarray(-TAIL_BYTES).toString("latin1")).slice(-TAIL_BYTES);
  };
  async function* counted(parts: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
    for await (const part of parts) {
      sizeBytes += part.length;
      remember(part);
      yield part;
    }
  }
  let failure: unknown = null;
  // The pipeline passes the response's error on to the file, so only the first error counts.
  let isBroken = response.destroyed;
  response.once("error", () => {
    isBroken = true;
  });
  into.once("error", (error: Error) => {
    if (!isBroken) failure = error;
  });
  try {
    await pipeline(response, counted, into, { end: into !== process.stdout });
    // A proxy that uses HTTP/1.0 takes the broken connection for the end of the response.
    if (ABORT_NOTICE.test(tail)) throw new Aborted();
    return sizeBytes;
  } catch (error) {
    if (failure === error) throw new FileError((error as Error).message);
    // The iteration stops as soon as the connection breaks, even if data is still buffered.
    remember((response.read() as Buffer | null) ?? Buffer.alloc(0));
    const reason = ABORT_NOTICE.exec(tail)?.[1] ?? null;
    if (sizeBytes === 0 && reason === null) throw error;
    const why = reason ?? "the connection to the node closed during the download";
    if (isPipe && sizeBytes > 0) throw new FileError(why);
    throw reason === null ? new Error(why) : new Aborted(why);
  }
}
