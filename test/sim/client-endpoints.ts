/**
 * How clients connect to a simulated node: WebSocket sessions with a simpler framing, single
 * calls as over HTTP, and etcd's services, without their parsers.
 */
import { callClassOf, type OperationName } from "holdfast-protocol";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { checkedOperations, type Operations } from "../../src/api/calls/validation.js";
import { API_LIMITS, type ApiLimits } from "../../src/api/limits.js";
import { decodeMsgpack, encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { FrameSession, type SessionContext } from "../../src/api/websocket/session.js";
import type { Connection } from "../../src/base/network.js";
import type { Clock, EndOfTurn } from "../../src/base/ports.js";
import type {
  CallContext,
  Connection as Calls,
  Coordinator,
  Outcome,
} from "../../src/replica/coordinator/index.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { CheckedCalls } from "./checked-calls.js";
import { EtcdServices } from "./etcd-endpoint.js";
import { FrameWire } from "./framing.js";
import type { Process } from "./process.js";
import { PromptCalls } from "./prompt-calls.js";
import { Violation } from "./truth.js";
import type { World } from "./world.js";

export const WEBSOCKET_PORT = 2379;
/** Serves one call per connection, as HTTP does: a disconnect abandons a wait. */
export const CALL_PORT = 8080;

/** Compiled once for all nodes of all runs, since it takes a while. */
let operations: Operations | null = null;
const codec = new FieldCodec(nodeBytes, "msgpack");

/** One call over CALL_PORT, as JSON. */
export interface PlainCall {
  readonly op: OperationName;
  readonly params: Record<string, unknown>;
  readonly key?: string;
  readonly request?: { readonly client: string; readonly number: number; readonly low: number };
  readonly knownLease?: string;
  /** The prefix of the call's namespace. The parameters have full names. */
  readonly namespace?: string;
  /** The node assigns a request id, as it does for etcd's clients. */
  readonly numbered?: boolean;
  /** Who calls, in a cluster that has users. Absent: somebody who may do everything. */
  readonly user?: string;
  /** An API token, instead of `user`. */
  readonly token?: string;
  readonly isAnonymous?: boolean;
}

/** A client with this token may do everything, in a cluster that has users. */
export const ADMIN_TOKEN = "admin";

/** Creates what all endpoints of one node process share, including its only write queue. */
export function sessionContext(
  loop: Clock & EndOfTurn,
  coordinator: Coordinator,
  limits: ApiLimits = API_LIMITS,
): SessionContext & { readonly calls: CheckedCalls } {
  operations ??= checkedOperations();
  let requests = 0;
  return {
    coordinator,
    operations,
    codec,
    clock: loop,
    endOfTurn: loop,
    limits,
    calls: new CheckedCalls({ clock: loop, coordinator, limits }),
    observe: () => {},
    nextRequestId: () => `r${++requests}`,
  };
}

/** The endpoints of one node process. Each `serve` method takes a newly accepted connection. */
export class ClientEndpoints {
  readonly calls: CheckedCalls;
  readonly #world: World;
  readonly #context: SessionContext;
  readonly #sessions = new Set<FrameSession>();
  /** The coordinator connections of all single calls that never wait, by `PlainCall.numbered`. */
  readonly #shared = new Map<boolean, Calls>();
  /** Most runs have no client for these services. */
  #etcd: EtcdServices | null = null;

  constructor(world: World, process: Process, coordinator: Coordinator) {
    const context = sessionContext(process, coordinator, world.settings.apiLimits);
    this.#world = world;
    this.#context = context;
    this.calls = context.calls;
  }

  /** Tells the sessions that the node is shutting down. */
  stopSessions(): void {
    for (const session of this.#sessions) session.stop();
  }

  serveSession(connection: Connection): void {
    const prompt = new PromptCalls(what => {
      // A session would catch an exception from its sink.
      this.#world.failure ??= new Violation(what, "liveness");
    });
    const wire: FrameWire = new FrameWire(connection, {
      frame: bytes => {
        const messages = decodeMsgpack(bytes);
        prompt.received(messages);
        session.receive(messages);
      },
      drained: () => session.drained(),
      closed: () => {
        this.#sessions.delete(session);
        session.closed();
      },
    });
    const session: FrameSession = new FrameSession(this.#context, {
      source: sourceOf(connection),
      send: messages => {
        prompt.sent(messages);
        wire.send(encodeMsgpack(messages));
      },
      bufferedBytes: () => wire.bufferedBytes,
      close: () => wire.close(),
    });
    this.#sessions.add(session);
  }

  serveEtcd(connection: Connection): void {
    const { runPromises } = this.#world;
    this.#etcd ??= new EtcdServices(this.#context, runPromises);
    this.#etcd.serve(connection, sourceOf(connection));
  }

  /**
   * Serves one call as src/api/http/unary-calls.ts does. A call that may wait has its own
   * coordinator connection, and any other call passes through `FairCalls`.
   */
  serveCall(connection: Connection, hasUsers: boolean): void {
    const { coordinator } = this.#context;
    const source = sourceOf(connection);
    let endWait = (): void => {};
    let isAnswered = false;
    let isClosed = false;
    const respond = (outcome: Outcome): void => {
      if (isClosed) return;
      isAnswered = true;
      wire.send(Buffer.from(JSON.stringify(outcome)));
      wire.close();
    };
    const start = ({ op, params, numbered = false }: PlainCall, context: CallContext): void => {
      if (callClassOf(op) === "prompt")
        this.calls.call(source, this.#sharedFor(numbered), op, params as never, context, respond);
      else if (!isClosed) {
        const own = coordinator.connect(null, { numbersRequests: numbered });
        const hasId = context.idempotencyKey !== undefined || context.request !== undefined;
        endWait = () => own.close(!isAnswered && !hasId);
        own.call(op, params as never, context, respond);
      }
    };
    const wire: FrameWire = new FrameWire(connection, {
      frame: bytes => {
        const call = JSON.parse(Buffer.from(bytes).toString()) as PlainCall;
        const context = contextOf(call);
        if (!hasUsers) start(call, context);
        else coordinator.identify(proofOf(call), "", caller => start(call, { ...context, caller }));
      },
      drained: () => {},
      closed: () => {
        isClosed = true;
        endWait();
        this.calls.disconnected(source);
      },
    });
  }

  #sharedFor(numbersRequests: boolean): Calls {
    const shared =
      this.#shared.get(numbersRequests) ??
      this.#context.coordinator.connect(null, { numbersRequests });
    this.#shared.set(numbersRequests, shared);
    return shared;
  }
}

const sourceOf = (connection: Connection): ClientSource =>
  new ClientSource({ address: connection.remote.host, connection, readable: connection });

function contextOf({ key, request, knownLease, namespace }: PlainCall): CallContext {
  const byNumber = request === undefined ? {} : { request };
  const id = key === undefined ? byNumber : { idempotencyKey: key };
  const scoped = namespace === undefined ? id : { ...id, namespace };
  return knownLease === undefined ? scoped : { ...scoped, knownLease };
}

function proofOf({ user, token = ADMIN_TOKEN, isAnonymous }: PlainCall) {
  if (isAnonymous === true) return null;
  return user === undefined ? { token } : { certificate: user };
}
