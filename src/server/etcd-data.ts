/**
 * Detects an etcd data directory. Holdfast cannot read etcd's files, so a node that replaced etcd
 * in place would start empty and report itself ready. Clients would then conclude that their keys
 * and locks do not exist.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { IDENTITY_NAME } from "../storage/names.js";
import type { Configuration } from "./configuration.js";
import { refuse } from "./configuration-error.js";

const isEtcdData = (directory: string): boolean =>
  ["member/snap", "member/wal", "snap/db"].some(path => existsSync(join(directory, path)));

/**
 * Throws ConfigurationError if etcd's data is found. If an earlier Holdfast release has already
 * created a member in the directory, that member is still allowed to start.
 */
export function rejectEtcdData({ name, dataDirectory }: Configuration): void {
  if (existsSync(join(dataDirectory, IDENTITY_NAME))) return;
  // Without --data-dir, Holdfast and etcd use different default directories, so check etcd's
  // default directory too.
  const etcdDefault = dataDirectory === `${name}.holdfast` ? [`${name}.etcd`] : [];
  const found = [dataDirectory, ...etcdDefault].find(isEtcdData);
  if (found === undefined) return;
  refuse(
    "data-dir",
    `${found} contains etcd's data, which Holdfast cannot read, so this node would start empty. ` +
      "Choose a new directory with --data-dir and copy the keys with holdfast backup from-etcd, " +
      "as described in docs/guides/migrating-from-etcd.md",
  );
}
