/**
 * Tracks which members this node connects to, whether this node is still a member, and which member
 * details the leader still has to write to the log. Raft owns the configuration, and
 * peer-admission.ts decides which peers are admitted. Called by running-log.ts after each pass and
 * tick.
 */
import type { NodeId } from "../base/ids.js";
import type { Raft } from "../raft/index.js";
import { type Configuration, encodeConfiguration, type Member } from "../raft/message/index.js";
import type { ApplyQueue } from "./apply-queue.js";
import { memberRemoved, memberReplaced } from "./failure.js";
import { newestConfiguration } from "./force-new-cluster.js";
import type { OpenedLog } from "./opening.js";
import type { PeerAdmission } from "./peer-admission.js";
import type { LogFailure } from "./port/index.js";

export interface PeerSetParts {
  readonly self: NodeId;
  readonly raft: Raft;
  readonly applyQueue: ApplyQueue;
  readonly admission: () => PeerAdmission;
  /** See {@link formerMembers}. */
  readonly former: readonly NodeId[];
  readonly clientUrls: readonly string[];
  /**
   * How long the connection to a removed member stays open, so that the last messages can arrive.
   */
  readonly graceTicks: number;
  /** Sets the peers to connect to from now on. */
  readonly setPeers: (configuration: Configuration) => void;
  readonly wake: () => void;
  readonly failed: (failure: LogFailure) => void;
}

/**
 * Returns the removed members that a starting node does not need, because their removal is
 * committed, or because the node is the only member and commits the removal alone.
 *
 * The node must not dial them while it replays older configurations. If it is a forced copy of a
 * running member, they would learn its address, dial it later, and exit when it rejects them.
 */
export function formerMembers({ identity, recovered, base }: OpenedLog): readonly NodeId[] {
  const newest = newestConfiguration({ recovered, base });
  if (newest.members.every(({ id }) => id === identity.nodeId)) return newest.removed;
  return newestConfiguration({ recovered, base }, recovered.committed).removed;
}

export class PeerSet {
  readonly #parts: PeerSetParts;
  /** The configuration in effect, which is the newest in the log. */
  #current: Configuration;
  /** The configuration at the last index passed to the host. */
  #applied: Configuration;
  /** True if this node may know member details that the configuration in the log lacks. */
  #isIncomplete = true;
  /** Ticks since this node's removal was committed, or -1 while it is a member. */
  #ticksSinceRemoval = -1;

  constructor(parts: PeerSetParts) {
    this.#parts = parts;
    this.#current = parts.raft.configuration;
    this.#applied = parts.applyQueue.configuration;
  }

  /**
   * The members to stay connected to. The connection to a removed member stays open until this node
   * has applied the removal, for two reasons. An uncommitted removal may still be undone. Also, a
   * leader that removes itself needs the other members' acknowledgements to commit the removal.
   */
  get peers(): Configuration {
    const { members } = this.#current;
    const { former } = this.#parts;
    const isGone = ({ id }: Member): boolean => members.every(member => member.id !== id);
    const gone = this.#applied.members.filter(one => isGone(one) && !former.includes(one.id));
    if (gone.length === 0) return this.#current;
    return { ...this.#current, members: [...members, ...gone].sort((a, b) => a.id - b.id) };
  }

  /** True if the newest configuration in the log is committed. */
  get isCommitted(): boolean {
    const { raft } = this.#parts;
    return raft.configurationIndex <= raft.committed;
  }

  /**
   * A former member must not be admitted as an unknown peer, because an old leader could then
   * overwrite a forced configuration that is not committed yet.
   */
  isRemovalFinal(peer: NodeId): boolean {
    return this.isCommitted || this.#parts.former.includes(peer);
  }

  /** Records that this node may have learned member details that are not in the log yet. */
  mayHaveNews(): void {
    this.#isIncomplete = true;
  }

  passed(): void {
    const { raft, applyQueue } = this.#parts;
    const { configuration } = raft;
    if (configuration !== this.#current || applyQueue.configuration !== this.#applied) {
      this.#changed(configuration, applyQueue.configuration);
    }
    if (this.#isIncomplete && raft.role === "leader") this.#complete();
  }

  get isIdle(): boolean {
    return this.#ticksSinceRemoval < 0;
  }

  /** Stops a removed node after a grace period in which it sends its last messages. */
  ticked(ticks: number): void {
    const { self, graceTicks, failed } = this.#parts;
    const isMember = this.#current.members.some(({ id }) => id === self);
    if (isMember || !this.isCommitted) {
      this.#ticksSinceRemoval = -1;
      return;
    }
    this.#ticksSinceRemoval = Math.max(0, this.#ticksSinceRemoval) + ticks;
    if (this.#ticksSinceRemoval < graceTicks) return;
    failed(memberRemoved("This node was removed from its cluster"));
  }

  /**
   * Returns the applied configuration for the newly added `node`, or null if that configuration
   * does not contain `node`.
   */
  configurationFor(node: NodeId): Uint8Array | null {
    const isNamed = this.#applied.members.some(({ id }) => id === node);
    return isNamed ? encodeConfiguration(this.#applied) : null;
  }

  #changed(current: Configuration, applied: Configuration): void {
    const { admission, setPeers, failed } = this.#parts;
    this.#current = current;
    this.#applied = applied;
    this.#isIncomplete = true;
    const all = this.peers;
    if (!admission().configured(all)) {
      failed(
        memberReplaced(
          "The cluster's configuration records a different data directory for this member",
        ),
      );
    }
    setPeers(all);
    this.#leaveLeader(all);
  }

  /**
   * If the leader was removed, tells raft that the link to the leader is gone. Raft would not
   * notice otherwise, because closing the connection to a removed member raises no event.
   */
  #leaveLeader({ members }: Configuration): void {
    const { raft, wake } = this.#parts;
    const { leader } = raft;
    if (leader === null || members.some(({ id }) => id === leader)) return;
    raft.linkReset(leader);
    wake();
  }

  /**
   * On the leader, adds the member details that this node knows to the configuration in the log.
   */
  #complete(): void {
    const { raft, admission, clientUrls, wake } = this.#parts;
    const completed = admission().completed(raft.configuration, clientUrls);
    if (completed === null) this.#isIncomplete = false;
    else if (typeof raft.proposeConfiguration(completed) !== "string") wake();
  }
}
