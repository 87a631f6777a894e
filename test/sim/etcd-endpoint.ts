/** Serves the real KV, Lock and Election services of etcd's API, with one call per connection. */
import type { ApiContext } from "../../src/api/context.js";
import type { FairCalls } from "../../src/api/overload/calls.js";
import type { Connection } from "../../src/base/network.js";
import type { Method, RpcCall } from "../../src/etcd/grpc/method.js";
import { RpcError } from "../../src/etcd/grpc/status.js";
import { Backend } from "../../src/etcd/v3/backend.js";
import { electionService } from "../../src/etcd/v3/election.js";
import { kvService } from "../../src/etcd/v3/kv.js";
import { lockService } from "../../src/etcd/v3/lock.js";
import type { Caller } from "../../src/replica/coordinator/index.js";
import { localAdminAt } from "../../src/replica/kernel/permissions/caller.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { FrameWire } from "./framing.js";

export const ETCD_PORT = 8081;
/** A message that the client echoes, like an HTTP/2 ping. */
export const PING = "ping";

/** Requests and responses have the form of etcd's JSON gateway. */
export interface EtcdCall {
  readonly method: "Lock" | "Unlock" | "Campaign" | "Resign" | "DeleteRange" | "Txn";
  readonly request: object;
}

interface KeyValue {
  readonly key: string;
  readonly create_revision: string;
}

export interface EtcdReply {
  readonly error?: string;
  readonly key?: string;
  readonly leader?: { readonly key: string; readonly rev: string };
  readonly responses?: readonly {
    readonly response_range?: { readonly kvs?: readonly KeyValue[] };
  }[];
}

export class EtcdServices {
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #calls: FairCalls;
  readonly #onPromise: () => void;

  /** `onPromise` is called whenever a promise of the services may have become ready to continue. */
  constructor(
    { coordinator, clock, calls }: Pick<ApiContext, "coordinator" | "clock" | "calls">,
    onPromise: () => void = () => {},
  ) {
    this.#calls = calls;
    this.#onPromise = onPromise;
    const context: Partial<ApiContext> = { coordinator, clock, calls, observe: onPromise };
    const backend = new Backend(context as ApiContext);
    this.#methods = new Map([
      ...lockService(backend),
      ...electionService(backend),
      ...kvService(backend),
    ]);
  }

  /**
   * Returns a function that cancels the call, as a timeout or a disconnect does. If `ping` is null,
   * the call is like one of the JSON gateway.
   */
  call(
    { method: name, request }: EtcdCall,
    done: (reply: EtcdReply) => void,
    caller: Caller = localAdminAt(""),
    ping: ((replied: () => void) => void) | null = replied => replied(),
    source = new ClientSource({ address: "", connection: {} }),
  ): () => void {
    const method = this.#methods.get(name);
    if (method?.kind !== "unary") throw new Error(`${name} is not a unary method`);
    const callbacks: (() => void)[] = [];
    const call = {
      metadata: {},
      source,
      caller,
      isOver: false as boolean,
      whenOver: (callback): void => void (call.isOver ? callback() : callbacks.push(callback)),
      ...(ping && {
        receiveCancellation: (): Promise<void> =>
          new Promise(resolve => {
            call.whenOver(resolve);
            if (!call.isOver) ping(resolve);
          }),
      }),
    } satisfies RpcCall;
    const finish = (reply?: EtcdReply): void => {
      if (call.isOver) return;
      call.isOver = true;
      if (reply !== undefined) done(reply);
      for (const callback of callbacks) callback();
    };
    method.handle(method.request.fromJson(request), call).then(
      response => finish(method.response.toJson(response)),
      (error: unknown) => {
        if (!(error instanceof RpcError)) throw error;
        finish({ error: error.message });
      },
    );
    return () => finish();
  }

  /** Serves the call of a newly accepted connection. */
  serve(connection: Connection, source: ClientSource): void {
    let cancel = (): void => {};
    let onEcho = (): void => {};
    const ping = (replied: () => void): void => {
      onEcho = replied;
      wire.send(Buffer.from(PING));
    };
    const respond = (reply: EtcdReply): void => {
      wire.send(Buffer.from(JSON.stringify(reply)));
      wire.close();
    };
    const wire: FrameWire = new FrameWire(connection, {
      frame: bytes => {
        const text = Buffer.from(bytes).toString();
        if (text === PING) onEcho();
        else cancel = this.call(JSON.parse(text) as EtcdCall, respond, undefined, ping, source);
        this.#onPromise();
      },
      drained: () => {},
      closed: () => {
        cancel();
        this.#calls.disconnected(source);
        this.#onPromise();
      },
    });
  }
}
