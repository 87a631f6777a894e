/**
 * Decides which peers are admitted and when this node may vote. It tracks the members'
 * incarnations, applies the startup rule for a new cluster, and checks the peers' handshakes. It
 * knows nothing about sockets or Raft. The embedded log calls it for link events and new
 * configurations.
 *
 * A member of a new cluster may vote only after all other members have accepted it. To see why this
 * rule is safe, suppose that X loses its data and returns as X'. A node that counted a vote from X
 * had already recorded X on disk, so that node rejects X'. X' is then never accepted by all members
 * and never votes.
 *
 * Conversely, a node that accepts X' must reject all messages from X that are still in flight, so
 * the node records X' in memory immediately. Memory is enough for this purpose, because a restart
 * of the node also closes any connection from X. The node records X' on disk before processing any
 * message from X'.
 *
 * For peers that are not in this node's configuration, see
 * docs/internals/adr/0006-unknown-peers-of-the-cluster.md.
 */
import { assert } from "../base/assert.js";
import { formatNodeId, type NodeId } from "../base/ids.js";
import type { JoinRequest } from "../peer/index.js";
import { type Configuration, MEMBER_ROLE, type Member } from "../raft/message/index.js";
import type { Storage } from "../storage/contract.js";
import { addressesOf } from "./peer-addresses.js";

/** The reason for rejecting a handshake, or null if it is accepted. */
export type Verdict = "unknown" | "replaced" | "removed" | "name-taken" | null;

export interface PeerAdmissionStart {
  readonly self: NodeId;
  /** The name that this process was started with. */
  readonly name: string;
  readonly incarnation: string;
  readonly storage: Storage;
  /** The peers' incarnations, as recovered from disk. */
  readonly recorded: ReadonlyMap<NodeId, string>;
  readonly configuration: Configuration;
  /** True if the peer's removal, which the current configuration lists, cannot be undone. */
  readonly isRemovalFinal: (peer: NodeId) => boolean;
  /**
   * Called when a peer has been recorded on disk. `admitted` is true if this node may vote as a
   * result.
   */
  readonly recordedPeer: (admitted: boolean) => void;
}

export class PeerAdmission {
  readonly #start: PeerAdmissionStart;
  #configuration: Configuration;
  /** The incarnation that each peer must have. */
  readonly #known = new Map<NodeId, string>();
  /**
   * The peers in `#known` whose incarnations are on disk, either in a peer record or in a
   * configuration in the log.
   */
  readonly #durable = new Set<NodeId>();
  /** The client URLs from the peers' handshakes. */
  readonly #clientUrls = new Map<NodeId, readonly string[]>();
  /** The names from the peers' handshakes. */
  readonly #names = new Map<NodeId, string>();
  /** The current URLs of peers that have moved. */
  readonly #peerUrls = new Map<NodeId, readonly string[]>();
  #mayVote = false;

  constructor(start: PeerAdmissionStart) {
    this.#start = start;
    this.#configuration = start.configuration;
    for (const [peer, incarnation] of start.recorded) {
      this.#known.set(peer, incarnation);
      this.#durable.add(peer);
    }
    this.#learn(start.configuration);
    this.#mayVote = this.#isComplete();
  }

  /** True once this node may vote, acknowledge and campaign. Never becomes false again. */
  get mayVote(): boolean {
    return this.#mayVote;
  }

  /** True if messages from this peer may be processed. */
  isRecorded(peer: NodeId): boolean {
    return this.#durable.has(peer);
  }

  /**
   * Checks a peer's handshake, and returns null if the handshake is accepted. From then on, no
   * other incarnation of that peer is accepted.
   */
  hello(peer: NodeId, incarnation: string, name: string): Verdict {
    const verdict = this.#check(peer, incarnation);
    if (verdict !== null) return verdict;
    const isUnnamed = this.#configuration.members.some(one => one.id === peer && one.name === "");
    if (isUnnamed && this.#isTaken(name)) return "name-taken";
    this.#known.set(peer, incarnation);
    return null;
  }

  /**
   * Handles a newly added node's request for its id. Returns the id, or the reason for rejecting
   * the node. The node is identified by its name, or by its peer URLs if it was added without a
   * name.
   */
  joins({ name, incarnation, peerUrls }: JoinRequest): NodeId | Exclude<Verdict, "removed" | null> {
    const added = this.#configuration.members.filter(({ since }) => since !== 0);
    const isAccepted = ({ id }: Member): boolean => this.#check(id, incarnation) === null;
    // Several members can match, because a member that is being removed may have the same name as
    // its replacement.
    const named = added.filter(one => one.name === name);
    const found = named.find(isAccepted);
    if (found !== undefined) return found.id;
    const unnamed = added.find(one => one.name === "" && sharesAddress(one.peerUrls, peerUrls));
    if (unnamed === undefined) return named.length === 0 ? "unknown" : "replaced";
    if (!isAccepted(unnamed)) return "replaced";
    return this.#isTaken(name) ? "name-taken" : unnamed.id;
  }

  #isTaken(name: string): boolean {
    return this.#configuration.members.some(
      one => one.name === name && one.role !== MEMBER_ROLE.leaving,
    );
  }

  #check(peer: NodeId, incarnation: string): Verdict {
    const known = this.#known.get(peer);
    const isMember = this.#configuration.members.some(member => member.id === peer);
    const isGone = this.#configuration.removed.includes(peer) && this.#start.isRemovalFinal(peer);
    if (!isMember && isGone) return "removed";
    if (known !== undefined && known !== incarnation) return "replaced";
    return isMember ? null : "unknown";
  }

  /**
   * Admits an unknown peer that may have been added recently. From now on, no other incarnation of
   * that peer is admitted, which is the same rule as for members.
   */
  admitUnknown(peer: NodeId, incarnation: string): void {
    assert(this.#check(peer, incarnation) === "unknown", "only an unknown peer is admitted as one");
    this.#known.set(peer, incarnation);
  }

  /** Records on disk that the peer and this node have accepted each other. */
  accepted(peer: NodeId): void {
    if (this.#durable.has(peer)) return;
    const incarnation = this.#known.get(peer);
    assert(incarnation !== undefined, "a peer is let in before it can let this node in");
    this.#start.storage.recordPeer(peer, incarnation, failure => {
      if (failure === null) this.#recorded(peer);
    });
  }

  /** Stores the name and client URLs from the peer's handshake. */
  reachedAt(peer: NodeId, name: string, clientUrls: readonly string[]): void {
    this.#names.set(peer, name);
    this.#clientUrls.set(peer, clientUrls);
  }

  /** Notes that the peer responds at these URLs instead of the configured URLs. */
  movedTo(peer: NodeId, peerUrls: readonly string[]): void {
    this.#peerUrls.set(peer, peerUrls);
  }

  /**
   * Forgets what a disconnected peer announced, because the peer may return with different URLs.
   */
  left(peer: NodeId): void {
    this.#names.delete(peer);
    this.#clientUrls.delete(peer);
    this.#peerUrls.delete(peer);
  }

  /**
   * Called when a configuration takes effect, through a log entry or a snapshot. Returns false if
   * the configuration records a different incarnation of this node.
   */
  configured(configuration: Configuration): boolean {
    this.#configuration = configuration;
    this.#learn(configuration);
    // Forget a member's announced address once that address is in the log. Otherwise the announced
    // address would overwrite the URLs that an operator sets later.
    for (const { id, peerUrls } of configuration.members)
      if (sameTexts(this.#peerUrls.get(id) ?? [], peerUrls)) this.#peerUrls.delete(id);
    const own = configuration.members.find(({ id }) => id === this.#start.self);
    return (
      own === undefined || own.incarnation === "" || own.incarnation === this.#start.incarnation
    );
  }

  /** Describes the members that this node is waiting for. Returns null if it may vote. */
  waitingFor(): string | null {
    if (this.#mayVote) return null;
    const missing = this.#missing().map(member => `${member.name} (${member.peerUrls.join(", ")})`);
    const all = missing.join(" and ");
    return `a connection with ${all}: a new cluster starts only after all its members have connected once`;
  }

  /**
   * Returns `current` with the missing details that this node knows: names, incarnations, client
   * URLs, and the addresses of members that have moved. Returns null if there is nothing to add.
   */
  completed(current: Configuration, ownClientUrls: readonly string[]): Configuration | null {
    let changed = false;
    const names = new Set(current.members.map(({ name }) => name));
    const members = current.members.map(member => {
      const name = member.name || this.#nameOf(member.id);
      // A member's name is final once its incarnation is in the log, so never write the incarnation
      // before the name.
      if (name === undefined || (member.name === "" && names.has(name))) return member;
      names.add(name);
      const urls = member.id === this.#start.self ? ownClientUrls : this.#clientUrls.get(member.id);
      const incarnation = member.incarnation || this.#incarnationOf(member.id);
      const clientUrls = urls ?? member.clientUrls;
      const peerUrls = this.#peerUrls.get(member.id) ?? member.peerUrls;
      const isSame =
        name === member.name &&
        incarnation === member.incarnation &&
        sameTexts(clientUrls, member.clientUrls) &&
        sameTexts(peerUrls, member.peerUrls);
      if (isSame) return member;
      changed = true;
      return { ...member, name, incarnation, clientUrls, peerUrls };
    });
    return changed ? { ...current, members } : null;
  }

  #nameOf(id: NodeId): string | undefined {
    return id === this.#start.self ? this.#start.name : this.#names.get(id);
  }

  #incarnationOf(id: NodeId): string {
    if (id === this.#start.self) return this.#start.incarnation;
    return this.#durable.has(id) ? (this.#known.get(id) ?? "") : "";
  }

  #recorded(peer: NodeId): void {
    this.#durable.add(peer);
    const admitted = !this.#mayVote && this.#isComplete();
    if (admitted) this.#mayVote = true;
    this.#start.recordedPeer(admitted);
  }

  /** Treats the incarnations in a configuration from the log as recorded on disk. */
  #learn(configuration: Configuration): void {
    for (const { id, incarnation } of configuration.members) {
      if (incarnation === "" || id === this.#start.self) continue;
      this.#known.set(id, incarnation);
      this.#durable.add(id);
    }
  }

  #isComplete(): boolean {
    return this.#missing().length === 0;
  }

  /**
   * Returns the initial members that are not recorded yet. Members that were added later do not
   * count, because the startup rule applies only to the members that form a new cluster.
   */
  #missing(): readonly Member[] {
    const { self } = this.#start;
    return this.#configuration.members.filter(
      ({ id, since }) => id !== self && since === 0 && !this.#durable.has(id),
    );
  }
}

export function nameOf(configuration: Configuration, id: NodeId): string {
  const member = configuration.members.find(({ id: at }) => at === id);
  return member === undefined
    ? `node ${formatNodeId(id)}`
    : `${shownName(member)} (${formatNodeId(id)})`;
}

/** Returns the member's name for display, or its URL if it has no name. */
export const shownName = ({ name, peerUrls }: Pick<Member, "name" | "peerUrls">): string =>
  name || (peerUrls[0] ?? "");

function sharesAddress(a: readonly string[], b: readonly string[]): boolean {
  const addresses = addressesOf(b).map(({ host, port }) => `${host}:${port}`.toLowerCase());
  return addressesOf(a).some(({ host, port }) =>
    addresses.includes(`${host}:${port}`.toLowerCase()),
  );
}

function sameTexts(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, at) => text === b[at]);
}
