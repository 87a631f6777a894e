/**
 * Records how far the log reached at the last graceful shutdown, so that recovery can detect an
 * incompletely copied directory. Without this record, a file that was truncated between two batches
 * would look like a complete log. In a single-node cluster, no other member could reveal the loss.
 * durable-storage.ts writes the record, and recovery checks it.
 */
import type { DiskFile } from "../base/disk.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import {
  checkIdentity,
  FILE_KIND,
  HEAD_BYTES,
  HEAD_FIELDS_OFFSET,
  readHead,
  readUint53,
  sealHead,
  writeHead,
  writeUint53,
} from "./layout.js";
import type { RecoveredLog } from "./log-reader.js";
import { LOG_END_NAME, PART_SUFFIX } from "./names.js";
import { readFile, writePiece } from "./segment-file.js";

/** `batch` is the number of the last batch. */
export function* writeLogEnd(directory: DataDirectory, batch: number): Coroutine<void> {
  const { bytes, checksum, disk, path } = directory;
  const head = bytes.allocate(HEAD_BYTES);
  writeUint53(writeHead(head, FILE_KIND.logEnd, directory.known), HEAD_FIELDS_OFFSET, batch);
  sealHead(head, checksum);
  const name = directory.file(LOG_END_NAME);
  const file = yield* value<DiskFile>(end => disk.open(name + PART_SUFFIX, "create", end));
  yield* writePiece(file, [head], 0);
  yield* done(end => file.close(end));
  yield* done(end => disk.rename(name + PART_SUFFIX, name, end));
  yield* done(end => disk.syncDirectory(path, end));
}

/**
 * Checks that the log reaches at least the recorded batch. Batch numbers only increase, so an
 * outdated record is still a valid lower bound, even after a crash.
 * @throws StorageError DAMAGED
 */
export function* checkLogEnd(directory: DataDirectory, log: RecoveredLog): Coroutine<void> {
  const name = directory.file(LOG_END_NAME);
  const bytes = yield* readFile(directory, name);
  const view = readHead(name, bytes, FILE_KIND.logEnd, directory.checksum);
  checkIdentity(name, view, directory.known);
  const batch = readUint53(view, HEAD_FIELDS_OFFSET);
  if (batch <= (log.chain?.number ?? 0)) return;
  const { path, end } = log.last;
  const what = `the log ends here, but batch ${batch} was on disk when the node last stopped`;
  throw new StorageError(damaged(path, end, what));
}
