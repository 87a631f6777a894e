/**
 * Finds the process that uses a TCP port, so that an error message can name the process. The lookup
 * uses /proc. The result is null on systems other than Linux, and for another user's process.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { basename } from "node:path";

const STATE_LISTEN = "0A";

function listeningInodes(port: number): Set<string> {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const inodes = new Set<string>();
  for (const table of ["/proc/net/tcp", "/proc/net/tcp6"]) {
    for (const line of readFileSync(table, "latin1").split("\n").slice(1)) {
      const fields = line.trim().split(/\s+/);
      const [, local, , state, , , , , , inode] = fields;
      if (local?.endsWith(suffix) && state === STATE_LISTEN && inode !== undefined) {
        inodes.add(inode);
      }
    }
  }
  return inodes;
}

function holdsSocket(pid: string, inodes: ReadonlySet<string>): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some(fd => {
      const inode = /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1];
      return inode !== undefined && inodes.has(inode);
    });
  } catch {
    return false; // The process has exited or belongs to another user.
  }
}

/**
 * Returns the program's name. `comm` alone is not enough, because it holds the name of the first
 * thread, and newer versions of Node name that thread MainThread.
 */
function commandOf(pid: string): string {
  const [program = ""] = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  return basename(program) || readFileSync(`/proc/${pid}/comm`, "utf8").trim();
}

/** Returns text such as `"node" (pid 4711)`, or null if the process cannot be found. */
export function portOwner(port: number): string | null {
  try {
    const inodes = listeningInodes(port);
    if (inodes.size === 0) return null;
    const pid = readdirSync("/proc").find(name => /^\d+$/.test(name) && holdsSocket(name, inodes));
    if (pid === undefined) return null;
    return `"${commandOf(pid)}" (pid ${pid})`;
  } catch {
    return null; // This system has no /proc.
  }
}
