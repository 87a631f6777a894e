/**
 * Handles the signals that terminate a command. `nohup` makes a program ignore SIGHUP, but Node
 * resets that at startup, so `nohup` has to be detected by its other effects.
 */
import { readFileSync } from "node:fs";
import { constants } from "node:os";

/** Shells store the started program in this variable; `nohup` replaces itself by its command. */
const STARTED = "_";
const HANGUP_BIT = 1n << BigInt(constants.signals.SIGHUP - 1);
const ACCESS_MODE = 3;
const WRITE_ONLY = 1;

function fieldOf(path: string, field: RegExp): string | undefined {
  try {
    return field.exec(readFileSync(path, "latin1"))?.[1];
  } catch {
    return undefined; // There is no /proc, or the process has exited.
  }
}

/** `nohup` replaces a terminal by an input that cannot be read. */
function isInputUnreadable(): boolean {
  const flags = fieldOf("/proc/self/fdinfo/0", /^flags:\s*([0-7]+)/m);
  return flags !== undefined && (Number.parseInt(flags, 8) & ACCESS_MODE) === WRITE_ONLY;
}

/** A script that ignores the signal (`trap '' HUP`) passes that on to its children. */
function isIgnoredByParent(): boolean {
  const mask = fieldOf(`/proc/${process.ppid}/status`, /^SigIgn:\s*([0-9a-f]+)/m);
  return mask !== undefined && (BigInt(`0x${mask}`) & HANGUP_BIT) !== 0n;
}

let isIgnored: boolean | null = null;

/**
 * The first call must happen while the parent is alive, because the parent may exit with the
 * terminal.
 */
export function isHangupIgnored(): boolean {
  isIgnored ??=
    /(?:^|\/)nohup$/.test(process.env[STARTED] ?? "") || isInputUnreadable() || isIgnoredByParent();
  return isIgnored;
}

/** Keeps ignoring SIGHUP if this process was started with SIGHUP ignored. */
export function surviveHangup(): void {
  if (isHangupIgnored()) process.on("SIGHUP", () => {});
}

/** The signals that ask this process to exit. */
export const endingSignals = (): readonly ("SIGINT" | "SIGTERM" | "SIGHUP")[] =>
  isHangupIgnored() ? ["SIGINT", "SIGTERM"] : ["SIGINT", "SIGTERM", "SIGHUP"];

type Ending = ReturnType<typeof endingSignals>[number];

/**
 * Handles signals that arrive before CMD starts. They cancel the wait, prevent CMD from starting,
 * and release a lock that was acquired in the meantime. Once CMD runs, held/child.ts takes over.
 */
export class Interruption {
  readonly #controller = new AbortController();
  readonly #handlers = new Map<Ending, () => void>();
  #exitCode: number | null = null;

  /** Catches signals from now on. */
  constructor() {
    for (const name of endingSignals()) {
      const handler = (): void => {
        this.#exitCode ??= 128 + constants.signals[name];
        this.#controller.abort();
      };
      this.#handlers.set(name, handler);
      process.on(name, handler);
    }
  }

  /** Aborts at the first signal. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** 128 + the number of the first signal, or null if no signal has arrived. */
  get exitCode(): number | null {
    return this.#exitCode;
  }

  /** Stops catching signals. May be called repeatedly. */
  end(): void {
    for (const [name, handler] of this.#handlers) process.off(name, handler);
    this.#handlers.clear();
  }
}
