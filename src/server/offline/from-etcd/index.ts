/** `holdfast backup from-etcd URL FILE` copies a running etcd cluster into a backup file. */
import type { BackupHeader } from "../../../base/backup-format.js";
import type { EtcdClient } from "../../../etcd/client/client.js";
import { readChanges, readIfAllowed } from "../../../etcd/client/reads.js";
import { heapBytes } from "../../heap.js";
import { CommandError, EXIT } from "../failure.js";
import { readBackup } from "../read-backup.js";
import { checkTarget, writeBackup } from "./backup-file.js";
import { type ConnectionFlags, withEtcd } from "./connection.js";
import { type Copy, copyEtcd, type Progress } from "./copy.js";
import {
  changesJson,
  changesText,
  hasChanged,
  outcomeJson,
  outcomeText,
  unstorableError,
  warningsOf,
} from "./report.js";

export interface FromEtcdFlags extends ConnectionFlags {
  readonly json?: boolean;
  readonly overwrite?: boolean;
  readonly skipUnstorable?: boolean;
}

/** Resolves with the text for standard output. `say` receives progress and warnings. */
export async function fromEtcd(
  urls: string,
  file: string,
  flags: FromEtcdFlags,
  say: (line: string) => void,
): Promise<string> {
  const overwrites = flags.overwrite === true;
  checkTarget(file, overwrites);
  // Everything is read before the file is written, so that a failed command leaves no file.
  const { header, ...found } = await withEtcd(urls, flags, async etcd => {
    const copy = await copyEtcd(etcd, { heapBytes: heapBytes(), progress: progressTo(say) });
    if (copy.unstorable.length > 0 && flags.skipUnstorable !== true) throw unstorableError(copy);
    return {
      copy,
      header: await headerOf(etcd, copy),
      users: (await readIfAllowed(etcd, "Auth/UserList"))?.users ?? null,
      roles: (await readIfAllowed(etcd, "Auth/RoleList"))?.roles ?? null,
      changes: await readChanges(etcd, copy.etcdRevision),
    };
  });
  const sizeBytes = await writeBackup(file, overwrites, header, found.copy.snapshot);
  const outcome = { file, sizeBytes, clusterId: header.clusterId, ...found };
  for (const warning of warningsOf(outcome)) say(`warning: ${warning}`);
  return flags.json === true ? JSON.stringify(outcomeJson(outcome)) : outcomeText(outcome);
}

/** `--check` reports the writes that etcd has accepted since `file` was copied from it. */
export async function checkAgainstEtcd(
  urls: string,
  file: string,
  flags: FromEtcdFlags,
): Promise<{ text: string; exitCode: number }> {
  const { etcdRevision: revision, clusterId } = (await readBackup(file)).header;
  const mismatch = (why: string): CommandError =>
    new CommandError("CONFIGURATION", `${file} cannot be checked against this etcd: ${why}`);
  if (revision === undefined) throw mismatch("it was not written by holdfast backup from-etcd");
  const changes = await withEtcd(urls, flags, async etcd => {
    await etcd.call("Cluster/MemberList", {});
    if (etcd.clusterId !== clusterId)
      throw mismatch(`it is a copy of cluster ${clusterId}, not of cluster ${etcd.clusterId}`);
    return readChanges(etcd, revision);
  });
  if (changes.revision < revision)
    throw mismatch(`it has revision ${revision}, but etcd is only at ${changes.revision}`);
  const json = JSON.stringify({ file, clusterId, revision, ...changesJson(changes) });
  return {
    text: flags.json === true ? json : changesText(changes, revision),
    exitCode: hasChanged(changes) ? EXIT.negative : EXIT.done,
  };
}

/** Lists etcd's members, so that a restore of a larger cluster requires `--initial-cluster`. */
async function headerOf(etcd: EtcdClient, copy: Copy): Promise<BackupHeader> {
  const { members } = await etcd.call("Cluster/MemberList", {});
  const status = await readIfAllowed(etcd, "Maintenance/Status");
  return {
    clusterId: etcd.clusterId,
    node: "etcd",
    version: status?.version ?? "",
    index: copy.snapshot.appliedIndex,
    revision: copy.revision,
    etcdRevision: copy.etcdRevision,
    wallMs: copy.wallMs,
    members: members.map(({ name, peerURLs }) => ({ name, peerUrls: peerURLs })),
  };
}

const PROGRESS_EVERY_MS = 1_000;

function progressTo(say: (line: string) => void): Progress {
  let saidMs = performance.now();
  const note = (line: string): void => {
    saidMs = performance.now();
    say(line);
  };
  const step = (line: string): void => {
    if (performance.now() - saidMs >= PROGRESS_EVERY_MS) note(line);
  };
  return { note, step };
}
