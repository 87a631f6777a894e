/**
 * Creates real pipes for CMD's standard streams. Node's own "pipes" are sockets, which Linux cannot
 * open as /dev/stdout, and which make bash read ~/.bashrc as if it had been started by rshd.
 *
 * Node cannot call pipe(2), so a shell builds a pipeline, and this process opens the pipes through
 * /proc. Named pipes would need a writable directory, and opening one as /dev/stdin would block
 * after the input has been written.
 */
import { spawn } from "node:child_process";
import { closeSync, constants, existsSync, fchmodSync, fstatSync, openSync } from "node:fs";
import { SHELL } from "./sender.js";

/** One shell creates this many pipes, because starting the shell costs more than a pipe does. */
const BATCH = 12;

/** Each stage keeps its input as descriptor 5, prints its directory in /proc, and waits. */
const SCRIPT = `
exec 3<&0 4>&1
stage() { exec 5<&0 <&3; cd -P /proc/self && echo "$PWD" >&4 && read -r _; }
:${" | stage".repeat(BATCH)}`;

/**
 * CMD may switch to another user before it opens a stream by name. The mode exposes nothing,
 * because /proc shows a process's descriptors only to users who may debug that process.
 */
const ANY_USER = 0o666;

/** These errors mean that the system has no shell, or does not let pipes be opened in /proc. */
const UNSUPPORTED: ReadonlySet<unknown> = new Set(["ENOENT", "EACCES", "EPERM", "ENXIO"]);

export interface Pipe {
  /** The target of the pipe's links in /proc/PID/fd. */
  readonly link: string;
  readonly readEnd: number;
  readonly writeEnd: number;
}

/** The read ends of unused pipes. */
const spare: number[] = [];
let refilling: Promise<void> | null = null;
/** Other systems implement /dev/stdout with dup(2), which also works for a socket. */
let isSupported = process.platform === "linux" && existsSync("/proc/self/fd");

function refill(): Promise<void> {
  return new Promise((resolve, reject) => {
    // The shell is detached, so that Ctrl-C does not interrupt it.
    const shell = spawn(SHELL, ["-c", SCRIPT], {
      stdio: ["pipe", "pipe", "ignore"],
      detached: true,
      cwd: "/",
      env: {},
    });
    const opened: number[] = [];
    let failure: unknown = new Error(`${SHELL} could not create a pipeline`);
    let text = "";
    shell.once("error", reject);
    shell.stdin?.on("error", () => {}); // "close" follows.
    shell.stdout?.setEncoding("latin1").on("data", (piece: string) => {
      text += piece;
      const stages = text.split("\n").slice(0, -1);
      if (stages.length < BATCH) return;
      try {
        for (const stage of stages) opened.push(openSync(`${stage}/fd/5`, constants.O_RDONLY));
      } catch (error) {
        failure = error;
      }
      shell.stdin.end();
    });
    // The stages hold write ends, so the pipes can be used only after all stages have exited.
    shell.once("close", () => {
      spare.push(...opened);
      if (opened.length > 0) resolve();
      else reject(failure);
    });
  });
}

function complete(readEnd: number): Pipe {
  fchmodSync(readEnd, ANY_USER);
  const link = `pipe:[${fstatSync(readEnd).ino}]`;
  return { link, readEnd, writeEnd: openSync(`/proc/self/fd/${readEnd}`, constants.O_WRONLY) };
}

export function closePipes(pipes: readonly Pipe[]): void {
  for (const { readEnd, writeEnd } of pipes) for (const end of [readEnd, writeEnd]) closeSync(end);
}

/**
 * Returns `count` new pipes, whose ends the caller must close. Returns no pipes if this system
 * cannot provide them. Rejects if the system is out of processes, memory or descriptors.
 */
export async function openPipes(count: number): Promise<readonly Pipe[]> {
  const pipes: Pipe[] = [];
  try {
    while (isSupported && pipes.length < count) {
      const readEnd = spare.at(-1);
      if (readEnd === undefined) {
        refilling ??= refill().finally(() => {
          refilling = null;
        });
        await refilling;
      } else {
        pipes.push(complete(readEnd));
        spare.pop();
      }
    }
  } catch (error) {
    if (!UNSUPPORTED.has((error as NodeJS.ErrnoException).code)) {
      closePipes(pipes);
      throw error;
    }
    isSupported = false;
  }
  if (pipes.length === count) return pipes;
  closePipes(pipes);
  return [];
}
