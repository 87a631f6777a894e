/**
 * Decides which node a client should be connected to. A busy client moves to the leader, which
 * saves a network hop for each request. A quiet client stays at its home endpoint, which it chose
 * at random, or returns there. A fleet of quiet clients is therefore spread over all nodes, and the
 * failure of one node disconnects only that node's share of the fleet.
 *
 * Decisions are made when responses arrive, so this module needs no timer.
 */
import type { Platform } from "../platform.js";
import { isFields } from "../protocol/parse.js";
import { Call, type Fields, HEALTH_CHECK } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import { endpointAmong } from "./connect-arguments.js";
import type { Link, Welcome } from "./link.js";

/** A client is busy if this many requests succeed within {@link BUSY_WITHIN_MS}. */
const BUSY_REQUESTS = 50;
const BUSY_WITHIN_MS = 10_000;
/** A client counts as quiet again after it has not been busy for this long. */
const QUIET_AFTER_MS = 60_000;
/** How often a busy client checks that it is connected to the leader. */
const SEEK_EVERY_MS = 10_000;
/**
 * A quiet client returns home after one to four times this delay. A fleet is then even again within
 * a minute, in time for the next restart of a rolling upgrade.
 */
const RETURN_AFTER_MS = 10_000;
/** Each failed move doubles the delay before the next move of its kind. */
const MAX_DOUBLINGS = 4;

const STATUS_WITHIN_MS = 1_000;

const isLeader = ({ leader, nodeId }: Welcome): boolean => leader === nodeId;
const isServing = ({ leader, serving }: Welcome): boolean => leader !== undefined && serving;

export class Placement {
  readonly #platform: Platform;
  readonly #link: Link;
  readonly #requests: Requests;
  readonly #urls: readonly string[];
  #count = 0;
  #countedSinceMs: number;
  #busyAtMs = Number.NEGATIVE_INFINITY;
  #seekAtMs = 0;
  #seeks = 0;
  #returnAtMs = 0;
  #returns = 0;

  constructor(platform: Platform, link: Link, requests: Requests, urls: readonly string[]) {
    this.#platform = platform;
    this.#link = link;
    this.#requests = requests;
    this.#urls = urls;
    this.#countedSinceMs = platform.monotonicMs();
  }

  connected(): void {
    const nowMs = this.#platform.monotonicMs();
    // Right after a failover, a large fleet has no time for optional handshakes.
    const calmMs = Math.floor(this.#link.policy.stretch(RETURN_AFTER_MS) - RETURN_AFTER_MS);
    this.#seekAtMs = calmMs === 0 ? 0 : nowMs + calmMs / 3 + this.#platform.below(calmMs);
    if (this.#link.isAtHome) this.#returns = 0;
    else this.#planReturn(nowMs);
  }

  /** Called for each successful response to a request that needs a quorum. */
  served(call: Call): void {
    if (call.policy.perConnection === true) {
      if (call.op === "lease.keepalive") this.#returnIfDue(this.#platform.monotonicMs());
      return;
    }
    this.#count += 1;
    if (this.#count < BUSY_REQUESTS) return;
    const nowMs = this.#platform.monotonicMs();
    const isBusy = nowMs - this.#countedSinceMs <= BUSY_WITHIN_MS;
    this.#count = 0;
    this.#countedSinceMs = nowMs;
    if (!isBusy || !this.#link.prefers(this.#link.at)) {
      this.#returnIfDue(nowMs);
      return;
    }
    this.#busyAtMs = nowMs;
    if (nowMs >= this.#seekAtMs && this.#mayMove) this.#seekLeader(nowMs);
  }

  /** Tries to move to the leader, however quiet the client is. Returns null if it cannot move. */
  toLeader(): Promise<void> | null {
    if (!this.#mayMove) return null;
    return new Promise(onEnd => {
      const onStatus = (status: Fields): void => {
        const at = leaderAmong(this.#urls, status);
        if (at < 0) onEnd();
        else this.#link.move({ at, accepts: isLeader, onEnd });
      };
      const call = new Call("cluster.status", {}, onStatus, HEALTH_CHECK);
      this.#requests.run(call, STATUS_WITHIN_MS, undefined).catch(() => onEnd());
    });
  }

  get #mayMove(): boolean {
    return this.#link.mayMove && !this.#requests.hasStreamsWithHistory;
  }

  #seekLeader(nowMs: number): void {
    this.#seekAtMs = nowMs + SEEK_EVERY_MS * 2 ** Math.min(this.#seeks, MAX_DOUBLINGS);
    const onStatus = (status: Fields): void => {
      const at = leaderAmong(this.#urls, status);
      if (at < 0 || !this.#link.prefers(at)) {
        this.#seeks = 0;
        return;
      }
      this.#seeks += 1;
      this.#link.move({ at, accepts: isLeader });
    };
    const call = new Call("cluster.status", {}, onStatus, HEALTH_CHECK);
    this.#requests.run(call, SEEK_EVERY_MS, undefined).catch(() => {});
  }

  #planReturn(nowMs: number): void {
    const afterMs = RETURN_AFTER_MS * 2 ** Math.min(this.#returns, MAX_DOUBLINGS);
    this.#returnAtMs = nowMs + afterMs + this.#platform.below(3 * afterMs);
  }

  #returnIfDue(nowMs: number): void {
    if (this.#link.isAtHome || nowMs < this.#returnAtMs) return;
    const isBusy = nowMs - this.#busyAtMs < QUIET_AFTER_MS;
    if ((isBusy && this.#link.prefers(this.#link.at)) || !this.#mayMove) return;
    this.#returns += 1;
    this.#planReturn(nowMs);
    this.#link.move({ at: this.#link.home, accepts: isServing });
  }
}

/**
 * Returns the index of the leader in `urls`, given the result of `cluster.status`. Returns -1 if
 * the connected node is the leader, or if the leader is unknown or not listed.
 */
function leaderAmong(urls: readonly string[], { leader, nodeId, members }: Fields): number {
  if (leader === undefined || leader === nodeId || !Array.isArray(members)) return -1;
  const member = members.filter(isFields).find(({ id }) => id === leader);
  return endpointAmong(urls, member?.clientUrls);
}
