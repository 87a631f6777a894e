/**
 * The audit log has one JSON line per event. The file is opened for appending and is readable only
 * by the node's user. A write failure is reported in the node's log, once per outage.
 */
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import type { AuditEvent } from "../replica/coordinator/index.js";
import type { Configuration } from "./configuration.js";
import { ConfigurationError } from "./configuration-error.js";
import { fileWriterTo, LogWriter, writerTo } from "./log-writer.js";
import type { NodeLogger } from "./logger.js";
import { nodeBytes } from "./ports/index.js";

export interface AuditLog {
  write(event: AuditEvent): void;
  /** Waits briefly for pending lines to be written. */
  close(): Promise<void>;
}

const WRITTEN_WITHIN_MS = 100;

/** Converts byte strings to text. A node stores names as byte strings. */
function asText(value: unknown): unknown {
  if (typeof value === "string") return nodeBytes.utf8Decode(value) ?? value;
  if (Array.isArray(value)) return value.map(asText);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, asText(one)]));
}

function lineOf(node: string, event: AuditEvent): string {
  const { operation, caller, result, subject, message, untold } = event;
  const line = {
    time: new Date().toISOString(),
    node,
    operation,
    result,
    user: caller.name,
    address: caller.address,
    subject,
    message,
    untold,
  };
  return `${JSON.stringify(asText(line))}\n`;
}

type Where = Pick<Configuration, "name" | "auditLog">;

/**
 * Opens the audit log. Depending on the configuration, it is written to a file, written to standard
 * output (`-`), or disabled.
 */
export function openAuditLog({ name, auditLog: target }: Where, logger: NodeLogger): AuditLog {
  if (target === null) return { write: () => {}, close: async () => {} };
  const fd = target === "-" ? null : opened(target);
  const writeNow = fd === null ? writerTo(1) : (bytes: Uint8Array) => writeSync(fd, bytes);
  const writer = new LogWriter(
    writeNow,
    {
      failed: error =>
        logger.error({ file: target }, `cannot write the audit log: ${error.message}`),
      dropped: count => logger.error({ dropped: count }, "audit log lines were dropped"),
    },
    fileWriterTo(fd ?? 1),
  );
  // Flush on exit, so that an uncaught error does not lose the lines that are queued for the thread
  // pool.
  const flush = (): void => writer.flush();
  process.on("exit", flush);
  return {
    write: event => writer.write(lineOf(name, event)),
    async close() {
      await writer.written(WRITTEN_WITHIN_MS);
      process.off("exit", flush);
      if (fd !== null && !writer.isWriting) closeSync(fd);
    },
  };
}

function opened(path: string): number {
  try {
    const fd = openSync(path, "a", 0o600);
    if (fstatSync(fd).isDirectory()) throw new Error("it is a directory");
    return fd;
  } catch (error) {
    throw new ConfigurationError(`--audit-log: ${path}: ${(error as Error).message}`);
  }
}
