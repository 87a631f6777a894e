/**
 * Sends requests between the replicas of one cluster. All requests to the leader go through this
 * file, which calls the local handler directly if this node is the leader.
 *
 * If a reply is lost, it is unknown whether the request was served, and the caller decides what to
 * do. Keep-alives are retried, but membership changes are not. Commands are forwarded in numbered
 * streams (`kernel/proposals/forwarding-client.ts`), which show exactly which commands arrived.
 */
import { Reader, Writer } from "../../../base/codec.js";
import type { NodeId, Term } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { Gate } from "../gate/gate.js";
import type { WaitingRoom } from "../gate/room.js";
import type { Handler, Method } from "./method.js";
import { decodeOrNull, RPC, readRpc, writeRpc } from "./wire.js";

type Respond = (bytes: Uint8Array) => void;
/** Handles an incoming request whose request code has already been read. */
type RawHandler = (from: Reader, respond: Respond) => void;

const FOR_KEEP_ALIVES: ReadonlySet<number> = new Set([
  RPC.keepAlive,
  RPC.keepAliveWithDeadlines,
  RPC.uncheckedKeepAlive,
  RPC.enforcedRevision,
  RPC.enforcementBegan,
]);

export interface PeerRpcPorts {
  readonly log: Pick<ReplicatedLog, "leadership" | "request">;
  readonly bytes: Bytes;
  readonly self: () => NodeId;
  /** Holds back all requests and replies that no keep-alive needs. `log` must not be gated. */
  readonly gate?: Pick<Gate, "isClosed" | "run"> & { readonly isReloading?: boolean };
  /** Limits the requests that wait at the gate. */
  readonly room?: WaitingRoom;
}

export class PeerRpc {
  readonly #ports: PeerRpcPorts;
  readonly #writer: Writer;
  readonly #raw = new Map<number, RawHandler>();
  readonly #handlers = new Map<number, Handler<never, unknown>>();

  constructor(ports: PeerRpcPorts) {
    this.#ports = ports;
    this.#writer = new Writer(ports.bytes, 1024);
  }

  serve<Request, Reply>(method: Method<Request, Reply>, handler: Handler<Request, Reply>): void {
    this.#handlers.set(method.code, handler as Handler<never, unknown>);
    this.serveRaw(method.code, (from, respond) => {
      const request = decodeOrNull(() => method.readRequest(from));
      if (request === null) return;
      handler(request, reply => {
        method.writeReply(this.#writer, reply);
        respond(this.#writer.finish());
      });
    });
  }

  serveRaw(code: number, handler: RawHandler): void {
    this.#raw.set(code, handler);
  }

  /**
   * Handles a request from another node. A request that is unknown or cannot be decoded gets no
   * reply.
   */
  received(request: Uint8Array, respond: Respond): void {
    const from = new Reader(this.#ports.bytes, request);
    const code = decodeOrNull(() => readRpc(from));
    if (code === null) return;
    // A new leader serves only after a majority has reported, which must not take as long as
    // loading a snapshot. The report needs nothing that a discarded state lacks.
    const passes = code === RPC.skipReport && this.#ports.gate?.isReloading === true;
    if (this.#mustWait(code) && !passes) this.#waitAtGate(request, respond);
    else this.#raw.get(code)?.(from, respond);
  }

  #waitAtGate(request: Uint8Array, respond: Respond): void {
    const { gate, room } = this.#ports;
    if (room !== undefined && room.enter(request.length) !== null) {
      // An empty reply cannot be decoded, so the sender treats the request as lost without waiting
      // for a timeout. Forwarded commands are then sent again in a new stream.
      respond(new Uint8Array(0));
      return;
    }
    const copy = new Uint8Array(request);
    gate?.run(() => {
      room?.leave(copy.length);
      this.received(copy, respond);
    });
  }

  #mustWait(code: number): boolean {
    const isClosed = this.#ports.gate?.isClosed === true;
    return isClosed && !FOR_KEEP_ALIVES.has(code);
  }

  /** Calls `done` once, with null if the reply was lost or invalid. */
  call<Request, Reply>(
    node: NodeId,
    method: Method<Request, Reply>,
    request: Request,
    done: (reply: Reply | null) => void,
  ): void {
    const { log, bytes } = this.#ports;
    writeRpc(this.#writer, method.code);
    method.writeRequest(this.#writer, request);
    const replied = (answer: Uint8Array | null): void => {
      const reader = answer === null ? null : new Reader(bytes, answer);
      const reply = reader === null ? null : decodeOrNull(() => method.readReply(reader));
      if (this.#mustWait(method.code)) this.#ports.gate?.run(() => done(reply));
      else done(reply);
    };
    log.request(node, this.#writer.finish(), replied, method.isUrgent);
  }

  /** The term of the current leader, or null if no leader is known. */
  get leaderTerm(): Term | null {
    const { leader, term } = this.#ports.log.leadership();
    return leader === null ? null : term;
  }

  /** True if a leader is known. If this node is the leader, it must also be serving. */
  get hasServingLeader(): boolean {
    const { log, self } = this.#ports;
    const { leader, serving } = log.leadership();
    return leader !== null && (serving || leader !== self());
  }

  /**
   * Like {@link call}, but sends the request to the leader and may call `done` synchronously.
   * Returns false and does nothing if no leader is known.
   */
  callLeader<Request, Reply>(
    method: Method<Request, Reply>,
    request: Request,
    done: (reply: Reply | null) => void,
  ): boolean {
    const { log, self } = this.#ports;
    const { leader } = log.leadership();
    if (leader === null) return false;
    const own = leader === self() ? this.#handlers.get(method.code) : undefined;
    if (own === undefined) this.call(leader, method, request, done);
    else (own as Handler<Request, Reply>)(request, done);
    return true;
  }
}
