/** The steps that all writers share when the disk is full: removing files, and retrying. */
import { DISK_ERROR_CODE } from "../base/disk.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { StorageError } from "./failure.js";
import { DAMAGED_SUFFIX } from "./names.js";

export const ROOM_MADE =
  "the disk is full, so the node has removed the files that its next start does not need, " +
  "such as the older snapshot; enlarge the volume or free space on it";

/** True if removing files can help. A limit on the size of a file is not such a case. */
export function lacksRoom(error: unknown): boolean {
  const code = error instanceof StorageError ? error.failure.diskCode : undefined;
  return code === DISK_ERROR_CODE.full || code === DISK_ERROR_CODE.inodes;
}

/**
 * Runs `attempt`. If the disk is full, removes the files that recovery does not need, and retries
 * for as long as any file was removed since the last attempt began.
 */
export function* withRoom<T>(directory: DataDirectory, attempt: () => Coroutine<T>): Coroutine<T> {
  for (;;) {
    const { removals } = directory;
    try {
      return yield* attempt();
    } catch (error) {
      if (!lacksRoom(error)) throw error;
      yield* directory.makeRoom();
      if (directory.removals === removals) throw error;
    }
  }
}

/** Like `withRoom`, but aborts the optional snapshots in progress before it gives up. */
export function* withAllRoom<T>(
  directory: DataDirectory,
  attempt: () => Coroutine<T>,
): Coroutine<T> {
  try {
    return yield* withRoom(directory, attempt);
  } catch (error) {
    if (!lacksRoom(error)) throw error;
    yield* directory.abortSnapshots();
    return yield* withRoom(directory, attempt);
  }
}

/** Removes a file, unless it is already missing. */
export function* removeFile(directory: DataDirectory, path: string): Coroutine<void> {
  yield* done(end =>
    directory.disk.remove(path, error =>
      end(error?.code === DISK_ERROR_CODE.notFound ? null : error),
    ),
  );
  directory.removals += 1;
}

/** Removes the damaged snapshots that recovery has set aside for the operator. */
export function* removeSetAside(directory: DataDirectory): Coroutine<void> {
  const names = yield* value<readonly string[]>(end => directory.disk.list(directory.path, end));
  for (const name of names) {
    const isSetAside = name.startsWith("snapshot-") && name.endsWith(DAMAGED_SUFFIX);
    if (isSetAside) yield* removeFile(directory, directory.file(name));
  }
}
