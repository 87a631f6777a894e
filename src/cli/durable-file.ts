/**
 * Writes files atomically. The content goes to a temporary file in the same directory, which is
 * renamed once it is on disk.
 */
import { randomBytes } from "node:crypto";
import { createWriteStream } from "node:fs";
import { open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Writable } from "node:stream";

/** An unfinished file that has not grown for this long was left by a process that was killed. */
const ABANDONED_MS = 3_600_000;

/** The file cannot be written. */
export class FileError extends Error {
  override readonly name = "FileError";
}

/**
 * `write` must write all content and end the stream. If it rejects, `path` is left unchanged and
 * the error is passed on. The file is readable only by its owner.
 */
export async function writeDurably<Result>(
  path: string,
  write: (into: Writable) => Promise<Result>,
): Promise<Result> {
  await removeAbandoned(path).catch(() => {});
  // Use a unique name, because several hosts may write the same file in a shared directory.
  const part = `${path}.${randomBytes(4).toString("hex")}.part`;
  try {
    const result = await write(createWriteStream(part, { mode: 0o600, flush: true }));
    await rename(part, path).catch(error => Promise.reject(new FileError(error.message)));
    await syncDirectory(dirname(path));
    return result;
  } catch (error) {
    await rm(part, { force: true }).catch(() => {});
    throw error;
  }
}

async function removeAbandoned(path: string): Promise<void> {
  const prefix = `${basename(path)}.`;
  for (const name of await readdir(dirname(path))) {
    if (!name.startsWith(prefix) || !/^[0-9a-f]{8}\.part$/.test(name.slice(prefix.length)))
      continue;
    const part = join(dirname(path), name);
    const { mtimeMs } = await stat(part);
    if (Date.now() - mtimeMs > ABANDONED_MS) await rm(part, { force: true });
  }
}

/** Makes the rename survive a machine crash, if the file system supports it. */
async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, "r").catch(() => null);
  await handle?.sync().catch(() => {});
  await handle?.close();
}
