/**
 * The current configuration and its predecessors. A configuration takes effect when its entry is in
 * the log, whether or not the entry is committed (thesis section 4.1). Truncating that entry
 * therefore restores the previous configuration. This file does not decide which changes are
 * allowed.
 */
import { assert } from "../../base/assert.js";
import type { LogIndex, NodeId } from "../../base/ids.js";
import { type Configuration, isJoint, MEMBER_ROLE } from "../message/entry.js";
import type { Voters } from "../quorum/quorum.js";

interface Step {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

export class Membership {
  /** Ordered by index and never empty. The last element is the current configuration. */
  private steps: Step[];
  /** The voters of the current configuration. */
  voters: Voters = { incoming: [], outgoing: [] };
  /** All members, in ascending order of ID. Every member receives the log. */
  nodes: Configuration["members"] = [];

  constructor(index: LogIndex, configuration: Configuration) {
    this.steps = [{ index, configuration }];
    this.derive();
  }

  get current(): Configuration {
    return this.last().configuration;
  }

  /** The log index of the current configuration, even if a snapshot has replaced that entry. */
  get currentIndex(): LogIndex {
    return this.last().index;
  }

  get isJoint(): boolean {
    return isJoint(this.current);
  }

  isVoter(id: NodeId): boolean {
    return this.voters.incoming.includes(id) || this.voters.outgoing.includes(id);
  }

  /**
   * True if `id` is a voter in the committed configuration or in any later configuration. Any of
   * these configurations may end up as the current configuration, because uncommitted entries can
   * be truncated.
   *
   * A node that an uncommitted configuration removes must still be able to campaign. It may hold
   * the only copy of that configuration entry, and its longer log may make it the only node that
   * can win (thesis section 4.2.2).
   */
  mayVoteAfter(committed: LogIndex, id: NodeId): boolean {
    for (let at = this.steps.length - 1; at >= 0; at--) {
      const step = this.steps[at];
      assert(step !== undefined, "steps are dense");
      const { members, outgoingVoters } = step.configuration;
      const votes = members.some(m => m.id === id && m.role === MEMBER_ROLE.voter);
      if (votes || outgoingVoters.includes(id)) return true;
      if (step.index <= committed) return false;
    }
    return false;
  }

  /**
   * Returns the configuration that was current at `index`. If that configuration has been dropped,
   * returns the oldest remaining configuration.
   */
  at(index: LogIndex): Configuration {
    let found = this.steps[0];
    for (const step of this.steps) if (step.index <= index) found = step;
    assert(found !== undefined, "there is always a configuration");
    return found.configuration;
  }

  appended(index: LogIndex, configuration: Configuration): void {
    assert(index > this.last().index, "configurations are appended in log order");
    this.steps.push({ index, configuration });
    this.derive();
  }

  /** Handles a truncation of the log from `index` on. Returns true if the configuration changes. */
  cutFrom(index: LogIndex): boolean {
    const before = this.steps.length;
    while (this.steps.length > 1 && this.last().index >= index) this.steps.pop();
    if (this.steps.length === before) return false;
    this.derive();
    return true;
  }

  /**
   * Drops the configurations that were replaced at or before `index`. The log up to `index` must be
   * committed. It can then never be truncated, so those configurations can never become current
   * again.
   */
  settled(index: LogIndex): void {
    while (this.steps.length > 1 && (this.steps[1]?.index ?? index + 1) <= index) {
      this.steps.shift();
    }
  }

  /** Replaces all configurations with the configuration of a snapshot that has replaced the log. */
  restore(index: LogIndex, configuration: Configuration): void {
    this.steps = [{ index, configuration }];
    this.derive();
  }

  private last(): Step {
    const step = this.steps[this.steps.length - 1];
    assert(step !== undefined, "there is always a configuration");
    return step;
  }

  private derive(): void {
    const { members, outgoingVoters } = this.current;
    const isIncoming = ({ role }: (typeof members)[number]): boolean => role === MEMBER_ROLE.voter;
    const incoming = members.filter(isIncoming).map(({ id }) => id);
    this.voters = { incoming, outgoing: outgoingVoters };
    this.nodes = members;
  }
}
