/**
 * Writes log messages for the operator. The messages report leader changes and their cause, loss of
 * the majority, and members that disconnect or reconnect. Interruptions shorter than a second, such
 * as a quick reconnect or the gap between two leaders, are not logged. Called by running-log.ts
 * after each pass of the loop and each tick.
 */
import type { NodeId, Term } from "../base/ids.js";
import type { CampaignCause, Raft } from "../raft/index.js";
import type { Configuration } from "../raft/message/index.js";
import type { Links } from "./links.js";
import type { EmbeddedLogOptions, LogNote } from "./options.js";
import { nameOf } from "./peer-admission.js";

const CAUSES: Readonly<Record<CampaignCause, string>> = {
  timeout: "no leader was in contact for an election timeout",
  connection: "the connection to the leader closed",
  transfer: "the previous leader transferred leadership",
  asked: "it is the only voter",
};

export class ClusterNotes {
  readonly #self: NodeId;
  readonly #raft: Raft;
  readonly #links: Pick<Links, "problemWith">;
  readonly #note: LogNote;
  readonly #ticksPerSecond: number;
  /** All current members, including this node. */
  #members: Configuration = { members: [], outgoingVoters: [], removed: [] };
  /** The leader that was last logged. */
  #leader: NodeId | null = null;
  #term = 0;
  #ticksWithoutLeader = 0;
  /** For each disconnected member, the number of ticks since its connection went down. */
  readonly #gone = new Map<NodeId, number>();

  constructor(
    self: NodeId,
    raft: Raft,
    links: Pick<Links, "problemWith">,
    { note, limits }: Pick<EmbeddedLogOptions, "note" | "limits">,
  ) {
    this.#self = self;
    this.#raft = raft;
    this.#links = links;
    this.#note = note;
    this.#ticksPerSecond = Math.ceil(1_000 / limits.tickMs);
  }

  passed(members: Configuration): void {
    this.#members = members;
    const { leader, term } = this.#raft;
    if (leader !== null && (leader !== this.#leader || term !== this.#term)) {
      this.#elected(leader, term);
    } else if (leader === null && this.#leader === this.#self && term === this.#term) {
      this.#leader = null;
      if (this.#raft.configuration.members.some(({ id }) => id === this.#self))
        this.#warn(`lost leadership in term ${term}: no response from a majority of members`);
      else this.#say(`lost leadership in term ${term}: this node was removed from the cluster`);
    }
  }

  /**
   * Logs a pause of this process. The message helps the operator to understand why the other
   * members reported this node as unresponsive, and may have elected a new leader.
   */
  wasPaused(ms: number): void {
    const seconds = Math.round(ms / 1_000);
    this.#warn(
      `this process did not run for ${seconds} s: it was paused, or the machine was too busy`,
    );
  }

  ticked(ticks: number, members: Configuration): void {
    this.#members = members;
    const { leader, term } = this.#raft;
    const before = this.#ticksWithoutLeader;
    this.#ticksWithoutLeader = leader === null ? before + ticks : 0;
    if (before < this.#ticksPerSecond && this.#ticksWithoutLeader >= this.#ticksPerSecond) {
      this.#warn(`no leader for a second, in term ${term}`);
    }
    // Use the newest configuration, not the applied configuration. While the log is being replayed
    // after a restart, the applied configuration can contain members that were later removed.
    const present = this.#raft.configuration.members;
    for (const { id } of present) if (id !== this.#self) this.#lookAt(id, ticks);
    for (const id of this.#gone.keys())
      if (present.every(member => member.id !== id)) this.#gone.delete(id);
  }

  #elected(leader: NodeId, term: Term): void {
    this.#leader = leader;
    this.#term = term;
    if (leader === this.#self) {
      const why = CAUSES[this.#raft.status().campaignCause];
      this.#say(`this node became leader in term ${term}: ${why}`);
    } else {
      this.#say(`${this.#nameOf(leader)} became leader in term ${term}`);
    }
  }

  #lookAt(member: NodeId, ticks: number): void {
    const before = this.#gone.get(member) ?? 0;
    const problem = this.#links.problemWith(member);
    if (problem !== null) {
      this.#gone.set(member, before + ticks);
      if (before < this.#ticksPerSecond && before + ticks >= this.#ticksPerSecond)
        this.#warn(`${this.#nameOf(member)} cannot be reached: ${problem}`);
      return;
    }
    this.#gone.delete(member);
    if (before < this.#ticksPerSecond) return;
    const seconds = Math.round(before / this.#ticksPerSecond);
    this.#say(`${this.#nameOf(member)} is back after ${seconds} s`);
  }

  #nameOf(member: NodeId): string {
    return nameOf(this.#members, member);
  }

  /**
   * Failures are logged as warnings, so that an operator who filters out the info messages still
   * sees an outage.
   */
  #warn(message: string): void {
    this.#say(message, "warn");
  }

  #say(message: string, level: Parameters<LogNote>[0] = "info"): void {
    const { leader, term } = this.#raft;
    this.#note(level, message, { term, leader: leader === null ? null : this.#nameOf(leader) });
  }
}
