/**
 * Dials one peer until a connection is established. The delay between attempts doubles up to a
 * limit. Each delay is randomised between half and all of its nominal value, so that nodes do not
 * dial at the same time. Each link has one dialler.
 */
import type { Address } from "../base/network.js";
import type { Cancel } from "../base/ports.js";
import type { Channel } from "./channel.js";
import type { PeerContext } from "./context.js";
import type { HandshakeRefusal, PeerNode } from "./contract.js";
import { PURPOSE } from "./hello.js";
import { OutgoingHandshake, type OutgoingHandshakeOwner } from "./outgoing-handshake.js";

/** After this many doublings, the retry delay has always reached its maximum. */
const LAST_DOUBLING = 20;

export interface DiallerOwner {
  /**
   * Receives a channel on which the peer has admitted this node. The dialler then stops until
   * `dialSoon` is called.
   */
  dialled(channel: Channel): void;
}

export class Dialler implements OutgoingHandshakeOwner {
  readonly #context: PeerContext;
  readonly #owner: DiallerOwner;
  #peer: PeerNode;
  /** The number of failed attempts since the last connection. */
  #failures = 0;
  /** The number of attempts so far, used to rotate through the addresses. */
  #dials = 0;
  #handshake: OutgoingHandshake | null = null;
  #cancelBackoff: Cancel | null = null;
  #problem = "not dialled yet";
  #address: Address | null = null;
  #refusal: HandshakeRefusal | null = null;

  constructor(context: PeerContext, peer: PeerNode, owner: DiallerOwner) {
    this.#context = context;
    this.#peer = peer;
    this.#owner = owner;
  }

  /** A readable reason why there is no connection. */
  get problem(): string {
    return this.#problem;
  }

  /** The address of the last attempt. */
  get address(): Address | null {
    return this.#address;
  }

  /** Changes the peer or its addresses, from the next attempt on. */
  redirect(peer: PeerNode): void {
    this.#peer = peer;
  }

  /**
   * Dials now, unless an attempt is in progress. Used at startup and when the peer is known to be
   * up.
   */
  dialNow(): void {
    if (this.#handshake !== null) return;
    this.#cancelBackoff?.();
    this.#cancelBackoff = null;
    const { addresses } = this.#peer;
    const address = addresses[this.#dials++ % addresses.length];
    this.#address = address ?? null;
    if (address === undefined) {
      this.#problem = "no address is known";
      return;
    }
    this.#handshake = new OutgoingHandshake(this.#context, this.#peer, address, PURPOSE.link, this);
  }

  /** Dials after a short delay, because an established connection was lost. */
  dialSoon(problem: string): void {
    this.#problem = problem;
    this.#failures = 0;
    this.#backOff();
  }

  stop(): void {
    this.#handshake?.cancel();
    this.#handshake = null;
    this.#cancelBackoff?.();
    this.#cancelBackoff = null;
  }

  handshakeDone(channel: Channel): void {
    this.#handshake = null;
    this.#refusal = null;
    this.#problem = "";
    this.#owner.dialled(channel);
  }

  handshakeFailed(problem: string): void {
    this.#handshake = null;
    this.#problem = problem;
    this.#backOff();
  }

  handshakeRefused(by: "them" | "us", refusal: HandshakeRefusal): void {
    this.#handshake = null;
    this.#problem = `${refusal.reason}: ${refusal.message}`;
    const isNews = this.#refusal?.reason !== refusal.reason;
    this.#refusal = refusal;
    this.#failures = LAST_DOUBLING;
    this.#backOff();
    if (isNews) this.#context.host.refused(this.#peer.id, by, refusal);
  }

  #backOff(): void {
    const { timing, ports } = this.#context;
    const doubled = timing.firstRetryMs * 2 ** this.#failures;
    const longestMs = Math.max(2, Math.min(doubled, timing.lastRetryMs));
    const halfMs = Math.floor(longestMs / 2);
    this.#failures = Math.min(this.#failures + 1, LAST_DOUBLING);
    this.#cancelBackoff?.();
    this.#cancelBackoff = ports.clock.after(halfMs + ports.random.below(halfMs + 1), () => {
      this.#cancelBackoff = null;
      this.dialNow();
    });
  }
}
