/**
 * Preloaded into a node, this module adds `BENCH_DISK_LATENCY_MS` to every sync, and to every write
 * to a file that was opened with `O_DSYNC`. Blocking calls are delayed too, because the log writes
 * from the main thread for as long as the disk seems fast.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

type Call = (...args: unknown[]) => unknown;

const { BENCH_DISK_LATENCY_MS } = process.env;
const latencyMs = Number(BENCH_DISK_LATENCY_MS);
const syncedFiles = new Set<unknown>();

function wrap(name: keyof typeof fs, wrapper: (original: Call, args: unknown[]) => unknown): void {
  const original = fs[name] as Call;
  Reflect.set(fs, name, (...args: unknown[]) => wrapper(original, args));
}

wrap("open", (open, args) => {
  const done = args.pop() as Call;
  const isSynced = typeof args[1] === "number" && (args[1] & fs.constants.O_DSYNC) !== 0;
  return open(...args, (error: unknown, descriptor: unknown) => {
    if (isSynced) syncedFiles.add(descriptor);
    done(error, descriptor);
  });
});

wrap("close", (close, args) => {
  syncedFiles.delete(args[0]);
  return close(...args);
});

for (const name of ["write", "writev", "fsync", "fdatasync"] as const) {
  const isDelayed = (descriptor: unknown) => name.endsWith("sync") || syncedFiles.has(descriptor);
  wrap(name, (call, args) => {
    if (!isDelayed(args[0])) return call(...args);
    const done = args.pop() as Call;
    return call(...args, (...results: unknown[]) => setTimeout(done, latencyMs, ...results));
  });
  wrap(`${name}Sync`, (call, args) => {
    if (isDelayed(args[0])) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, latencyMs);
    return call(...args);
  });
}
syncBuiltinESMExports();
