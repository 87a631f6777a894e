/** One HTTP/2 connection to an etcd server, on which gRPC calls with a single request are made. */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
} from "node:http2";
import type { ConnectionOptions } from "node:tls";
import { frame, MessageReader } from "../grpc/frames.js";
import { RpcError, STATUS, type StatusCode } from "../grpc/status.js";

export interface ChannelOptions {
  readonly tls: Pick<ConnectionOptions, "ca" | "cert" | "key" | "rejectUnauthorized">;
  readonly dialTimeoutMs: number;
  /** A call fails if the server sends nothing for this long. */
  readonly silenceMs: number;
}

export interface Call {
  readonly path: string;
  readonly request: Uint8Array;
  /** The login token, or "" if there is none. */
  readonly token: string;
  readonly maxResponseBytes: number;
  /** Receives each response message. Returning true cancels the rest of the call. */
  readonly receive: (message: Buffer) => boolean;
}

/** The connection failed or the server did not respond, so the call has no gRPC status. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  /** Node's error code, or "" if there is none. */
  readonly code: string;

  constructor(message: string, code = "") {
    super(message);
    this.code = code;
  }
}

/** HTTP/2's default window of 64 KiB would limit the throughput on a link with any latency. */
const WINDOW_BYTES = 8 * 1024 * 1024;
const MAX_SESSION_MIB = 256;

export class Channel {
  readonly #session: ClientHttp2Session;
  readonly #silenceMs: number;
  /** The reason why the connection failed. The streams report only that they were cancelled. */
  #failure: ConnectionError | null = null;

  constructor(url: string, { tls, dialTimeoutMs, silenceMs }: ChannelOptions) {
    this.#silenceMs = silenceMs;
    const settings = { initialWindowSize: WINDOW_BYTES };
    const session = connect(url, { ...tls, settings, maxSessionMemory: MAX_SESSION_MIB });
    this.#session = session;
    const dialling = setTimeout(
      () => this.#fail(new ConnectionError(`no connection after ${dialTimeoutMs / 1000} s`)),
      dialTimeoutMs,
    ).unref();
    session.once("connect", () => {
      clearTimeout(dialling);
      if (!session.destroyed) session.setLocalWindowSize(WINDOW_BYTES);
    });
    session.on("error", error => this.#fail(connectionError(error)));
  }

  get isUsable(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Rejects with RpcError if the call has a gRPC status, and otherwise with ConnectionError. */
  call({ path, request, token, maxResponseBytes, receive }: Call): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(path, token);
      const reader = new MessageReader(maxResponseBytes, false);
      const silence = setTimeout(
        () => this.#fail(new ConnectionError(`no response for ${this.#silenceMs / 1000} s`)),
        this.#silenceMs,
      );
      const finish = (error: unknown): void => {
        clearTimeout(silence);
        stream.removeAllListeners("data").destroy();
        if (error === null) resolve();
        else reject(error);
      };
      let headers: IncomingHttpHeaders = {};
      stream.on("response", received => {
        headers = received;
        if (String(received["content-type"]).startsWith("application/grpc")) return;
        finish(
          new ConnectionError(`HTTP status ${received[":status"]} instead of a gRPC response`),
        );
      });
      stream.on("trailers", received => {
        headers = received;
      });
      stream.on("data", (chunk: Buffer) => {
        silence.refresh();
        try {
          reader.push(chunk);
          for (let message = reader.next(); message !== null; message = reader.next())
            if (receive(message)) return finish(null);
        } catch (error) {
          finish(error);
        }
      });
      stream.on("error", error => finish(this.#failure ?? connectionError(error)));
      stream.on("close", () => finish(this.#outcomeOf(headers)));
      stream.end(frame(request));
    });
  }

  close(): void {
    this.#session.destroy();
  }

  #open(path: string, token: string): ClientHttp2Stream {
    if (!this.isUsable) throw this.#failure ?? new ConnectionError(CLOSED);
    return this.#session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      // Makes a member that is cut off from its cluster fail at once instead of timing out.
      hasleader: "true",
      ...(token === "" ? {} : { token }),
    });
  }

  #outcomeOf(headers: IncomingHttpHeaders): Error | null {
    const status = headers["grpc-status"];
    if (status === undefined) return this.#failure ?? new ConnectionError(CLOSED);
    if (Number(status) === STATUS.ok) return null;
    return new RpcError(Number(status) as StatusCode, decoded(String(headers["grpc-message"])));
  }

  #fail(failure: ConnectionError): void {
    this.#failure ??= failure;
    this.#session.destroy();
  }
}

const CLOSED = "the connection was closed";

function connectionError(error: Error): ConnectionError {
  const cause = error.cause instanceof Error ? error.cause : error;
  // OpenSSL's errors have a readable `reason`, whereas their message is a dump of the error stack.
  const { code = "", reason } = cause as { readonly code?: string; readonly reason?: string };
  return new ConnectionError(reason ?? (cause.message || code), code);
}

function decoded(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}
