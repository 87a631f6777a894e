/** One streaming RPC over a WebSocket, as in etcd's gateway. Each frame holds one JSON object. */
import type { IncomingMessage } from "node:http";
import type { WebSocket } from "ws";
import type { ApiContext } from "../../api/context.js";
import { AS_TEXT, offHeap } from "../../api/http/off-heap.js";
import { webSocketSource } from "../../api/http/socket.js";
import { Backlog } from "../../api/overload/backlog.js";
import type { ClientActivity } from "../../api/websocket/liveness.js";
import { CLOSE } from "../../api/websocket/session.js";
import type { Caller, CallMemory } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import type { ResponseType, RpcStream } from "../grpc/method.js";
import type { RpcError } from "../grpc/status.js";
import { metadataOf, rpcErrorOf, streamErrorOf } from "./http-call.js";

const NORMAL = 1000;

export class JsonSocketCall implements RpcStream<unknown> {
  readonly metadata: Readonly<Record<string, string | string[] | undefined>>;
  readonly source: ClientSource;
  caller: Caller | null = null;
  memory: CallMemory | undefined = undefined;
  readonly #socket: WebSocket;
  readonly #responses: ResponseType<unknown>;
  readonly #client: ClientActivity;
  readonly #backlog: Backlog;
  readonly #whenDrained: (() => void)[] = [];
  #whenOver: (() => void)[] = [];
  #isOver = false;

  constructor(
    socket: WebSocket,
    request: IncomingMessage,
    responses: ResponseType<unknown>,
    client: ClientActivity,
    context: ApiContext,
  ) {
    this.metadata = metadataOf(request.headers);
    this.source = webSocketSource(socket, request);
    this.#socket = socket;
    this.#responses = responses;
    this.#client = client;
    this.#backlog = new Backlog(context, {
      account: this.source.account,
      bufferedBytes: () => socket.bufferedAmount,
      hold: () => this.source.pause("responses", true),
      resume: () => {
        this.source.pause("responses", false);
        for (const callback of this.#whenDrained) callback();
      },
      cut: () => socket.terminate(),
    });
    socket.once("close", () => this.#over());
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  whenOver(callback: () => void): void {
    if (this.#isOver) callback();
    else this.#whenOver.push(callback);
  }

  send(response: unknown): boolean {
    if (this.#isOver) return true;
    this.#write({ result: this.#responses.toJson(response) });
    return !this.#backlog.held;
  }

  onDrain(callback: () => void): void {
    this.#whenDrained.push(callback);
  }

  pause(paused: boolean): void {
    this.source.pause("service", paused);
  }

  end(error?: RpcError): void {
    if (this.#isOver) return;
    if (error !== undefined) this.#write({ error: streamErrorOf(error) });
    this.#socket.close(error === undefined ? NORMAL : CLOSE.internal);
    this.#over();
  }

  /** Fails the call with an error that its service threw. */
  fail(error: unknown): void {
    this.end(rpcErrorOf(error));
  }

  #write(message: object): void {
    this.#socket.send(offHeap(JSON.stringify(message)), AS_TEXT, () => {
      // A paused socket does not receive pongs. While the socket is paused, the client therefore
      // counts as alive as long as it keeps consuming the data that the node sends.
      if (this.#socket.isPaused) this.#client.isAlive = true;
      this.#backlog.drained();
    });
    this.#backlog.sent();
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#backlog.end();
    const callbacks = this.#whenOver;
    this.#whenOver = [];
    for (const callback of callbacks) callback();
  }
}
