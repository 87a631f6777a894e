/**
 * The addresses of a client that discovers members: the configured endpoints, followed by the
 * addresses that it has learned. Connections refer to an address by its index, so an address keeps
 * its index after its member has left. It is merely no longer dialled.
 */
import type { Platform } from "../platform.js";
import { type Address, parseAddress } from "./address-rules.js";

/** How long the known cluster must be unreachable before another cluster may take its place. */
const OTHER_CLUSTER_AFTER_MS = 30_000;

export interface MemberAddress {
  readonly address: Address;
  readonly isVoter: boolean;
  readonly id: string;
}

export class AddressBook {
  readonly urls: string[];
  home: number;
  readonly #platform: Platform;
  readonly #configured: readonly number[];
  readonly #indexes = new Map<string, number>();
  #voters: readonly number[] = [];
  #learners: readonly number[] = [];
  /**
   * False if the client reached the cluster through an address that no member advertises, such as a
   * load balancer. The advertised addresses may then be unreachable, so they are dialled last.
   */
  #isDirect = false;
  #clusterId: string | null = null;
  #memberIds: readonly string[] = [];
  #downSinceMs = Number.POSITIVE_INFINITY;

  constructor(platform: Platform, configured: readonly string[]) {
    this.#platform = platform;
    this.urls = [...configured];
    this.#configured = configured.map((_, at) => at);
    this.home = platform.below(configured.length);
    for (const [at, url] of configured.entries())
      this.#indexes.set(parseAddress(url)?.key ?? url, at);
  }

  /** The known URLs, except for the URLs of removed members. */
  get currentUrls(): string[] {
    return this.urls.filter((_, at) => this.#isMember(at) || this.#configured.includes(at));
  }

  /** Replaces the learned addresses with those that the node at index `via` has reported. */
  learn(clusterId: string, members: readonly MemberAddress[], via: number): void {
    const before = this.#clusterId === null ? this.#configured : this.#voters;
    const indexes = (isVoter: boolean): number[] =>
      members.filter(one => one.isVoter === isVoter).map(one => this.#indexOf(one.address));
    const wasMember = this.#isMember(via);
    this.#clusterId = clusterId;
    this.#memberIds = members.map(({ id }) => id);
    this.#voters = indexes(true);
    this.#learners = indexes(false);
    this.#isDirect = wasMember || this.#isMember(via) || via >= this.#configured.length;
    if (!this.#isDirect) {
      if (!this.#configured.includes(this.home)) this.home = via;
      return;
    }
    // Each new voter becomes the home of its share of the clients, and all other clients stay.
    const [drawn] = this.#shuffled(this.#voters);
    if (drawn !== undefined && !(this.#voters.includes(this.home) && before.includes(drawn)))
      this.home = drawn;
  }

  /** Returns the indexes in the order in which to dial them after the address `left` has failed. */
  orderAfter(left: number): number[] {
    const others = (group: readonly number[]): number[] =>
      this.#shuffled(group.filter(at => at !== left));
    const members = [...others(this.#voters), ...others(this.#learners)];
    const configured = others(this.#configured);
    const again = this.#isMember(left) || this.#configured.includes(left) ? [left] : [];
    const [first, last] = this.#isDirect ? [members, configured] : [configured, members];
    return [...new Set([...first, ...again, ...last])];
  }

  /**
   * Returns why the client must not use the node at index `at`, or null if it may. The address of a
   * former member can be reused by another cluster, whose locks would exclude nobody. A known
   * member with a new cluster ID has taken over, and continues the cluster.
   */
  objectionTo(at: number, clusterId: string, nodeId: string): string | null {
    if (this.#clusterId === null || clusterId === this.#clusterId) return null;
    if (this.#memberIds.includes(nodeId)) return null;
    const isGone = this.#platform.monotonicMs() - this.#downSinceMs >= OTHER_CLUSTER_AFTER_MS;
    if (isGone && this.#configured.includes(at)) return null;
    return `the node belongs to cluster ${clusterId}, not to ${this.#clusterId}`;
  }

  connected(clusterId: string): void {
    this.#downSinceMs = Number.POSITIVE_INFINITY;
    if (this.#clusterId === null || clusterId === this.#clusterId) return;
    this.#clusterId = null;
    this.#voters = [];
    this.#learners = [];
    this.home = this.#platform.below(this.#configured.length);
  }

  disconnected(): void {
    this.#downSinceMs = this.#platform.monotonicMs();
  }

  #isMember(at: number): boolean {
    return this.#voters.includes(at) || this.#learners.includes(at);
  }

  #indexOf({ key, url }: Address): number {
    const at = this.#indexes.get(key) ?? this.urls.push(url) - 1;
    this.#indexes.set(key, at);
    return at;
  }

  /** Rotates `group` to a random start, which is enough to spread a fleet evenly. */
  #shuffled(group: readonly number[]): number[] {
    const first = group.length > 1 ? this.#platform.below(group.length) : 0;
    return [...group.slice(first), ...group.slice(0, first)];
  }
}
