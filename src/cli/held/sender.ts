/**
 * Detects who sent a SIGINT or SIGQUIT. A signal from the terminal (Ctrl-C) reaches the whole
 * process group, including CMD. A signal from `kill` or a supervisor reaches only this process and
 * must be forwarded. Node does not expose the sender, so a helper shell waits in the same group,
 * and its exit code shows whether it received the signal too.
 */
import { type ChildProcess, spawn } from "node:child_process";

/** A trap that is pending when the input ends runs before `exit 0`. */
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
  const shell = spawn("sh", ["-c", SCRIPT], { stdio: ["pipe", "ignore", "ignore"] });
  shell.stdin?.on("error", () => {}); // The "exit" handler below deals with a dead shell.
  const gotSignal = new Promise<boolean>(resolve => {
    // The code is null if the signal arrived before the traps were set.
    shell.once("exit", code => resolve(code !== 0));
    // If in doubt, forward the signal. A duplicate does less harm than a lost signal.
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
