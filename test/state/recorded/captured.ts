/** Turns the entries that `capture.ts` has saved into scenarios. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DecodeError, Reader } from "../../../src/base/codec.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { ENTRY_FORMAT, STATE_LIMITS } from "../../../src/state/index.js";
import type { Capture } from "./capture.js";
import type { LogWriter } from "./log-writer.js";
import type { Scenario } from "./scenario.js";

/** These tests apply earlier recordings, or bytes that no node proposes. */
const IGNORED_TESTS = /^test\/state\/(released|fuzz)\./;

/** Returns null if the entry is empty or its header is damaged. */
function parsed(payload: string) {
  const reader = new Reader(nodeBytes, Buffer.from(payload, "latin1"));
  try {
    const format = reader.count("format");
    const nowMs = reader.count("cluster time");
    const wallMs = reader.count("wall time");
    return { format, nowMs, wallMs, commands: payload.slice(payload.length - reader.remaining) };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

function write(log: LogWriter, payloads: readonly string[]): void {
  // Commands refer to log indexes, so empty entries stay. The machine ignores format 0.
  for (const entry of payloads.map(parsed)) {
    const { format = 0, nowMs = log.nowMs, wallMs = log.wallMs, commands = "" } = entry ?? {};
    // Differences between larger times would be inexact.
    if (format > ENTRY_FORMAT || Math.max(nowMs, wallMs) > 2 ** 52) return;
    const elapsedMs = nowMs - log.nowMs;
    log.add([format, elapsedMs, wallMs - log.wallMs - elapsedMs, commands]);
  }
}

export function capturedLogs(folder: string): Scenario[] {
  const scenarios = readdirSync(folder).map((file): Scenario => {
    const { name, limits, entries }: Capture = JSON.parse(readFileSync(join(folder, file), "utf8"));
    const changed = Object.entries(limits).filter(
      ([limit, value]) => value !== Reflect.get(STATE_LIMITS, limit),
    );
    const bytes = entries.join("").length;
    return {
      name: name.replace(/[^ -~]/g, "?"),
      limits: Object.fromEntries(changed),
      // The larger the log, the fewer hashes it gets.
      hashInterval: Math.ceil(entries.length / (bytes > 20_000 ? 2 : 7)),
      write: log => write(log, entries),
    };
  });
  return scenarios
    .filter(({ name }) => !IGNORED_TESTS.test(name))
    .sort((a, b) => a.name.localeCompare(b.name, "en"));
}
