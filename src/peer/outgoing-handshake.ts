/**
 * The dialling side of the handshake, for links and bulk streams. It connects, sends a hello, reads
 * the response, and asks the host to admit the peer. The handshake completes exactly once, with a
 * channel or with the reason for the failure. It makes a single attempt and leaves retries to
 * dialler.ts.
 */
import { DecodeError } from "../base/codec.js";
import type { Address, Connection } from "../base/network.js";
import type { Cancel } from "../base/ports.js";
import { Channel, type ChannelOwner } from "./channel.js";
import type { PeerContext } from "./context.js";
import { type HandshakeRefusal, type PeerIdentity, type PeerNode, REFUSAL } from "./contract.js";
import { FRAME } from "./frame.js";
import { checkCluster, decodeAccepted, decodeRefusal, encodeHello, type Purpose } from "./hello.js";

export interface OutgoingHandshakeOwner {
  /**
   * Called when the handshake succeeds. The callee must hand the channel to its new owner
   * immediately.
   */
  handshakeDone(channel: Channel): void;
  handshakeFailed(problem: string): void;
  /** One of the two sides has refused the other. */
  handshakeRefused(by: "them" | "us", refusal: HandshakeRefusal): void;
}

export class OutgoingHandshake implements ChannelOwner {
  readonly #context: PeerContext;
  readonly #peer: PeerNode;
  readonly #purpose: Purpose;
  readonly #owner: OutgoingHandshakeOwner;
  readonly #cancelConnect: Cancel;
  #cancelTimeout: Cancel | null = null;
  #channel: Channel | null = null;
  #admitting = false;
  #over = false;

  constructor(
    context: PeerContext,
    peer: PeerNode,
    address: Address,
    purpose: Purpose,
    owner: OutgoingHandshakeOwner,
  ) {
    this.#context = context;
    this.#peer = peer;
    this.#purpose = purpose;
    this.#owner = owner;
    const { network } = context.ports;
    this.#cancelConnect = network.connect(address, context.timing.connectTimeoutMs, (error, c) => {
      if (c !== null) this.#connected(c);
      else this.#fail(`${address.host}:${address.port}: ${error?.message ?? "cannot connect"}`);
    });
  }

  /** Cancels the handshake. No callback follows. */
  cancel(): void {
    if (this.#finish()) this.#channel?.drop();
  }

  frame(type: number, payload: Uint8Array): void {
    try {
      this.#answered(type, payload);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#channel?.fail(error.message);
    }
  }

  closed(_startedByUs: boolean, problem: string): void {
    this.#fail(`${problem} during the handshake`);
  }

  #connected(connection: Connection): void {
    const { ports, limits, host } = this.#context;
    if (this.#over) {
      connection.destroy();
      return;
    }
    const channel = new Channel(connection, this.#context, this);
    this.#channel = channel;
    this.#cancelTimeout = ports.clock.after(limits.helloTimeoutMs, () => {
      channel.fail("no answer in time");
    });
    const { id } = this.#peer;
    channel.send(FRAME.hello, [encodeHello(ports.bytes, this.#purpose, id, host.identity())]);
  }

  #answered(type: number, payload: Uint8Array): void {
    const { bytes } = this.#context.ports;
    if (this.#admitting) throw new DecodeError("frame type", 0, `${type} arrived too early`);
    if (type === FRAME.refused) this.#refused("them", decodeRefusal(bytes, payload));
    else if (type === FRAME.accepted) this.#accepted(decodeAccepted(bytes, payload));
    else throw new DecodeError("frame type", 0, `${type} is not a valid reply to a hello`);
  }

  #accepted(identity: PeerIdentity): void {
    const { host } = this.#context;
    const refusal = checkCluster(identity, host.identity()) ?? this.#checkNode(identity);
    if (refusal !== null) {
      this.#refused("us", refusal);
      return;
    }
    this.#admitting = true;
    host.admit(identity, decision => {
      if (decision !== null) this.#refused("us", decision);
      else this.#admitted();
    });
  }

  #checkNode(identity: PeerIdentity): HandshakeRefusal | null {
    if (identity.nodeId === this.#peer.id) return null;
    const message = `${identity.name} answered at the address of ${this.#peer.name}`;
    return { reason: REFUSAL.wrongNode, message };
  }

  #admitted(): void {
    if (this.#finish() && this.#channel !== null) this.#owner.handshakeDone(this.#channel);
  }

  #refused(by: "them" | "us", refusal: HandshakeRefusal): void {
    if (!this.#finish()) return;
    this.#channel?.drop();
    this.#owner.handshakeRefused(by, refusal);
  }

  #fail(problem: string): void {
    if (!this.#finish()) return;
    this.#channel?.drop();
    this.#owner.handshakeFailed(problem);
  }

  #finish(): boolean {
    if (this.#over) return false;
    this.#over = true;
    this.#cancelConnect();
    this.#cancelTimeout?.();
    return true;
  }
}
