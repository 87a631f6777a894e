/**
 * Support for systemd: line priorities for the journal, and the readiness notification for
 * `Type=notify`.
 */
import { execFile } from "node:child_process";
import { fstatSync } from "node:fs";

/**
 * Returns whether the file descriptor is connected to the journal. systemd identifies the journal's
 * stream in `JOURNAL_STREAM`.
 */
export function isJournal(fd: number, stream = process.env["JOURNAL_STREAM"]): boolean {
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(fd);
  return stream === `${dev}:${ino}`;
}

/** Syslog's priorities: critical, error, warning, informational, debug. */
const PRIORITIES = [
  [60, 2],
  [50, 3],
  [40, 4],
  [30, 6],
] as const;
const DEBUG = 7;

/**
 * Prefixes a pino log line with its priority, as sd-daemon(3) specifies. The journal removes the
 * prefix.
 */
export function withPriority(line: string): string {
  const level = Number(/^\{"level":(\d+)/.exec(line)?.[1]);
  const [, priority = DEBUG] = PRIORITIES.find(([from]) => level >= from) ?? [];
  return `<${priority}>${line}`;
}

export const asError = (line: string): string => `<3>${line}`;

/**
 * Before version 246, systemd ignores a notification if its sender has already exited. The
 * notification is therefore repeated after these delays, which is harmless.
 */
const AGAIN_AFTER_MS: readonly number[] = [1_000, 5_000, 30_000];

/**
 * Notifies systemd that the node has started, if systemd expects a notification. Node does not
 * support Unix datagram sockets, so the message is sent by running `systemd-notify`. The unit
 * therefore needs `NotifyAccess=all`.
 */
export function notifyStarted(
  failed: (reason: string) => void,
  [backoffMs, ...rest]: readonly number[] = AGAIN_AFTER_MS,
): void {
  if (!process.env["NOTIFY_SOCKET"]) return;
  execFile("systemd-notify", ["--ready"], { timeout: 10_000 }, error => {
    if (error !== null) failed(error.message);
    else if (backoffMs !== undefined)
      setTimeout(() => notifyStarted(failed, rest), backoffMs).unref();
  });
}
