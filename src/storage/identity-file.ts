/** Writes the identity file, for a new directory or in place of a damaged file. */
import type { DiskFile } from "../base/disk.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { FILE_KIND, HEAD_BYTES, sealHead, writeHead } from "./layout.js";
import { IDENTITY_NAME, PART_SUFFIX } from "./names.js";
import { writePiece } from "./segment-file.js";

export function* writeIdentity(directory: DataDirectory): Coroutine<void> {
  const { bytes, checksum, disk, path } = directory;
  const head = bytes.allocate(HEAD_BYTES);
  writeHead(head, FILE_KIND.identity, directory.known);
  sealHead(head, checksum);
  const name = directory.file(IDENTITY_NAME);
  const file = yield* value<DiskFile>(end => disk.open(name + PART_SUFFIX, "create", end));
  try {
    yield* writePiece(file, [head], 0);
  } finally {
    yield* done(end => file.close(end));
  }
  yield* done(end => disk.rename(name + PART_SUFFIX, name, end));
  yield* done(end => disk.syncDirectory(path, end));
}
