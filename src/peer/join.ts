/**
 * Obtains the id of a node that was added to a cluster and has no data yet. A hello must contain
 * the node's id, so the node cannot open a link yet. Instead, it sends its name to any member, in a
 * single request on a separate connection, and receives its id in the reply. `Joining` tries each
 * address in turn until a member recognises the node or rejects it permanently. acceptor.ts
 * implements the member's side. See docs/internals/adr/0004-new-members-start-from-a-snapshot.md.
 */
import { assert } from "../base/assert.js";
import { DecodeError, Reader } from "../base/codec.js";
import { isCount, type NodeId, nodeId } from "../base/ids.js";
import type { Address, Connection } from "../base/network.js";
import type { Bytes, Cancel } from "../base/ports.js";
import { Channel, type ChannelOwner } from "./channel.js";
import type { PeerContext } from "./context.js";
import { type HandshakeRefusal, type Joined, type JoinRequest, REFUSAL } from "./contract.js";
import { FRAME } from "./frame.js";
import { decodeRefusal, readHead, readText, readUrls, writeHead, writeUrls } from "./hello.js";

/**
 * The size limit of the reply. It is enough for a configuration with the maximum number of members,
 * even if they have long URLs and names.
 */
const MAX_JOINED_BYTES = 1024 * 1024;

const JOIN_VERSION = 2;

export function encodeJoin(bytes: Bytes, request: JoinRequest): Uint8Array {
  const writer = writeHead(bytes, JOIN_VERSION);
  writer.string(bytes.utf8Encode(request.clusterToken));
  writer.string(bytes.utf8Encode(request.name));
  writer.string(bytes.utf8Encode(request.incarnation));
  writeUrls(writer, bytes, request.peerUrls);
  return writer.finish();
}

/**
 * Decodes a join request. If its version is unknown, returns only the version number. Throws
 * DecodeError if the request is malformed.
 */
export function decodeJoin(bytes: Bytes, payload: Uint8Array): JoinRequest | number {
  const reader = new Reader(bytes, payload);
  const { version } = readHead(reader);
  if (version !== JOIN_VERSION) return version;
  const clusterToken = readText(reader, bytes, "cluster token");
  const name = readText(reader, bytes, "name");
  const incarnation = readText(reader, bytes, "incarnation");
  const peerUrls = readUrls(reader, bytes, "peer urls");
  reader.end("join");
  return { clusterToken, name, incarnation, peerUrls };
}

/** Rejects a request of another version. The reason makes the joining node keep trying. */
export function unknownJoin(version: number): HandshakeRefusal {
  const message =
    version < JOIN_VERSION
      ? "the joining node runs a release that is too old for this cluster; upgrade the joining node"
      : "the joining node runs a release that is too new for this cluster; upgrade the members first";
  return { reason: REFUSAL.versionTooNew, message };
}

export function encodeJoined(bytes: Bytes, joined: Joined): Uint8Array {
  const writer = writeHead(bytes);
  writer.string(bytes.utf8Encode(joined.clusterId));
  writer.count(joined.nodeId);
  writer.u32(joined.configuration.length);
  writer.raw(joined.configuration);
  return writer.finish();
}

/** Returns the node's identity or throws DecodeError. */
export function decodeJoined(bytes: Bytes, payload: Uint8Array): Joined {
  const reader = new Reader(bytes, payload);
  const { version, understood } = readHead(reader);
  if (!understood) throw reader.error("version", `${version} is unknown`);
  const clusterId = readText(reader, bytes, "cluster id");
  const id = reader.count("node id");
  if (id === 0 || !isCount(id)) throw reader.error("node id", "must be positive");
  const configuration = reader.raw("configuration", reader.u32("configuration length"));
  reader.end("joined");
  return { clusterId, nodeId: nodeId(id) as NodeId, configuration };
}

/**
 * A refusal from a member that has recorded a different data directory for the joining node's name.
 * The refusal is not final yet, because that member's configuration may be out of date.
 */
interface PendingRefusal {
  readonly refusal: HandshakeRefusal;
  /**
   * The attempt at which the refusal becomes final, after every address has been tried twice more.
   */
  readonly endsAtTry: number;
}

export interface JoiningOwner {
  joined(joined: Joined): void;
  /** Called when a refusal is final, because no other reachable member would reply differently. */
  refused(refusal: HandshakeRefusal): void;
  /**
   * Reports why joining through an address failed, whenever that reason changes. Attempts continue.
   */
  waits(problem: string): void;
}

export class Joining implements ChannelOwner {
  readonly #context: PeerContext;
  readonly #addresses: readonly Address[];
  readonly #request: JoinRequest;
  readonly #owner: JoiningOwner;
  #tries = 0;
  #pending: PendingRefusal | null = null;
  /** The last reported reason, by address. */
  readonly #problems = new Map<number, string>();
  #cancel: Cancel = () => undefined;
  #channel: Channel | null = null;
  #over = false;

  constructor(
    context: PeerContext,
    addresses: readonly Address[],
    request: JoinRequest,
    owner: JoiningOwner,
  ) {
    const limits = { ...context.limits, maxHelloBytes: MAX_JOINED_BYTES };
    this.#context = { ...context, limits };
    this.#addresses = addresses;
    this.#request = request;
    this.#owner = owner;
  }

  start(): void {
    const address = this.#addresses[this.#tries++ % this.#addresses.length];
    assert(address !== undefined, "a node joins at some address");
    const { ports, timing } = this.#context;
    this.#cancel = ports.network.connect(address, timing.connectTimeoutMs, (error, connection) => {
      const where = `${address.host}:${address.port}`;
      if (connection !== null) this.#connected(connection);
      else this.#again(`${where}: ${error?.message ?? "cannot connect"}`);
    });
  }

  stop(): void {
    this.#over = true;
    this.#end();
  }

  frame(type: number, payload: Uint8Array): void {
    const { bytes } = this.#context.ports;
    try {
      if (type === FRAME.joined) this.#joined(decodeJoined(bytes, payload));
      else if (type === FRAME.refused) this.#refused(decodeRefusal(bytes, payload));
      else throw new DecodeError("frame type", 0, `unexpected type ${type} in reply to a join`);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#channel?.fail(error.message);
    }
  }

  closed(startedByUs: boolean, problem: string): void {
    const address = this.#addresses[(this.#tries - 1) % this.#addresses.length];
    // A member may close the connection without a response, for example if the two sides disagree
    // on TLS. Only the member's log then shows the reason.
    const more = startedByUs ? "" : "; see that member's log for the reason";
    this.#again(`${address?.host}:${address?.port}: ${problem}${more}`);
  }

  #connected(connection: Connection): void {
    if (this.#over) {
      connection.destroy();
      return;
    }
    const { ports, limits } = this.#context;
    const channel = new Channel(connection, this.#context, this);
    this.#channel = channel;
    this.#cancel = ports.clock.after(limits.helloTimeoutMs, () =>
      channel.fail("no answer in time"),
    );
    channel.send(FRAME.join, [encodeJoin(ports.bytes, this.#request)]);
  }

  #joined(joined: Joined): void {
    if (this.#over) return;
    this.stop();
    this.#owner.joined(joined);
  }

  #refused(refusal: HandshakeRefusal): void {
    if (this.#over) return;
    const { reason, message } = refusal;
    // `unknownMember` and `versionTooNew` are temporary refusals. A lagging member may not know yet
    // which members were added or removed, and a member that runs an older version will be
    // upgraded.
    if (reason === REFUSAL.unknownMember || reason === REFUSAL.versionTooNew) {
      this.#pending = null;
    } else if (reason === REFUSAL.memberReplaced) {
      const endsAtTry = this.#tries - 1 + 2 * this.#addresses.length;
      this.#pending ??= { refusal, endsAtTry };
    } else {
      this.#refuse(refusal);
      return;
    }
    this.#again(message);
  }

  #refuse(refusal: HandshakeRefusal): void {
    this.stop();
    this.#owner.refused(refusal);
  }

  #again(problem: string): void {
    if (this.#over) return;
    const pending = this.#pending;
    if (pending !== null && this.#tries >= pending.endsAtTry) {
      this.#refuse(pending.refusal);
      return;
    }
    this.#end();
    const { ports, timing } = this.#context;
    const isRound = this.#tries % this.#addresses.length === 0;
    const backoffMs = isRound ? timing.lastRetryMs : timing.firstRetryMs;
    this.#cancel = ports.clock.after(backoffMs, () => this.start());
    const tried = (this.#tries - 1) % this.#addresses.length;
    if (problem === this.#problems.get(tried)) return;
    this.#problems.set(tried, problem);
    this.#owner.waits(problem);
  }

  #end(): void {
    this.#cancel();
    this.#channel?.drop();
    this.#channel = null;
  }
}
