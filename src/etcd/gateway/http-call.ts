/**
 * One RPC over HTTP/1.1, in the format of grpc-gateway. A unary call has one JSON object in each
 * direction, and a stream sends one object per line.
 */

import { type IncomingHttpHeaders, STATUS_CODES } from "node:http";
import type { FastifyReply } from "fastify";
import type { InFlightRequests } from "../../api/http/in-flight.js";
import { offHeap } from "../../api/http/off-heap.js";
import { sourceOf } from "../../api/http/socket.js";
import type { Caller, CallMemory } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import { PIECE_BYTES } from "../../transport/memory/account.js";
import {
  ENCODED_PARTS,
  type ResponseType,
  type RpcStream,
  type WithParts,
} from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";

const HTTP_STATUS: Readonly<Record<number, number>> = {
  [STATUS.cancelled]: 499,
  [STATUS.invalidArgument]: 400,
  [STATUS.deadlineExceeded]: 504,
  [STATUS.notFound]: 404,
  [STATUS.resourceExhausted]: 429,
  [STATUS.permissionDenied]: 403,
  [STATUS.failedPrecondition]: 400,
  [STATUS.outOfRange]: 400,
  [STATUS.unimplemented]: 501,
  [STATUS.unavailable]: 503,
  [STATUS.unauthenticated]: 401,
};

const httpStatusOf = ({ code }: RpcError): number => HTTP_STATUS[code] ?? 500;

const HEADERS = {
  "content-type": "application/json",
  "grpc-metadata-content-type": "application/grpc",
} as const;

/** Fastify would add the charset only for a string, so the type would depend on the size. */
const UNARY_TYPE = "application/json; charset=utf-8";

const PREFIX = "grpc-metadata-";

/** Converts HTTP headers to gRPC metadata. */
export const metadataOf = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name,
      value,
    ]),
  );

/** The error that the client gets when a service throws. */
export const rpcErrorOf = (error: unknown): RpcError =>
  error instanceof RpcError
    ? error
    : new RpcError(STATUS.internal, "internal error, see the node's log");

export class JsonCall implements RpcStream<unknown> {
  readonly metadata: Readonly<Record<string, string | string[] | undefined>>;
  readonly source: ClientSource;
  caller: Caller | null = null;
  memory: CallMemory | undefined = undefined;
  readonly #reply: FastifyReply;
  readonly #responses: ResponseType<unknown>;
  readonly #inFlight: InFlightRequests;
  #isOver = false;
  #hasBegun = false;
  #whenOver: (() => void)[] = [];

  constructor(reply: FastifyReply, responses: ResponseType<unknown>, inFlight: InFlightRequests) {
    const { headers, raw } = reply.request;
    this.metadata = metadataOf(headers);
    this.source = sourceOf(raw);
    this.#reply = reply;
    this.#responses = responses;
    this.#inFlight = inFlight;
    inFlight.whenOver(reply.raw, () => this.#over());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  whenOver(callback: () => void): void {
    if (this.#isOver) callback();
    else this.#whenOver.push(callback);
  }

  /**
   * Whether a response would reach nobody. The `close` event of an evicted connection may wait for
   * its turn, and the budget cannot limit the responses that are encoded in the meantime.
   */
  get #isUnheard(): boolean {
    return this.#isOver || this.source.account.isGone;
  }

  answer(response: unknown): void {
    if (this.#isUnheard) return;
    const [encoded] = (response as WithParts)[ENCODED_PARTS] ?? [];
    const body = encoded ?? offHeap(JSON.stringify(this.#responses.toJson(response)));
    void this.#reply.code(200).headers(HEADERS).type(UNARY_TYPE).send(body);
    this.#over();
  }

  send(response: unknown): boolean {
    if (this.#isUnheard) return true;
    this.#begin();
    return this.#write({ result: this.#responses.toJson(response) });
  }

  onDrain(callback: () => void): void {
    this.#reply.raw.on("drain", callback);
  }

  /** There is nothing to pause, because the whole request has already arrived. */
  pause(): void {}

  end(error?: RpcError): void {
    if (this.#isOver) return;
    if (error !== undefined && !this.#hasBegun) this.#refuse(error);
    else {
      this.#begin();
      if (error !== undefined) this.#write({ error: streamErrorOf(error) });
      this.#reply.raw.end();
    }
    this.#over();
  }

  /** Fails the call with an error that its service threw. */
  fail(error: unknown): void {
    this.end(rpcErrorOf(error));
  }

  #refuse(error: RpcError): void {
    const { code, message } = error;
    // Older clients read `error`, newer ones `message`.
    const body = JSON.stringify({ error: message, message, code });
    void this.#reply.code(httpStatusOf(error)).headers(HEADERS).send(body);
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#reply.hijack();
    const shared = this.#reply.getHeaders() as Record<string, string>;
    this.#reply.raw.writeHead(200, { ...shared, ...HEADERS });
  }

  #write(line: object): boolean {
    const { raw } = this.#reply;
    const text = offHeap(`${JSON.stringify(line)}\n`);
    // A stream that is pipelined behind an unanswered request cannot send yet, so its output is
    // buffered. Count the output against the connection's limit, because one connection may have
    // thousands of such streams.
    if (raw.socket === null) {
      const hasRoom = raw.write(text);
      this.#inFlight.given(raw, text.length);
      return hasRoom;
    }
    const { account } = this.source;
    const bytes = text.length + PIECE_BYTES;
    account.chargeAs("responseBytes", bytes);
    return raw.write(text, () => account.chargeAs("responseBytes", -bytes));
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const callbacks = this.#whenOver;
    this.#whenOver = [];
    for (const callback of callbacks) callback();
  }
}

export function streamErrorOf(error: RpcError): object {
  const { code, message } = error;
  const status = httpStatusOf(error);
  const http = { http_code: status, http_status: STATUS_CODES[status] ?? "" };
  return { grpc_code: code, message, ...http };
}
