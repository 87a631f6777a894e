/** `holdfast backup verify FILE`. */
import { type Backup, readBackup } from "./read-backup.js";

/** The summary that `--json` prints. */
function summaryOf({ header, machine, fileBytes }: Backup) {
  const { keys, leases, entries, queueItems } = machine.counters();
  const { wallMs, ...of } = header;
  return {
    ...of,
    format: machine.entryFormat,
    madeAt: new Date(wallMs).toISOString(),
    // A local backup of a member that was down is much older than the file.
    ...(machine.wallTimeMs > 0 ? { dataAt: new Date(machine.wallTimeMs).toISOString() } : {}),
    sizeBytes: fileBytes,
    keys,
    leases,
    lockRequests: entries,
    queueItems,
  };
}

export async function verify(file: string, isJson: boolean): Promise<string> {
  const summary = summaryOf(await readBackup(file));
  if (isJson) return JSON.stringify(summary);
  const { clusterId, node, madeAt, revision, sizeBytes, keys, leases, queueItems } = summary;
  const members = summary.members.map(({ name }) => name).sort();
  return [
    `${file} is valid: cluster ${clusterId} at revision ${revision}, from ${node}, ${madeAt}`,
    `keys: ${keys}, leases: ${leases}, items in queues: ${queueItems}, bytes: ${sizeBytes}`,
    `members: ${members.join(", ")}`,
    ...(summary.dataAt ? [`last log entry: ${summary.index}, from ${summary.dataAt}`] : []),
  ].join("\n");
}
