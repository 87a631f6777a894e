/** Passes a message to a program on its standard input. */
import { spawn } from "node:child_process";
import type { Failure } from "./channel.js";

/**
 * Resolves with null if the program exits with 0. `signal` kills the program and its children. The
 * program has its own process group, so Ctrl-C does not interrupt a delivery.
 */
export function pipeTo(
  [program = "", ...args]: readonly string[],
  input: string | Buffer,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Failure | null> {
  return new Promise(resolve => {
    const notStarted = ({ code }: NodeJS.ErrnoException): void =>
      resolve({ reason: `${program} could not be started (${code})` });
    try {
      const child = spawn(program, args, {
        stdio: ["pipe", "inherit", "inherit"],
        detached: true,
        env,
      });
      const kill = (): void => {
        try {
          if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
        } catch {
          child.kill("SIGKILL"); // The system has no process groups, or the group is gone.
        }
        resolve({ reason: `${program} did not finish in time`, isUncertain: true });
      };
      signal.addEventListener("abort", kill, { once: true });
      child.on("error", notStarted);
      child.on("exit", (code, killedBy) => {
        signal.removeEventListener("abort", kill);
        resolve(code === 0 ? null : { reason: `${program} exited with ${code ?? killedBy}` });
      });
      // The exit code tells whether a program that ignores its input has succeeded.
      child.stdin?.on("error", () => {}).end(input);
    } catch (error) {
      notStarted(error as NodeJS.ErrnoException);
    }
  });
}
