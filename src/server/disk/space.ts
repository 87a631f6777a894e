/** Free space on a directory's disk. */
import { statfs } from "node:fs";

/**
 * Returns a function that reports the free bytes, or null while they are unknown. Each call returns
 * the previous measurement and starts a new one, so that no call waits for a hung disk.
 */
export function freeSpaceOf(directory: string): () => number | null {
  let free: number | null = null;
  let isAsking = false;
  const ask = (): void => {
    if (isAsking) return;
    isAsking = true;
    statfs(directory, (error, stats) => {
      isAsking = false;
      free = error === null ? stats.bavail * stats.bsize : null;
    });
  };
  ask();
  return () => {
    ask();
    return free;
  };
}
