/** The grants on one lease, in order of their creation. */

import { LinkedList } from "../base/lists.js";
import type { LeasedGrant } from "./lease.js";

export class Grants extends LinkedList<LeasedGrant> {
  /**
   * An index of the grants by key. The index is built on the first lookup and discarded when a
   * grant is added. Normal operation needs no lookups. The index is useful when a lease ends,
   * because the node then reports each grant of the lease separately.
   */
  #byKey: Map<string, LeasedGrant> | null = null;

  override add(grant: LeasedGrant): void {
    this.#byKey = null;
    super.add(grant);
  }

  override remove(grant: LeasedGrant): void {
    if (this.#byKey !== null) for (const key of grant.allKeys) this.#byKey.delete(key);
    super.remove(grant);
  }

  /** Returns the grant with this key. A grant that covers several lock names has several keys. */
  find(key: string): LeasedGrant | undefined {
    if (this.#byKey === null) {
      this.#byKey = new Map();
      for (const grant of this) for (const one of grant.allKeys) this.#byKey.set(one, grant);
    }
    return this.#byKey.get(key);
  }

  /** A copy of the list, so that grants may be removed during an iteration. */
  all(): LeasedGrant[] {
    return [...this];
  }
}
