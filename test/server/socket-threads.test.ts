import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { socketThreads } from "../../src/server/socket-threads.js";
import type { Order } from "../../src/transport/sockets/socket-server.js";

test("they do not load the modules that Node loads before the program", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-threads-"));
  const file = join(directory, "preloaded.cjs");
  writeFileSync(file, `throw new Error("loaded in a thread")`);
  vi.stubEnv("NODE_OPTIONS", `--require ${file}`);
  const counts = new SharedArrayBuffer(4);
  const worker = socketThreads(1)?.start({ counts, thread: 0, maxSockets: 1 });
  if (worker === undefined) throw new Error("there is no thread");
  try {
    worker.postMessage({ order: 1, listener: 0, kind: "close" } satisfies Order);
    expect(await once(worker, "message")).toEqual([{ order: 1 }]);
  } finally {
    vi.unstubAllEnvs();
    await worker.terminate();
    rmSync(directory, { recursive: true });
  }
});
