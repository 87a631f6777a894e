/**
 * The link to one peer. It consists of two connections, one dialled by each side. When either
 * connection closes, the other is closed too. PeerLinks creates each link and calls its `tick`.
 *
 * This node sends data, meaning log entries and commands for the leader, over the connection that
 * it dialled (the data connection). Data can take seconds to send on a slow network, and would
 * delay any message that is queued behind it. Urgent messages therefore use the connection that the
 * peer dialled. These are heartbeats, votes, acknowledgements, keep-alives and small responses. The
 * peer signals with a ping that it reads from that connection. Until the ping arrives, everything
 * except responses is sent over the data connection.
 *
 * See docs/internals/adr/0009-urgent-messages-do-not-wait-behind-data.md.
 */
import { DecodeError } from "../base/codec.js";
import type { Address } from "../base/network.js";
import {
  decodeMessage,
  encodeMessage,
  type Message,
  DecodeError as MessageDecodeError,
} from "../raft/message/index.js";
import type { Channel, ChannelOwner } from "./channel.js";
import type { PeerContext } from "./context.js";
import type { HandshakeRefusal, PeerNode, PeerStatus } from "./contract.js";
import { Dialler, type DiallerOwner } from "./dialler.js";
import { FRAME, readU32 } from "./frame.js";
import { decodeRefusal, encodeRefusal } from "./hello.js";
import { PendingRequests } from "./pending-requests.js";

const NUMBER_BYTES = 4;
/** Responses above this size are sent over the data connection. */
const SMALL_ANSWER_BYTES = 16 * 1024;

/**
 * True if a message must use the data connection, which keeps appends and commit indexes in order.
 * If an append overtook an earlier append, the follower would reject it because of the gap. If a
 * commit index overtook its entries, the follower would ignore the index and have to wait for the
 * next heartbeat. If a request to campaign overtook the last entries, the successor could lose the
 * election to a longer log.
 */
const isData = ({ type }: Message): boolean =>
  type === "append" || type === "commit" || type === "timeout-now";

export class Link implements DiallerOwner {
  readonly #context: PeerContext;
  #peer: PeerNode;
  readonly #dialler: Dialler;
  readonly #pending: PendingRequests;
  #ours: Channel | null = null;
  #theirs: Channel | null = null;
  #up = false;
  #over = false;

  constructor(context: PeerContext, peer: PeerNode) {
    this.#context = context;
    this.#peer = peer;
    this.#dialler = new Dialler(context, peer, this);
    this.#pending = new PendingRequests(
      Math.ceil(context.limits.askTimeoutMs / context.timing.tickMs),
    );
  }

  get peer(): PeerNode {
    return this.#peer;
  }

  get up(): boolean {
    return this.#up;
  }

  get halfUp(): boolean {
    return !this.#up && (this.#ours !== null || this.#theirs !== null);
  }

  /** The address at which the peer responded, or null if there is no connection. */
  get address(): Address | null {
    return this.#ours === null ? null : this.#dialler.address;
  }

  get status(): PeerStatus {
    const waits = "it has not connected back; check this node's advertised peer URLs";
    const problem = this.#up ? "" : this.#ours === null ? this.#dialler.problem : waits;
    return { id: this.#peer.id, up: this.#up, problem };
  }

  start(): void {
    this.#dialler.dialNow();
  }

  redirect(peer: PeerNode): void {
    this.#peer = peer;
    this.#dialler.redirect(peer);
  }

  /** Returns false if the message was dropped because the link is down or its backlog is full. */
  send(message: Message): boolean {
    const channel = this.#channelFor(!isData(message));
    if (channel === null || this.#isFull(channel)) return false;
    channel.send(FRAME.message, encodeMessage(message));
    return true;
  }

  /** Returns false if the request was not sent, in which case `done` is never called. */
  request(
    request: Uint8Array,
    isUrgent: boolean,
    done: (answer: Uint8Array | null) => void,
  ): boolean {
    const channel = this.#channelFor(isUrgent);
    if (channel === null || this.#isFull(channel)) return false;
    if (this.#pending.size >= this.#context.limits.maxAsksPerPeer) return false;
    channel.sendNumbered(FRAME.ask, this.#pending.add(done), [request]);
    return true;
  }

  /** Returns null if there is no connection to the peer yet. */
  #channelFor(isUrgent: boolean): Channel | null {
    if (this.#ours === null || !isUrgent) return this.#ours;
    return this.#theirs?.isReadBothWays === true ? this.#theirs : this.#ours;
  }

  dialled(channel: Channel): void {
    this.#ours = channel;
    channel.handOver(this.#ownerOf(channel));
    channel.ping(this.#dialler.address);
    this.#comeUp();
  }

  /** Called when the peer has dialled this node and has been admitted. */
  accepted(channel: Channel): void {
    if (this.#theirs !== null) this.#lost(false, "the peer reconnected");
    this.#theirs = channel;
    channel.handOver(this.#ownerOf(channel));
    channel.ping();
    if (this.#ours === null) this.#dialler.dialNow();
    this.#comeUp();
  }

  tick(): void {
    const { silentTicks } = this.#context.timing;
    // Send pings on both connections instead of relying on pongs. A ping can be queued behind
    // seconds of data, so its pong would arrive too late to show that the peer is alive.
    this.#ours?.tick(silentTicks);
    this.#theirs?.tick(silentTicks);
    this.#pending.tick();
  }

  ping(): void {
    this.#ours?.ping();
    this.#theirs?.ping();
  }

  /**
   * Closes the link without notifying the host. Pending requests still complete with null, in a
   * later event-loop iteration.
   */
  stop(): void {
    this.#over = true;
    this.#up = false;
    this.#dialler.stop();
    this.#dropBoth();
  }

  #isFull(channel: Channel): boolean {
    return channel.backlogBytes >= this.#context.limits.maxPeerBacklogBytes;
  }

  #comeUp(): void {
    if (this.#up || this.#ours === null || this.#theirs === null) return;
    this.#up = true;
    this.#context.host.linkUp(this.#peer.id);
  }

  /** Handles the loss of one connection by closing the other connection and dialling again. */
  #lost(startedByUs: boolean, problem: string): void {
    if (this.#over) return;
    const wasUp = this.#up;
    const hadOurs = this.#ours !== null;
    this.#up = false;
    this.#dropBoth();
    // If this node is still dialling, let that attempt continue instead of restarting it.
    if (hadOurs) this.#dialler.dialSoon(problem);
    if (wasUp) this.#context.host.linkDown(this.#peer.id, startedByUs);
  }

  #dropBoth(): void {
    this.#ours?.drop();
    this.#theirs?.drop();
    this.#ours = null;
    this.#theirs = null;
    const unanswered = this.#pending.takeAll();
    if (unanswered.length === 0) return;
    this.#context.ports.endOfTurn.schedule(() => {
      for (const done of unanswered) done(null);
    });
  }

  #ownerOf(channel: Channel): ChannelOwner {
    return {
      frame: (type, payload) => this.#received(channel, type, payload),
      positionReported: position => {
        const refusal = this.#context.host.positionOf(this.#peer.id, position);
        if (refusal !== null) this.#refuse(channel, refusal);
      },
      addressReported: address => this.#context.host.reachedAt?.(address),
      closed: (startedByUs, problem) => this.#lost(startedByUs, problem),
    };
  }

  /**
   * Sends the refusal over the connection on which the refused log position arrived. The link's
   * other connection may lead to a different process with the same node id, and the refusal does
   * not apply to that process.
   */
  #refuse(channel: Channel, refusal: HandshakeRefusal): void {
    channel.send(FRAME.refused, [encodeRefusal(this.#context.ports.bytes, refusal)]);
    channel.close();
    this.#lost(true, refusal.message);
    this.#context.host.refused(this.#peer.id, "us", refusal);
  }

  #received(channel: Channel, type: number, payload: Uint8Array): void {
    if (type === FRAME.message) {
      const message = this.#decode(channel, payload);
      if (message !== null) this.#context.host.received(this.#peer.id, message);
    } else if (type === FRAME.ask && payload.length >= NUMBER_BYTES) {
      const answer = this.#answerTo(readU32(payload, 0));
      this.#context.host.onRequest(this.#peer.id, payload.subarray(NUMBER_BYTES), answer);
    } else if (type === FRAME.answer && payload.length >= NUMBER_BYTES) {
      this.#pending.answered(readU32(payload, 0), payload.subarray(NUMBER_BYTES));
    } else if (type === FRAME.refused) {
      this.#refused(channel, payload);
    } else {
      channel.fail(`unexpected frame type ${type}`);
    }
  }

  #refused(channel: Channel, payload: Uint8Array): void {
    try {
      const refusal = decodeRefusal(this.#context.ports.bytes, payload);
      channel.fail(refusal.message);
      this.#context.host.refused(this.#peer.id, "them", refusal);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      channel.fail(error.message);
    }
  }

  /**
   * Returns a function that sends the response to a request. The function uses only the connections
   * that are open now. After a reconnect the response is dropped, because the peer has already
   * failed the request.
   */
  #answerTo(number: number): (bytes: Uint8Array) => void {
    const ours = this.#ours;
    const theirs = this.#theirs;
    return bytes => {
      const isLarge = bytes.length > SMALL_ANSWER_BYTES && theirs?.isReadBothWays === true;
      const channel = isLarge ? ours : theirs;
      if (channel === null || this.#isFull(channel)) return;
      if (bytes.length > this.#context.limits.maxAskBytes) return;
      channel.sendNumbered(FRAME.answer, number, [bytes]);
    };
  }

  #decode(channel: Channel, payload: Uint8Array): Message | null {
    try {
      const message = decodeMessage(payload);
      const { from, to } = message;
      if (from === this.#peer.id && to === this.#context.host.identity().nodeId) return message;
      channel.fail(`unexpected message from ${from} to ${to}`);
    } catch (error) {
      if (!(error instanceof MessageDecodeError || error instanceof DecodeError)) throw error;
      channel.fail(error.message);
    }
    return null;
  }
}
