/**
 * The types and callbacks that form the interface between this module and src/log. Callbacks never
 * run inside a call to PeerLinks.
 */
import type { NodeId } from "../base/ids.js";
import { SHARED_LIMITS } from "../base/limits.js";
import type { Address, Network } from "../base/network.js";
import type { Bytes, Checksum, Clock, EndOfTurn, Random } from "../base/ports.js";
import type { Message } from "../raft/message/index.js";

const MIB = 1024 * 1024;

/** A node's description of itself in the handshake. */
export interface PeerIdentity {
  /** The cluster id as 16 hex digits, derived from the initial cluster and its token. */
  readonly clusterId: string;
  /** The operator's token, which distinguishes clusters. It is not a secret. */
  readonly clusterToken: string;
  readonly nodeId: NodeId;
  readonly name: string;
  /** 16 random hex digits, generated when the data directory was created. */
  readonly incarnation: string;
  /** True while the directory has no committed configuration. */
  readonly isNew: boolean;
  /** Up to 16 client URLs, which other members pass on to clients. Absent if there are none. */
  readonly clientUrls?: readonly string[];
  /** The node's peer URLs, sent in case the other side does not know them yet. */
  readonly peerUrls?: readonly string[];
}

export const REFUSAL = {
  /** The dialler speaks a newer version of this protocol. */
  versionTooNew: "VERSION_TOO_NEW",
  tokenMismatch: "TOKEN_MISMATCH",
  clusterMismatch: "CLUSTER_MISMATCH",
  /** The address belongs to a different node than expected. */
  wrongNode: "WRONG_NODE",
  unknownMember: "UNKNOWN_MEMBER",
  /** The member previously ran with a different data directory. */
  memberReplaced: "MEMBER_REPLACED",
  /** The node is a former member that was removed. */
  memberRemoved: "MEMBER_REMOVED",
} as const;
export type RefusalReason = (typeof REFUSAL)[keyof typeof REFUSAL];

export interface HandshakeRefusal {
  readonly reason: RefusalReason;
  /** A message for the operator of the refused node, which states the reason and a remedy. */
  readonly message: string;
}

/** The request that a newly added node sends to learn its id. */
export interface JoinRequest {
  readonly clusterToken: string;
  readonly name: string;
  /** 16 hex digits that identify the node's directory, which may not have been created yet. */
  readonly incarnation: string;
  /** The node's peer URLs, which identify a member that was added without a name. */
  readonly peerUrls: readonly string[];
}

/** The reply to a join request, which contains the node's id and the other members. */
export interface Joined {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** An encoded committed configuration that contains the node. */
  readonly configuration: Uint8Array;
}

/** Another node of the cluster, and the addresses at which it listens for peers. */
export interface PeerNode {
  readonly id: NodeId;
  readonly name: string;
  /** At least one address. They are tried in turn. */
  readonly addresses: readonly Address[];
}

/** An unknown peer that was refused. */
export interface UnknownPeer {
  readonly remote: Address;
  /** The identity that the peer sent. Absent if it could not be decoded. */
  readonly identity?: PeerIdentity;
  /**
   * The reason for the refusal. `NO_HELLO` means that the peer sent invalid data or timed out.
   * `TOO_MANY_HANDSHAKES` means that too many handshakes were in progress.
   */
  readonly reason: RefusalReason | "NO_HELLO" | "TOO_MANY_HANDSHAKES";
  readonly message: string;
}

/** Receives a bulk stream. Only one write is in progress at a time, as with a snapshot's sink. */
export interface BulkSink {
  /**
   * Writes `slice` and takes ownership of it. Calls `next` when the sink is ready for another
   * slice.
   */
  write(slice: Uint8Array, next: () => void): void;
  /**
   * Called when everything has arrived. `done(false)` rejects the content and notifies the sender.
   */
  finish(done: (taken: boolean) => void): void;
  /**
   * Called when the stream breaks. The sink may keep the data written so far, so that a later
   * stream can resume. No further call follows.
   */
  abort(): void;
}

/** A bulk stream that is being sent. Only one write may be in progress at a time. */
export interface BulkStream {
  /**
   * Sends `slice` (1 byte to 4 MiB) and takes ownership of it. Calls `next(true)` when the stream
   * is ready for another slice. Calls `next(false)` if the stream is broken, in which case no
   * further callback follows.
   */
  write(slice: Uint8Array, next: (standing: boolean) => void): void;
  /** Call this after the last `next`. `done(true)` means that the receiver accepted everything. */
  finish(done: (taken: boolean) => void): void;
  /** Cancels the stream. No callback follows. */
  abort(): void;
}

/** A stream that is being opened, or is open. */
export interface BulkAttempt {
  /**
   * True if the other side refused the offer or the content. False if the connection merely broke.
   */
  readonly isRefused: boolean;
  abort(): void;
}

/** How much a node has written to its log, and whether it is still loading its state. */
export interface LogPosition {
  /** A random number generated at startup, which distinguishes processes. */
  readonly process: number;
  /**
   * The number of batches ever written. It never decreases while the node keeps its data directory.
   */
  readonly batches: number;
  /**
   * True while the node loads a snapshot or a backlog. A ping without this field is accepted,
   * because a node must keep its link to a member that is too old in order to report that member.
   */
  readonly isLoading?: boolean;
}

export interface PeerHost {
  /** Returns this node's identity for the handshake. Called for every hello. */
  identity(): PeerIdentity;
  /**
   * Returns this node's log position. Every ping carries the position, and a ping is the first
   * frame after the handshake.
   */
  logPosition(): LogPosition;
  /**
   * Checks a peer's log position. If this returns a refusal, the refusal is sent to the peer and
   * nothing more is read from that peer.
   */
  positionOf(peer: NodeId, position: LogPosition): HandshakeRefusal | null;
  /** Called when a peer has reached this node at `address`. */
  reachedAt?(address: Address): void;
  /**
   * Decides whether to admit a peer whose cluster and token match. `decide(null)` admits the peer.
   * Call `decide` at most once, now or later. Both sides make this check for each connection.
   */
  admit(peer: PeerIdentity, decide: (refusal: HandshakeRefusal | null) => void): void;
  /** Handles a newly added node's request for its id. The node's token has already been checked. */
  joins(request: JoinRequest): Joined | HandshakeRefusal;
  /**
   * Receives a message that `from` addressed to this node. While the link is up, appends, commit
   * indexes and requests to campaign arrive in the order sent. Messages of all other types also
   * keep their order among themselves, but may overtake messages of these three types.
   */
  received(from: NodeId, message: Message): void;
  /**
   * Handles a request from a peer. Call `answer` at most once, now or later. The response may be
   * lost.
   */
  onRequest(from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void;
  /**
   * Called when `from` offers a bulk stream that `metadata` describes. `decide(sink, resumeAt)`
   * accepts the stream from the offset `resumeAt` on, and `decide(null, 0)` declines the stream.
   * Call `decide` at most once, now or later.
   */
  bulkOffered(
    from: NodeId,
    metadata: Uint8Array,
    decide: (sink: BulkSink | null, resumeAt: number) => void,
  ): void;
  linkUp(node: NodeId): void;
  /**
   * Called when a link goes down. `startedByUs` is true if this side closed the link because the
   * peer went silent or sent invalid data. Otherwise the peer closed the link, the peer's process
   * exited, or the network failed. Not called for a node that `setPeers` has removed.
   */
  linkDown(node: NodeId, startedByUs: boolean): void;
  /**
   * Called when `node` refuses this node, or this node refuses `node`. A repeated refusal is
   * reported only if the reason changes. Connection attempts continue at long intervals.
   */
  refused(node: NodeId, by: "them" | "us", refusal: HandshakeRefusal): void;
  unknownPeerRefused(peer: UnknownPeer): void;
}

export interface PeerPorts {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  readonly endOfTurn: EndOfTurn;
}

export interface PeerTiming {
  readonly tickMs: number;
  /** A connection counts as dead after this many ticks without any incoming data. */
  readonly silentTicks: number;
  readonly connectTimeoutMs: number;
  readonly firstRetryMs: number;
  readonly lastRetryMs: number;
}

export const PEER_TIMING: PeerTiming = {
  tickMs: 250,
  silentTicks: 6,
  connectTimeoutMs: 1_000,
  firstRetryMs: 50,
  lastRetryMs: 1_000,
};

export const PEER_LIMITS = {
  maxPeerFrameBytes: 16 * MIB,
  maxPeerBacklogBytes: 64 * MIB,
  maxUnknownConnections: 64,
  maxHelloBytes: 4_096,
  helloTimeoutMs: 3_000,
  maxAskBytes: SHARED_LIMITS.maxAskBytes,
  maxAsksPerPeer: 65_536,
  askTimeoutMs: 5_000,
  /** The maximum number of bytes that are sent but not yet acknowledged. */
  bulkWindowBytes: 4 * MIB,
} as const;

export type PeerLimits = { readonly [Name in keyof typeof PEER_LIMITS]: number };

export interface PeerStatus {
  readonly id: NodeId;
  readonly up: boolean;
  /** A human-readable reason why the link is down, or "" if it is up. */
  readonly problem: string;
}

/**
 * Parses a URL of the form `http://host:port`. Also accepts `https`, a bracketed IPv6 address and a
 * trailing slash. Returns null for anything else.
 */
export function addressOf(url: string): Address | null {
  const match = /^https?:\/\/(?:\[([0-9a-fA-F:.]+)\]|([^/:?#[\]@\s]+)):(\d{1,5})\/?$/.exec(url);
  if (match === null) return null;
  const host = match[1] ?? match[2] ?? "";
  const port = Number(match[3]);
  return port >= 1 && port <= 65_535 ? { host, port } : null;
}
