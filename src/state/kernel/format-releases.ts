/** The descriptions that `holdfast upgrade status` shows for `BASE_ENTRY_FORMAT` and later. */

interface FormatRelease {
  readonly format: number;
  /** The first release that reads the format. */
  readonly release: string;
  /** The features and fixes of the format, as whole sentences. */
  readonly enables: readonly string[];
}

export const FORMAT_RELEASES: readonly FormatRelease[] = [
  { format: 12, release: "0.12.0", enables: [] },
  {
    format: 13,
    release: "0.13.0",
    enables: [
      "A group waits for its dead item. Finalizing turns on blockOnDead for every queue, even if it was turned off; items that are already dead do not block. To turn it off again, run holdfast queue configure NAME --block-on-dead no afterwards.",
      "The dedupe mode replace never retries an older value, and a requeue skips an item whose key a later push has taken.",
      "A push is rejected instead of ignored if its dedupe key belongs to another tenant.",
      "Dead items do not expire while sequences are held after a restore.",
      "Extending the claim on a queue item never shortens the claim.",
      "A lock, run or claim cannot use the lease that was created for another lock.",
      "holdfast acquire holds a lock across the steps of a pipeline, because a lease's TTL can be raised.",
      "etcd's mutex and election wait for the quiet time after a restore.",
      "The prefixes line and line/ name one line of sequenced keys.",
      "A transaction that deletes a prefix keeps its locks, and can put keys under it.",
      "In a namespace, a deletion of all keys can include the locks.",
      "A restore or a takeover always gives the cluster a new ID.",
    ],
  },
];
