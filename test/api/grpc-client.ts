/** A minimal gRPC client, for input that no real client sends. */
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { frame, MessageReader } from "../../src/etcd/grpc/frames.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import type { Message, MessageName, Reply } from "../../src/etcd/v3/messages.js";

const MAX_BYTES = 64 * 1024 * 1024;

export interface Answer<Response extends MessageName> {
  readonly status: unknown;
  readonly message: unknown;
  readonly responses: readonly Message<Response>[];
}

/** A call in progress, with its responses in order. */
export class Stream<Request extends MessageName, Response extends MessageName> {
  readonly #stream: ClientHttp2Stream;
  readonly #requests: MessageType<Request>;
  readonly #responses: Message<Response>[] = [];
  readonly #status: Record<string, unknown> = {};
  #next = 0;

  constructor(stream: ClientHttp2Stream, request: Request, response: Response) {
    this.#stream = stream;
    this.#requests = new MessageType(request);
    const type = new MessageType(response);
    const reader = new MessageReader(MAX_BYTES, false);
    stream.on("error", () => {});
    stream.on("data", (chunk: Buffer) => {
      reader.push(chunk);
      for (let bytes = reader.next(); bytes !== null; bytes = reader.next())
        this.#responses.push(type.decode(bytes));
    });
    stream.on("response", headers => Object.assign(this.#status, headers));
    stream.on("trailers", trailers => Object.assign(this.#status, trailers));
  }

  send(request: Reply<Request>): void {
    this.#stream.write(frame(this.#requests.encode(request)));
  }

  async next(): Promise<Message<Response>> {
    for (;;) {
      const response = this.#responses[this.#next];
      if (response !== undefined) {
        this.#next += 1;
        return response;
      }
      await once(this.#stream, "data");
    }
  }

  /** Sends no more, and waits for the status. */
  async end(): Promise<Answer<Response>> {
    this.#stream.end();
    if (!this.#stream.readableEnded) await once(this.#stream, "end");
    const { "grpc-status": status, "grpc-message": message } = this.#status;
    return { status, message, responses: this.#responses };
  }
}

export class GrpcClient {
  readonly #session: ClientHttp2Session;

  constructor(url: string) {
    this.#session = connect(url);
    this.#session.on("error", () => {});
  }

  open<Request extends MessageName, Response extends MessageName>(
    path: string,
    [request, response]: readonly [Request, Response],
    headers: Readonly<Record<string, string>> = {},
  ): Stream<Request, Response> {
    const stream = this.#session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      ...headers,
    });
    return new Stream(stream, request, response);
  }

  ask<Request extends MessageName, Response extends MessageName>(
    path: string,
    types: readonly [Request, Response],
    request: Reply<Request>,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Answer<Response>> {
    const stream = this.open(path, types, headers);
    stream.send(request);
    return stream.end();
  }

  close(): void {
    this.#session.destroy();
  }
}
