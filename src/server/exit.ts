/**
 * Exits without waiting for a name lookup. `process.exit` joins Node's pool threads, and a lookup
 * cannot be cancelled, so a silent name server could delay the exit until the node is killed.
 */
import { existsSync } from "node:fs";

const SHELL = "/bin/sh";

/** Node has `execve` since 22.15, and it works only on POSIX systems. */
const { execve } = process as { execve?: (file: string, args: string[], env: object) => never };

export function exitPromptly(code: number): never {
  // Replacing the program discards its threads. Unlike a signal, that keeps the exit code and works
  // for process 1. The listener is added last, so that the other listeners flush the logs first.
  process.on("exit", () => {
    const isLookingUp = process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap");
    if (isLookingUp && existsSync(SHELL)) execve?.(SHELL, ["sh", "-c", `exit ${code}`], {});
  });
  process.exit(code);
}
