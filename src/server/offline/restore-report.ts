/** Tells the operator what `backup restore` has done, and what the restored cluster will do. */
import { plural } from "holdfast-protocol";
import type { Restored } from "./restore.js";

const SET = "holdfast seq NAME --set NUMBER --after-restore";

function sequencesText({ sequences, sequenceCount, quietMs }: Restored): string {
  const inBackup = `the backup contains ${plural(sequenceCount, "sequence")}`;
  if (sequences === "held")
    return (
      `${inBackup}; every sequence, also a newer one, is held until you run ${SET}; ` +
      "then, or if you use no sequences, run holdfast recovery release-sequences"
    );
  const when = quietMs === 0 ? "at once" : "after the quiet time";
  const known =
    sequences === "kept"
      ? "they continue at the backup's numbers, and may repeat numbers"
      : "they continue with numbers of 16 digits";
  return (
    `${inBackup}; ${sequenceCount === 0 ? "" : `${when} ${known}; `}newer sequences start again ` +
    "at 1; to set each sequence first, restore every member with --hold-sequences"
  );
}

export function restoreReport(restored: Restored): string {
  const { dataDir, name, clusterId, members, quietMs, keepsLeases } = restored;
  return [
    `restored ${dataDir} as member ${name} of a new cluster, with restore ID ${clusterId}`,
    members.length === 1
      ? "it is the only member; start it with holdfast serve and the same name and data directory"
      : `restore the same file for each of ${members.join(", ")}, then start them all`,
    "a backup contains no TLS settings, so give every node its usual URLs and TLS flags",
    "fencing tokens will have 16 digits; resources must store them as 64-bit integers or as text",
    quietMs === 0
      ? "locks are granted as soon as the cluster has started"
      : `locks are granted ${quietMs / 1_000} s after the start, so that the old cluster's ` +
        "holders can stop; if a program may have used a longer TTL, pass that TTL as --quiet-time",
    keepsLeases
      ? "the leases of this copy of etcd can be renewed, because --quiet-time 0 declares it exact"
      : "leases in the backup cannot be renewed, so running programs acquire their locks again",
    ...(restored.isFromEtcd && restored.sequences !== "held" ? [] : [sequencesText(restored)]),
  ].join("\n");
}
