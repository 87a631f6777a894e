/**
 * Orders the workers of one queue, so that the search for a better peer examines only a few of
 * them. The shortest series of failures comes first, and then the latest claim. Recency alone would
 * not do, because broken hosts fail quickly and so make most of the claims.
 */
import { CountedTree } from "../../../base/counted-tree.js";

/** One item can make every waiting worker search, so a search must not grow with the fleet. */
export const MAX_EXAMINED = 64;

export interface Claim {
  readonly lease: string;
  /** The token of the first item, or 0 if the worker has had no item since it started. */
  readonly token: number;
  readonly atMs: number;
  /** When the worker last asked for items, even if it got none. */
  askedMs: number;
}

interface Rank {
  readonly failures: number;
  /** The time of the last claim. It is coarse, so that a busy worker rarely moves. */
  readonly second: number;
  readonly serial: number;
  hasExited: boolean;
  claim: Claim;
}

export interface PeerSearch {
  /** If this accepts a series of failures, it must accept every shorter series. */
  isBetter(failures: number): boolean;
  matches(claim: Claim): boolean;
}

const byRank = (a: Rank, b: Rank): number =>
  a.failures - b.failures || b.second - a.second || b.serial - a.serial;

export class PeerRanking {
  readonly #ranks = new Map<string, Rank>();
  readonly #running = new CountedTree<Rank, null>(byRank);
  /** Searches move workers here, so that earlier deployments do not hide the running workers. */
  readonly #exited = new CountedTree<Rank, null>(byRank);
  #serial = 0;

  /** Must be called whenever the worker's series or last claim has changed. */
  update(worker: string, failures: number, claim: Claim): void {
    const second = Math.floor(claim.askedMs / 1_000);
    const old = this.#ranks.get(worker);
    if (old?.failures === failures && old.second === second && !old.hasExited) {
      old.claim = claim;
      return;
    }
    if (old !== undefined) this.#treeOf(old).delete(old);
    const rank = { failures, second, serial: ++this.#serial, hasExited: false, claim };
    this.#ranks.set(worker, rank);
    this.#running.set(rank, null);
  }

  delete(worker: string): void {
    const rank = this.#ranks.get(worker);
    if (rank !== undefined) this.#treeOf(rank).delete(rank);
    this.#ranks.delete(worker);
  }

  /** Searches the best of the running workers, and then the best of the exited workers. */
  some(leases: { has(lease: string): boolean }, { isBetter, matches }: PeerSearch): boolean {
    for (const tree of [this.#running, this.#exited]) {
      const cursor = tree.cursorAt(0);
      for (let examined = 0; examined < MAX_EXAMINED && !cursor.done; examined++, cursor.next()) {
        const rank = cursor.key;
        if (!isBetter(rank.failures)) break;
        if (matches(rank.claim)) return true;
        if (!rank.hasExited && !leases.has(rank.claim.lease)) this.#noteExit(rank);
      }
    }
    return false;
  }

  #noteExit(rank: Rank): void {
    this.#running.delete(rank);
    rank.hasExited = true;
    this.#exited.set(rank, null);
  }

  #treeOf({ hasExited }: Rank): CountedTree<Rank, null> {
    return hasExited ? this.#exited : this.#running;
  }
}
