/**
 * How clients connect to a simulated node: WebSocket sessions with a simpler framing, and single
 * calls as over HTTP, without the parsers of either.
 */
import type { OperationName } from "holdfast-protocol";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { checkedOperations, type Operations } from "../../src/api/calls/validation.js";
import { API_LIMITS } from "../../src/api/limits.js";
import { FairCalls } from "../../src/api/overload/calls.js";
import { decodeMsgpack, encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { FrameSession, type SessionContext } from "../../src/api/websocket/session.js";
import type { Connection } from "../../src/base/network.js";
import type { Clock, EndOfTurn } from "../../src/base/ports.js";
import type {
  Connection as Calls,
  Coordinator,
  Outcome,
} from "../../src/replica/coordinator/index.js";
import type { Replica } from "../../src/replica/index.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { FrameWire } from "./framing.js";
import type { Process } from "./process.js";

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
  /** The node assigns a request id, as it does for etcd's clients. */
  readonly numbered?: boolean;
  /** Who calls, in a cluster that has users. Absent: somebody who may do everything. */
  readonly user?: string;
  readonly isAnonymous?: boolean;
}

export function sessionContext(loop: Clock & EndOfTurn, coordinator: Coordinator): SessionContext {
  operations ??= checkedOperations();
  let requests = 0;
  return {
    coordinator,
    operations,
    codec,
    clock: loop,
    endOfTurn: loop,
    limits: API_LIMITS,
    calls: new FairCalls({ clock: loop, coordinator }),
    observe: () => {},
    nextRequestId: () => `r${++requests}`,
  };
}

/** A session over a connection that was just accepted; `closed` when the connection is. */
export function sessionOver(
  connection: Connection,
  process: Process,
  coordinator: Coordinator,
  closed: (session: FrameSession) => void,
): FrameSession {
  const wire: FrameWire = new FrameWire(connection, {
    frame: bytes => session.receive(decodeMsgpack(bytes)),
    drained: () => session.drained(),
    closed: () => {
      closed(session);
      session.closed();
    },
  });
  const session: FrameSession = new FrameSession(sessionContext(process, coordinator), {
    send: messages => wire.send(encodeMsgpack(messages)),
    bufferedBytes: () => wire.bufferedBytes,
    close: () => wire.close(),
  });
  return session;
}

/** A client with this token may do everything, in a cluster that has users. */
export const ADMIN_TOKEN = "admin";

/** One call and one response, as over HTTP. `hasUsers`: it matters who calls. */
export function serveCall(connection: Connection, replica: Replica, hasUsers: boolean): void {
  let calls: Calls | null = null;
  let key: string | undefined;
  let answered = false;
  let isClosed = false;
  const wire = new FrameWire(connection, {
    frame: bytes => {
      const call = JSON.parse(Buffer.from(bytes).toString()) as PlainCall;
      key = call.key;
      calls = replica.coordinator.connect(null, { numbersRequests: call.numbered === true });
      const byNumber = call.request === undefined ? {} : { request: call.request };
      const id = key === undefined ? byNumber : { idempotencyKey: key };
      const context = call.knownLease === undefined ? id : { ...id, knownLease: call.knownLease };
      const serve = (): void =>
        void calls?.call(call.op, call.params as never, context, (outcome: Outcome) => {
          answered = true;
          wire.send(Buffer.from(JSON.stringify(outcome)));
          wire.close();
        });
      if (!hasUsers) {
        serve();
        return;
      }
      const proof = call.user === undefined ? { token: ADMIN_TOKEN } : { certificate: call.user };
      replica.coordinator.identify(call.isAnonymous === true ? null : proof, "", caller => {
        if (calls === null || isClosed) return;
        calls.caller = caller;
        serve();
      });
    },
    drained: () => {},
    closed: () => {
      isClosed = true;
      calls?.close(!answered && key === undefined);
    },
  });
}
