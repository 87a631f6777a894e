/**
 * Detects who sent a SIGINT or SIGQUIT. A signal from the terminal (Ctrl-C) reaches the whole
 * process group, including CMD. A signal from `kill` or a supervisor reaches only this process and
 * must be forwarded.
 *
 * Node does not expose the sender, so a helper shell waits in the same process group. The helper's
 * exit code shows whether it received the signal too.
 */
import { type ChildProcess, spawn } from "node:child_process";

/** The path is absolute, because PATH may be empty. */
export const SHELL = "/bin/sh";

/**
 * The helper shell's script. If a signal is pending when the shell's input is closed, the signal's
 * trap runs before `exit 0`.
 */
const SCRIPT = `
trap '' HUP TERM USR1 USR2
trap 'exit 1' INT QUIT
read -r _
exit 0`;

interface Shell {
  readonly process: ChildProcess;
  readonly gotSignal: Promise<boolean>;
}

function start(): Shell {
  const shell = spawn(SHELL, ["-c", SCRIPT], { stdio: ["pipe", "ignore", "ignore"] });
  shell.stdin?.on("error", () => {}); // The "exit" handler below deals with a dead shell.
  const gotSignal = new Promise<boolean>(resolve => {
    // Any exit code other than 0 means that the shell received the signal. The code is null if the
    // signal arrived before the shell had set its traps.
    shell.once("exit", code => resolve(code !== 0));
    // If in doubt, forward the signal. A duplicate signal does less harm than a lost signal.
    shell.once("error", () => resolve(false));
  });
  return { process: shell, gotSignal };
}

export class SenderDetection {
  #shell = start();

  /** Whether the signal that this process just got came from the terminal. */
  isTerminal(): Promise<boolean> {
    const { process, gotSignal } = this.#shell;
    this.#shell = start();
    process.stdin?.end();
    return gotSignal;
  }

  end(): void {
    this.#shell.process.stdin?.end();
    this.#shell.process.unref();
  }
}
