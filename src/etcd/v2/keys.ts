/** Serves `/v2/keys`. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { RequestError } from "../../api/calls/failure.js";
import type { ApiContext } from "../../api/context.js";
import type { InFlightRequests } from "../../api/http/in-flight.js";
import { pathOf, V2_KEYS_ROUTE, v2PathOf } from "../../api/http/path.js";
import { sourceOf } from "../../api/http/socket.js";
import { sendBug, type UnaryCalls } from "../../api/http/unary-calls.js";
import { AssertionError } from "../../base/assert.js";
import { LinkedList } from "../../base/linked-list.js";
import { RpcError } from "../grpc/status.js";
import { type CollectedPages, collectedPages } from "../v3/collected-pages.js";
import { backendOf } from "./backend.js";
import { V2Error, v2ErrorOf } from "./errors.js";
import { eventLine } from "./event-line.js";
import { type KeyRequest, keyRequestOf, METHODS, type V2Method } from "./form.js";
import { listingOf } from "./listing.js";
import type { V2Event } from "./node.js";
import { type Keep, read } from "./read.js";
import { KeyWait } from "./wait.js";
import { write } from "./write.js";

const JSON_TYPE = "application/json";
const NO_ROOM = "this node's heap has no room for the listing; retry, or list smaller directories";

export class V2Keys {
  readonly #context: ApiContext;
  readonly #calls: UnaryCalls;
  readonly #inFlight: InFlightRequests;
  readonly #waits = new LinkedList<KeyWait>();
  readonly #pages: CollectedPages;
  #knownId = "";

  constructor(context: ApiContext, calls: UnaryCalls, inFlight: InFlightRequests) {
    this.#context = context;
    this.#calls = calls;
    this.#inFlight = inFlight;
    this.#pages = collectedPages(context);
  }

  /** The number of requests that are waiting for an event. */
  get size(): number {
    return this.#waits.size;
  }

  /** Closes all waiting requests. The clients then retry the requests. */
  stop(): void {
    for (const wait of this.#waits.all()) wait.end();
  }

  register(app: FastifyInstance): void {
    app.route({
      method: [...METHODS],
      url: V2_KEYS_ROUTE,
      config: { sendFailure: (reply, failure) => this.#fail(reply, v2ErrorOf(failure)) },
      handler: (request, reply) => {
        if (request.body === undefined) this.#serve(request, reply);
        else this.#context.input.handle(sourceOf(request.raw), () => this.#serve(request, reply));
      },
    });
  }

  #serve(request: FastifyRequest, reply: FastifyReply): void {
    void this.#answer(request, reply).catch((error: unknown) => {
      // A failed assertion must stop the process. It is rethrown outside the promise chain, where
      // it becomes an uncaught exception.
      if (error instanceof AssertionError)
        queueMicrotask(() => {
          throw error;
        });
      else if (error instanceof V2Error) this.#fail(reply, error);
      else if (error instanceof RequestError) this.#fail(reply, v2ErrorOf(error));
      else sendBug(this.#context, reply, error);
    });
  }

  async #answer(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const asked = keyRequestIn(request);
    const { method, wait, quorum } = asked;
    // As in etcd, `quorum` turns a wait into a read.
    if (wait && quorum !== true) return this.#wait(asked, reply);
    const backend = backendOf(this.#context, this.#calls, reply);
    if (method === "GET" || method === "HEAD") {
      const { node, revision } = await read(backend, asked, this.#keeperOf(reply));
      if (node.nodes === undefined) this.#send(reply, 200, { action: "get", node }, revision);
      else {
        const body = await backend.run(listingOf(node));
        void reply.code(200).headers(this.#headers(revision)).send(body);
      }
      return;
    }
    const { event, revision, isCreated } = await write(backend, asked);
    const isShort = asked.noValueOnSuccess && method !== "DELETE";
    const shown = isShort ? { action: event.action } : event;
    this.#send(reply, isCreated ? 201 : 200, shown, revision);
  }

  #keeperOf({ raw }: FastifyReply): Keep {
    const call = { whenOver: (over: () => void): void => this.#inFlight.whenOver(raw, over) };
    return (bytes, revision) => {
      try {
        this.#pages.add(call, bytes, false);
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        throw new V2Error("internal", NO_ROOM, revision);
      }
    };
  }

  #wait(request: KeyRequest, reply: FastifyReply): void {
    // Reject a pipelined wait, because it could not respond until earlier requests are answered.
    if (this.#inFlight.isPipelined(reply.raw))
      throw new V2Error("invalidField", "a wait cannot be pipelined behind other requests");
    const wait = new KeyWait(this.#context, request, reply, {
      headers: index => this.#headers(index),
      fail: error => this.#fail(reply, error),
    });
    const link = this.#waits.add(wait);
    this.#inFlight.whenWritable(reply.raw, () => wait.start());
    this.#inFlight.whenOver(reply.raw, () => {
      this.#waits.remove(link);
      wait.close();
    });
  }

  #send(reply: FastifyReply, status: number, event: V2Event, index: number): void {
    const line = eventLine(event);
    void reply.code(status).headers(this.#headers(index));
    // Fastify adds the charset only for a string, so the type would depend on the size.
    if (typeof line !== "string") void reply.type(`${JSON_TYPE}; charset=utf-8`);
    void reply.send(line);
  }

  #fail(reply: FastifyReply, error: V2Error): void {
    if (reply.sent) return;
    void reply
      .code(error.httpStatus)
      .headers({
        "content-type": JSON_TYPE,
        "x-etcd-cluster-id": this.#clusterId(),
        "x-etcd-index": String(error.index),
      })
      .send(`${JSON.stringify(error)}\n`);
  }

  /** The cluster id is all zeros until the node knows it, and constant afterwards. */
  #clusterId(): string {
    if (/[^0]/.test(this.#knownId)) return this.#knownId;
    this.#knownId = this.#context.coordinator.status().clusterId;
    return this.#knownId;
  }

  #headers(index: number): Readonly<Record<string, string>> {
    const { coordinator } = this.#context;
    return {
      "content-type": JSON_TYPE,
      "x-etcd-cluster-id": this.#clusterId(),
      "x-etcd-index": String(index),
      // Clients only compare Raft indexes with each other, so the revision is a sufficient
      // substitute.
      "x-raft-index": String(index),
      "x-raft-term": String(coordinator.position().term),
    };
  }
}

function keyRequestIn({ method, originalUrl, body }: FastifyRequest): KeyRequest {
  const query = originalUrl.indexOf("?");
  const path = v2PathOf(originalUrl);
  if (path === null) throw new Error(`${pathOf(originalUrl)} is not the path of a key`);
  return keyRequestOf({
    method: method as V2Method,
    path,
    query: query < 0 ? "" : originalUrl.slice(query + 1),
    body: body === undefined ? "" : (body as Buffer).toString("latin1"),
  });
}
