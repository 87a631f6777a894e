/**
 * Adapts the peer links of src/peer for the log. It adds the rules for admitting peers, and sends
 * snapshots as bulk streams. Called by running-log.ts.
 */
import { assert } from "../base/assert.js";
import { formatNodeId, type NodeId } from "../base/ids.js";
import { SHARED_LIMITS } from "../base/limits.js";
import type { Address, NetworkError } from "../base/network.js";
import type { Cancel } from "../base/ports.js";
import {
  type BulkStream,
  fitsHello,
  type HandshakeRefusal,
  type Joined,
  type JoinRequest,
  type LogPosition,
  type PeerHost,
  type PeerIdentity,
  PeerLinks,
  type PeerNode,
  REFUSAL,
  type UnknownPeer,
} from "../peer/index.js";
import type { Configuration, Message } from "../raft/message/index.js";
import type { Identity } from "../storage/contract.js";
import { clusterMismatch, LOG_FAILURE, memberRemoved, memberReplaced } from "./failure.js";
import { LogThrottle } from "./log-throttle.js";
import { OlderCopies } from "./older-copies.js";
import type { RequestIdentity } from "./opening.js";
import type { EmbeddedLogOptions } from "./options.js";
import { addressesOf, PeerAddresses } from "./peer-addresses.js";
import { nameOf, type PeerAdmission, shownName } from "./peer-admission.js";
import type { LogFailure, LogStatus } from "./port/index.js";
import type { Decide } from "./snapshot-incoming.js";
import { encodeOffer, type SnapshotOffer } from "./snapshot-offer.js";
import type { SendEvents, SendOutcome } from "./snapshot-outgoing.js";
import type { FileSource } from "./snapshot-reading.js";

const EXPECTED_ELSEWHERE =
  "another cluster expects a member at this address. If that is this node, its data directory was lost " +
  "or is not mounted. In that case stop this node, because it may grant locks that are held in that cluster";

export interface LinksEvents {
  /** Delivers a message from a peer whose incarnation is recorded on disk. */
  received(message: Message): void;
  requested(from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void;
  /** Returns an encoded committed configuration that contains `node`, or null if none exists. */
  configurationFor(node: NodeId): Uint8Array | null;
  /** True if this node is the leader, and therefore believes it has the newest configuration. */
  leads(): boolean;
  snapshotOffered(offer: Uint8Array, decide: Decide): void;
  /** Called when this node and `peer` have admitted each other. */
  up(peer: NodeId): void;
  down(peer: NodeId, startedByUs: boolean): void;
  fatal(failure: LogFailure): void;
}

/** The parts of an opened log that the links use. */
export interface LinksParts {
  readonly identity: Identity;
  readonly admission: PeerAdmission;
  readonly configuration: Configuration;
  /** See `Storage.batches`. */
  readonly batches: () => number;
  /** See `ApplyQueue.isLoading`. */
  readonly isLoading: () => boolean;
  readonly events: LinksEvents;
}

export class Links {
  readonly #options: EmbeddedLogOptions;
  readonly #links: PeerLinks;
  readonly #throttle: LogThrottle;
  #stopJoining: Cancel | null = null;
  #joiningProblem: string | null = null;
  #hasAskedToJoin = false;
  readonly #whenClosed: (() => void)[] = [];
  #closing: "no" | "closing" | "closed" = "no";
  #parts: LinksParts | null = null;
  /**
   * Peers of this cluster that were added so recently that this node's configuration does not list
   * them yet. They are admitted because one of them may be the leader. If this node rejected the
   * leader, this node might never receive the new configuration. See
   * docs/internals/adr/0006-unknown-peers-of-the-cluster.md.
   */
  readonly #unknownPeers = new Map<NodeId, PeerNode>();
  readonly #addresses: PeerAddresses;
  readonly #olderCopies = new OlderCopies();
  /** The `isLoading` flag of each peer's last ping. */
  readonly #loading = new Map<NodeId, boolean | undefined>();
  /** A random number that identifies this process. */
  readonly #process: number;
  /** True once this process has received a heartbeat from another node. */
  #hasFollowed = false;
  #identity: PeerIdentity | null = null;
  #configuration: Configuration = { members: [], outgoingVoters: [], removed: [] };

  constructor(options: EmbeddedLogOptions) {
    this.#options = options;
    const { network, clock, bytes, checksum, endOfTurn, random, limits } = options;
    this.#throttle = new LogThrottle(clock);
    this.#process = random("process").below(2 ** 48);
    this.#addresses = new PeerAddresses(options.initialCluster);
    this.#links = new PeerLinks({
      ports: { network, clock, bytes, checksum, endOfTurn, random: random("peer") },
      host: this.#host(),
      limits: limits.peer,
      timing: limits.peerTiming,
    });
  }

  /** Binds all listen addresses before anything is written to disk. No peer is admitted yet. */
  listen(done: (failure: LogFailure | null) => void): void {
    let left = this.#options.listen.length;
    assert(left > 0, "a node listens for its peers somewhere");
    let failed = false;
    for (const address of this.#options.listen) {
      this.#links.listen(address, error => {
        left -= 1;
        if (failed) return;
        failed = error !== null;
        if (error !== null) done(cannotListen(error));
        else if (left === 0) done(null);
      });
    }
  }

  /**
   * Asks the members at `addresses` for this node's identity. Used when this node's directory is
   * empty.
   */
  readonly join: RequestIdentity = (addresses, incarnation, done) => {
    const { name, token, note, initialCluster } = this.#options;
    const peerUrls = initialCluster.find(one => one.name === name)?.peerUrls ?? [];
    this.#hasAskedToJoin = true;
    this.#joiningProblem = "no member has replied yet";
    const end = (answer: Joined | LogFailure): void => {
      this.#stopJoining = null;
      this.#joiningProblem = null;
      done(answer);
    };
    const stop = this.#links.join(
      addresses,
      { clusterToken: token, name, incarnation, peerUrls },
      {
        joined: end,
        refused: ({ reason, message }) => {
          if (reason === REFUSAL.memberReplaced)
            end(memberReplaced(`A member rejected this node: ${message}`));
          else end(clusterMismatch(`A member rejected this node: ${message}`));
        },
        waits: problem => {
          const before = this.#joiningProblem;
          this.#joiningProblem = problem;
          // Log a reason only if it has changed, because several members may give the same reason.
          if (problem !== before) note("warn", `cannot join the cluster yet: ${problem}`, { name });
        },
      },
    );
    this.#stopJoining = () => {
      stop();
      end({
        code: LOG_FAILURE.configuration,
        message: "the node was stopped before it could join the cluster",
      });
    };
  };

  /** Why the join in progress has not succeeded yet, or null if no join is in progress. */
  get joiningProblem(): string | null {
    return this.#joiningProblem;
  }

  get hasAskedToJoin(): boolean {
    return this.#hasAskedToJoin;
  }

  /** Aborts the current attempt to join, if any, and reports the attempt as failed. */
  stopJoining(): void {
    this.#stopJoining?.();
  }

  /** Admits peers, and dials all members of the configuration. */
  start(parts: LinksParts): void {
    this.#parts = parts;
    this.setPeers(parts.configuration);
    this.#links.start();
  }

  setPeers(configuration: Configuration): void {
    for (const member of configuration.members) {
      const before = this.#configuration.members.find(({ id }) => id === member.id)?.peerUrls;
      if (before !== undefined && before.join() !== member.peerUrls.join())
        this.#addresses.changed(member, before);
    }
    this.#configuration = configuration;
    this.#identity = null;
    for (const { id } of configuration.members) this.#unknownPeers.delete(id);
    for (const id of configuration.removed) this.#unknownPeers.delete(id);
    this.#noteOwnAddress(configuration);
    this.#updatePeers();
  }

  /**
   * Detects a change of this node's own address in a single-node cluster. Normally a move is
   * noticed when a peer connects to the member at its new address. A sole member has no peers, so
   * it takes the new address from its flags.
   */
  #noteOwnAddress({ members }: Configuration): void {
    const [only] = members;
    const { admission, identity } = this.#opened;
    if (members.length > 1 || only?.id !== identity.nodeId) return;
    const urls = this.#addresses.now(only);
    if (urls.length > 0) admission.movedTo(only.id, urls);
  }

  #updatePeers(): void {
    const nodes: PeerNode[] = [];
    for (const member of this.#configuration.members) {
      const { id } = member;
      if (id === this.#opened.identity.nodeId) continue;
      const addresses = this.#addresses.of(member);
      if (addresses.length > 0) nodes.push({ id, name: shownName(member), addresses });
    }
    this.#links.setPeers([...nodes, ...this.#unknownPeers.values()]);
  }

  /**
   * Decides whether to admit a peer that is not in the configuration. Returns false if the peer
   * cannot be dialled. Also returns false on the leader, whose configuration is the newest and
   * therefore lists every real member.
   */
  #admitsUnknown({ nodeId, name, incarnation, peerUrls = [] }: PeerIdentity): boolean {
    const { events, admission } = this.#opened;
    const addresses = addressesOf(peerUrls);
    if (addresses.length === 0 || events.leads()) return false;
    admission.admitUnknown(nodeId, incarnation);
    this.#unknownPeers.delete(nodeId);
    this.#unknownPeers.set(nodeId, { id: nodeId, name, addresses });
    const [oldest] = this.#unknownPeers.keys();
    if (this.#unknownPeers.size > SHARED_LIMITS.maxMembers && oldest !== undefined)
      this.#unknownPeers.delete(oldest);
    this.#updatePeers();
    return true;
  }

  /**
   * Forgets an unknown peer. If the peer reconnects, it sends its addresses again in the handshake.
   */
  #unknownLeft(node: NodeId): void {
    if (this.#unknownPeers.delete(node)) this.#updatePeers();
  }

  send(message: Message): void {
    this.#links.send(message.to, message);
  }

  flush(): void {
    this.#links.flush();
  }

  request(
    node: NodeId,
    request: Uint8Array,
    done: (answer: Uint8Array | null) => void,
    isUrgent = false,
  ): void {
    this.#links.request(node, request, done, isUrgent);
  }

  peers(): LogStatus["peers"] {
    return this.#configuration.members
      .filter(({ id }) => id !== this.#opened.identity.nodeId)
      .map(({ id }) => ({ id, connected: this.isUp(id), halfLinked: this.#links.isHalfUp(id) }));
  }

  isUp(node: NodeId): boolean {
    return this.#links.isUp(node);
  }

  /** Whether `node` last reported that it is loading, or undefined if it does not report that. */
  isLoading(node: NodeId): boolean | undefined {
    return this.#loading.get(node);
  }

  /** Describes why there is no connection to `node`. Returns null if there is a connection. */
  problemWith(node: NodeId): string | null {
    if (this.isUp(node)) return null;
    return this.#links.status().find(({ id }) => id === node)?.problem ?? "it has no address";
  }

  /**
   * Streams `source`, starting at the offset that the receiver requests. No events are delivered
   * after the stream is cancelled.
   */
  sendSnapshot(offer: SnapshotOffer, source: FileSource, events: SendEvents): Cancel {
    const { raft, storage } = this.#options.limits;
    let over = false;
    const end = (outcome: SendOutcome): void => {
      if (over) return;
      over = true;
      events.ended(outcome);
    };
    const lost = (): void => end(sender.isRefused ? "refused" : "broken");
    // A broken stream loses its incomplete chunk, so the chunks are smaller than the reads.
    const write = (stream: BulkStream, rest: Uint8Array): void =>
      stream.write(rest.subarray(0, storage.pieceBytes), standing => {
        if (!standing) lost();
        else if (rest.length > storage.pieceBytes) write(stream, rest.subarray(storage.pieceBytes));
        else pump(stream);
      });
    const pump = (stream: BulkStream): void => {
      source.read(slice => {
        if (over) return;
        if (slice === null) stream.finish(taken => (taken ? end("taken") : lost()));
        else write(stream, slice);
      });
    };
    const encoded = encodeOffer(offer, this.#options.bytes);
    const sender = this.#links.openBulk(offer.message.to, encoded, (stream, resumeAt) => {
      if (stream === null) return lost();
      if (resumeAt > offer.content.sizeBytes) {
        stream.abort();
        return end("refused");
      }
      events.begun(resumeAt);
      // A busy leader completes only one read per event-loop iteration, so reads must be large.
      source.sliceBytes = raft.messageBytes;
      source.seek(resumeAt);
      pump(stream);
    });
    return () => {
      if (over) return;
      over = true;
      sender.abort();
    };
  }

  /**
   * Closes the links. May be called repeatedly, and calls every `done` once everything is closed.
   */
  close(done: () => void): void {
    if (this.#closing === "closed") {
      this.#options.endOfTurn.schedule(done);
      return;
    }
    this.#whenClosed.push(done);
    if (this.#closing !== "no") return;
    this.#closing = "closing";
    this.#links.stop(() => {
      this.#closing = "closed";
      for (const closed of this.#whenClosed) closed();
    });
  }

  /**
   * The parts of the opened log. Event handlers can assume that the parts exist, because no peer is
   * admitted, and so no event occurs, before the log is open.
   */
  get #opened(): LinksParts {
    assert(this.#parts !== null, "links speak only for an opened log");
    return this.#parts;
  }

  #host(): PeerHost {
    return {
      identity: () => this.#ownIdentity(),
      logPosition: () => {
        const { batches, isLoading } = this.#opened;
        return { process: this.#process, batches: batches(), isLoading: isLoading() };
      },
      positionOf: (peer, position) => this.#pinged(peer, position),
      reachedAt: address => this.#reachedAt(address),
      admit: (peer, decide) => decide(this.#admit(peer)),
      joins: request => this.#joins(request),
      received: (from, message) => {
        const { mayVote } = this.#opened.admission;
        if (!mayVote || !this.#opened.admission.isRecorded(from)) return;
        if (message.type === "heartbeat" && !this.#hasFollowed) this.#followed();
        this.#opened.events.received(message);
      },
      onRequest: (from, request, answer) => this.#opened.events.requested(from, request, answer),
      bulkOffered: (_from, offer, decide) => this.#opened.events.snapshotOffered(offer, decide),
      linkUp: node => {
        this.#opened.admission.accepted(node);
        this.#noteAddress(node);
        this.#opened.events.up(node);
      },
      linkDown: (node, startedByUs) => {
        this.#opened.admission.left(node);
        this.#loading.delete(node);
        this.#opened.events.down(node, startedByUs);
        this.#unknownLeft(node);
      },
      refused: (node, by, refusal) => this.#refused(node, by, refusal),
      unknownPeerRefused: peer => {
        const { remote, reason, message } = peer;
        const what =
          reason === "NO_HELLO" ? "no handshake on a peer connection" : "rejected an unknown peer";
        this.#warn(`${what}: ${message}`, { reason, ...remote });
        if (this.#isExpectedElsewhere(peer)) this.#warn(EXPECTED_ELSEWHERE, { ...remote });
      },
    };
  }

  #pinged(peer: NodeId, position: LogPosition): HandshakeRefusal | null {
    if (this.#olderCopies.isOne(peer, position))
      return olderCopy(nameOf(this.#configuration, peer));
    this.#loading.set(peer, position.isLoading);
    return null;
  }

  /**
   * True if this node is running as a single-node cluster, although an established cluster expects
   * one of its members at this node's address. That happens when a member loses its data directory
   * and is restarted without `--initial-cluster`.
   */
  #isExpectedElsewhere({ reason, identity }: UnknownPeer): boolean {
    const isAlone = this.#configuration.members.length === 1;
    return isAlone && reason === REFUSAL.clusterMismatch && identity?.isNew === false;
  }

  /**
   * Records that a member has returned at a new address, so that the leader can write the address
   * to the log.
   */
  #noteAddress(node: NodeId): void {
    const member = this.#configuration.members.find(({ id }) => id === node);
    const address = this.#links.addressOf(node);
    if (member === undefined || address === null) return;
    const urls = this.#addresses.movedTo(member, address);
    if (urls === null) return;
    this.#opened.admission.movedTo(node, urls);
    const who = nameOf(this.#configuration, node);
    const before = member.peerUrls.join(", ");
    this.#options.note("info", `${who} has moved from ${before} to ${urls.join(", ")}`, {});
  }

  /**
   * Records this node's own move, because only the leader writes addresses to the log, and this
   * node may become the leader first. The flags alone do not prove a move. They are also different
   * if an operator has set the member's next address in advance.
   */
  #reachedAt(address: Address): void {
    if (this.#hasFollowed) return;
    const { admission, identity } = this.#opened;
    const own = this.#configuration.members.find(({ id }) => id === identity.nodeId);
    const urls = own === undefined ? null : this.#addresses.movedTo(own, address);
    if (urls !== null) admission.movedTo(identity.nodeId, urls);
  }

  /**
   * Leaves this node's address to the leader that has reached it. Unlike this node after a restart,
   * that leader remembers whether an operator has set the next address in advance.
   */
  #followed(): void {
    this.#hasFollowed = true;
    this.#opened.admission.left(this.#opened.identity.nodeId);
  }

  /**
   * Returns this node's identity. The identity is needed for every message, so it is cached until
   * it changes.
   */
  #ownIdentity(): PeerIdentity {
    const isNew = !this.#opened.admission.mayVote;
    if (this.#identity === null || this.#identity.isNew !== isNew) {
      this.#identity = this.#makeIdentity(isNew);
    }
    return this.#identity;
  }

  #makeIdentity(isNew: boolean): PeerIdentity {
    const { clusterId, nodeId, incarnation } = this.#opened.identity;
    const { token, name, clientUrls, bytes } = this.#options;
    const own = this.#configuration.members.find(({ id }) => id === nodeId);
    const plain = {
      clusterId,
      clusterToken: token,
      nodeId,
      name: own?.name || name,
      incarnation,
      isNew,
      peerUrls: own?.peerUrls ?? [],
    };
    const moved = { ...plain, peerUrls: own === undefined ? [] : this.#addresses.own(own) };
    const identity = fitsHello(bytes, moved) ? moved : plain;
    // Omit client URLs that do not fit into the handshake. Peers can work without those URLs.
    const fitting = [...clientUrls];
    while (fitting.length > 0 && !fitsHello(bytes, { ...identity, clientUrls: fitting }))
      fitting.pop();
    if (fitting.length < clientUrls.length) {
      const count = `${fitting.length} of the ${clientUrls.length} client URLs`;
      this.#warn(`only ${count} are advertised to other members, because the list is too long`, {});
    }
    return { ...identity, clientUrls: fitting };
  }

  #admit(peer: PeerIdentity): HandshakeRefusal | null {
    const verdict = this.#opened.admission.hello(peer.nodeId, peer.incarnation, peer.name);
    if (verdict === "unknown" && !this.#admitsUnknown(peer)) {
      const who = `node ${formatNodeId(peer.nodeId)} (${peer.name})`;
      return { reason: REFUSAL.unknownMember, message: `${who} is not a member of this cluster` };
    }
    if (verdict === "removed") {
      const who = `node ${formatNodeId(peer.nodeId)} (${peer.name})`;
      return { reason: REFUSAL.memberRemoved, message: `${who} was removed from this cluster` };
    }
    if (verdict === "name-taken") return nameTaken(peer.name);
    if (verdict === null || verdict === "unknown") {
      this.#opened.admission.reachedAt(peer.nodeId, peer.name, peer.clientUrls ?? []);
      if (this.#addresses.announced(peer.nodeId, peer.peerUrls ?? [])) this.#updatePeers();
      return null;
    }
    return replaced(nameOf(this.#configuration, peer.nodeId));
  }

  #joins(request: JoinRequest): Joined | HandshakeRefusal {
    const { admission, identity, events } = this.#opened;
    const { name, peerUrls } = request;
    const node = admission.joins(request);
    if (node === "replaced") return replaced(name);
    if (node === "name-taken") return nameTaken(name);
    const configuration = node === "unknown" ? null : events.configurationFor(node);
    if (node === "unknown" || configuration === null) {
      const at = peerUrls.length === 0 ? "" : ` at ${peerUrls.join(", ")}`;
      const message = `no member ${name}${at} has been added to this cluster yet (holdfast member add)`;
      return { reason: REFUSAL.unknownMember, message };
    }
    return { clusterId: identity.clusterId, nodeId: node, configuration };
  }

  /**
   * Logs a warning. Repeated warnings are rate-limited, because a rejected peer retries forever.
   */
  #warn(message: string, details: Readonly<Record<string, string | number>>): void {
    if (this.#throttle.allows(message)) this.#options.note("warn", message, details);
  }

  #refused(node: NodeId, by: "them" | "us", { reason, message }: HandshakeRefusal): void {
    const who = nameOf(this.#configuration, node);
    this.#warn(`connection to ${who} rejected: ${message}`, { reason, by });
    if (by === "us") return;
    if (reason === REFUSAL.memberReplaced) {
      this.#opened.events.fatal(memberReplaced(`Member ${who} rejected this node: ${message}`));
    } else if (reason === REFUSAL.memberRemoved) {
      this.#opened.events.fatal(memberRemoved(`Member ${who} rejected this node: ${message}`));
    } else if (!this.#opened.admission.mayVote && isMismatch(reason)) {
      // A mismatch is fatal only for a node that may not vote yet. Otherwise, an unrelated process
      // at a member's address could stop a working node simply by rejecting it.
      this.#opened.events.fatal(clusterMismatch(`Member ${who} rejected this node: ${message}`));
    }
  }
}

function olderCopy(who: string): HandshakeRefusal {
  const message = `member ${who} previously had a longer log, so its data directory is an older copy`;
  return { reason: REFUSAL.memberReplaced, message };
}

/** This rejection is not final, because the node can be restarted with a different name. */
function nameTaken(name: string): HandshakeRefusal {
  const message = `the name ${name} belongs to another member; start this node with a different --name`;
  return { reason: REFUSAL.unknownMember, message };
}

function replaced(who: string): HandshakeRefusal {
  const message = `member ${who} previously ran with a different data directory`;
  return { reason: REFUSAL.memberReplaced, message };
}

function cannotListen({ address, message }: NetworkError): LogFailure {
  const where = `${address.host}:${address.port}`;
  return {
    code: LOG_FAILURE.listenFailed,
    message: `cannot listen for peers on ${where}: ${message}`,
  };
}

function isMismatch(reason: string): boolean {
  return reason === REFUSAL.clusterMismatch || reason === REFUSAL.tokenMismatch;
}
