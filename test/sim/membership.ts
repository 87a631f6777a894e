/**
 * The committed members: configurations in the order of the log, from the messages and from the
 * entries that nodes deliver; and the responses to membership changes, which must have become true
 * at the end. Raft's rules for configurations are checked in quorums.ts.
 */
import {
  type Configuration,
  isJoint,
  MEMBER_ROLE,
  type Member,
} from "../../src/raft/message/index.js";
import { sometimes } from "./coverage.js";
import type { SimNode } from "./node.js";
import type { Placed } from "./quorums.js";
import type { Truth } from "./truth.js";

/** How often a change was confirmed or remained unknown, and how often it was committed. */
interface Histogram {
  done: number;
  unknown: number;
  seen: number;
}

export interface MembershipSource {
  /** The configuration at this index, if the entry is one and was seen. */
  placedAt(index: number, term: number): Placed | null;
  leaderOf(term: number): number | null;
}

export class Membership {
  readonly #truth: Truth;
  readonly #source: MembershipSource;
  /** Names of the first members. */
  readonly #first: readonly string[];
  /** Sent, but neither committed nor replaced. */
  #undecided: Placed[] = [];
  #current: Configuration | null = null;
  #currentTerm = 0;
  #index = 0;
  /** An entry of raft itself was committed that was never sent. */
  #mayBeUnseen = false;
  readonly #removed = new Set<number>();
  /** Ids of nodes that were notified of their removal. */
  readonly #told = new Map<number, string>();
  readonly #tallies = new Map<string, Histogram>();

  constructor(truth: Truth, source: MembershipSource, first: readonly string[]) {
    this.#truth = truth;
    this.#source = source;
    this.#first = first;
  }

  /** The committed configuration; null before the first one. */
  get current(): Configuration | null {
    return this.#current;
  }

  get members(): readonly Member[] {
    return this.#current?.members ?? [];
  }

  /** Names of the committed voters. */
  get voters(): readonly string[] {
    if (this.#current === null) return this.#first;
    return this.members.flatMap(({ name, role }) => (role === MEMBER_ROLE.voter ? [name] : []));
  }

  get isSettled(): boolean {
    return this.#undecided.length === 0 && (this.#current === null || !isJoint(this.#current));
  }

  /**
   * Sets of names, of each of which a majority is needed, whatever the outcome of pending changes.
   */
  electorates(): readonly (readonly string[])[] {
    if (this.#current === null) return [this.#first];
    const all = [this.#current, ...this.#undecided.map(({ configuration }) => configuration)];
    return all.flatMap(({ members, outgoingVoters }) => {
      const incoming = members.filter(({ role }) => role === MEMBER_ROLE.voter);
      const outgoing = members.filter(({ id }) => outgoingVoters.includes(id));
      return [incoming, outgoing].flatMap(half =>
        half.length === 0 ? [] : [half.map(({ name }) => name)],
      );
    });
  }

  /** With the disk it has now, by the committed configuration. */
  isMember(node: SimNode): boolean {
    if (this.#current === null) return this.#first.includes(node.name);
    const member = this.members.find(({ name }) => name === node.name);
    return member !== undefined && (node.memberId === null || node.memberId === member.id);
  }

  wasRemoved(id: number | null): boolean {
    return id !== null && this.#removed.has(id);
  }

  // Observations.

  /** Sent for the first time. */
  entered(placed: Placed): void {
    if (placed.index > this.#truth.index) this.#undecided.push(placed);
  }

  /** `node` delivers an entry, which has been checked already. */
  committed(node: SimNode, index: number, term: number, isEmpty: boolean): void {
    if (index <= this.#index) return;
    this.#index = index;
    const placed = isEmpty ? this.#source.placedAt(index, term) : null;
    if (placed !== null) this.#inForce(placed.configuration, term);
    this.#mayBeUnseen = placed === null && (isEmpty || this.#mayBeUnseen);
    if (this.#mayBeUnseen) this.#unseen(node, term);
    if (this.#undecided.length === 0) return;
    // An entry of an older term cannot follow this entry, even if the log never reaches its index.
    const isCut = (one: Placed): boolean =>
      one.term < term || (one.index === index && one.term > term);
    if (this.#undecided.some(isCut)) sometimes("a change lost with its leader's tail");
    this.#undecided = this.#undecided.filter(one => one.index > index && !isCut(one));
  }

  /** A leader without other members sends no entries: but then it is the only voter. */
  #unseen(node: SimNode, term: number): void {
    const { lastIndex = 0, commitIndex = -1 } = node.log?.status() ?? {};
    // The log reports its newest members, which hold only once its last entry has been delivered.
    const isCurrent = lastIndex === this.#index && commitIndex === this.#index;
    if (!node.leads || this.#current === null || !isCurrent) return;
    this.#mayBeUnseen = false;
    const members = (node.log?.members() ?? []) as readonly Member[];
    const votes = members.filter(({ role }) => role !== MEMBER_ROLE.learner);
    if (votes.length !== 1) return;
    const isHere = ({ id }: Member): boolean => members.some(one => one.id === id);
    const gone = this.members.filter(one => !isHere(one)).map(({ id }) => id);
    const removed = [...this.#current.removed, ...gone];
    this.#inForce({ members, outgoingVoters: [], removed }, term);
  }

  #inForce(next: Configuration, term: number): void {
    const before = this.#current;
    if (before !== null) this.#compare(before, next, term);
    for (const id of next.removed) this.#removed.add(id);
    this.#current = next;
    this.#currentTerm = term;
  }

  #compare(before: Configuration, next: Configuration, term: number): void {
    const roleOf = new Map(before.members.map(({ id, role }) => [id, role]));
    for (const { id, name, role } of next.members) {
      const was = roleOf.get(id);
      if (was === undefined) this.#tally(`add ${name}`).seen += 1;
      if (was === role || was === undefined) continue;
      if (role === MEMBER_ROLE.voter) this.#tally(`promote ${id}`).seen += 1;
      if (role === MEMBER_ROLE.voter) sometimes("a learner promoted");
      if (role === MEMBER_ROLE.leaving) this.#tally(`remove ${id}`).seen += 1;
    }
    const stays = new Set<number>(next.members.map(({ id }) => id));
    for (const { id, role } of before.members)
      if (!stays.has(id) && role !== MEMBER_ROLE.leaving) this.#tally(`remove ${id}`).seen += 1;
    if (!isJoint(before) || isJoint(next)) return;
    if (this.#currentTerm !== term) sometimes("joint configuration completed by another leader");
    const leader = this.#source.leaderOf(term);
    if (leader !== null && !stays.has(leader)) sometimes("leader removed itself");
  }

  /** A node that has exactly the committed entries must report the committed members. */
  compare({ name, log }: SimNode): void {
    const { lastIndex = 0, commitIndex = -1 } = log?.status() ?? {};
    const isCurrent = lastIndex === this.#index && commitIndex === this.#index;
    if (!isCurrent || log === null || this.#current === null || this.#mayBeUnseen) return;
    const told = describe(log.members());
    const known = describe(this.members);
    if (told !== known) this.#truth.fail(`${name} sees the members ${told}, and they are ${known}`);
  }

  // Responses.

  /** A node stops because it was notified of its removal. */
  toldRemoved(name: string, id: number): void {
    this.#told.set(id, name);
  }

  /** Responses to membership changes: the log must contain each change as often as they say. */
  answered(change: string, outcome: "done" | "unknown"): void {
    this.#tally(change)[outcome] += 1;
  }

  #tally(change: string): Histogram {
    let tally = this.#tallies.get(change);
    if (tally === undefined) {
      tally = { done: 0, unknown: 0, seen: 0 };
      this.#tallies.set(change, tally);
    }
    return tally;
  }

  /** At the end, when every pending change is decided. */
  finish(): void {
    for (const [id, name] of this.#told)
      if (!this.#removed.has(id))
        this.#truth.fail(`${name} was notified of its removal, but is a member`);
    for (const [change, { done, unknown, seen }] of this.#tallies) {
      const told = `${change}: done ${done} times, unknown ${unknown}`;
      if (seen < done || seen > done + unknown)
        this.#truth.fail(`a change came ${seen} times that was answered otherwise (${told})`);
    }
  }
}

const describe = (members: readonly Pick<Member, "id" | "role">[]): string =>
  members.map(({ id, role }) => `${id} ${role}`).join(", ");
