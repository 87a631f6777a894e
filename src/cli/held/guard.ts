/**
 * Manages the watchdog from the `holdfast` process. This module starts the watchdog before CMD,
 * sends it deadlines, and restarts it if it dies. The watchdog's standard input is a pipe, which
 * closes if this process exits for any reason.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setImmediate as nextIteration } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Held } from "holdfast-client";
import { HELD_EXIT } from "../output/exit-codes.js";
import { CannotStart } from "./child.js";
import { MARK_VARIABLE, type Member, type Target } from "./process-tree.js";
import {
  GAVE_UP,
  lostDeadlines,
  marginMsOf,
  provenDeadlines,
  sleepClockMs,
  type WatchdogOrder,
  type WatchdogReport,
} from "./watchdog-protocol.js";

/** The interval between checks for a renewed lease, as a fraction of the TTL. */
const LOOK_SHARE = 1 / 100;
/** New deadlines are sent to the watchdog after this many checks. */
const LOOKS_PER_ORDER = 5;

/** The pause between attempts to restart a watchdog if the machine lacks resources. */
const RESTART_MS = 20;

/**
 * Clears NODE_EXTRA_CA_CERTS for the watchdog. Node 20 reads those certificates at each start,
 * which would delay CMD.
 */
const NO_CERTIFICATES = { NODE_EXTRA_CA_CERTS: "" };

const PROGRAM = fileURLToPath(new URL("./watchdog.js", import.meta.url));

/** Resolves when the watchdog is ready. Rejects with CannotStart if it fails before that. */
function ready(watchdog: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    const cannot = (why: string): void =>
      reject(new CannotStart(`the watchdog cannot be started: ${why}`, HELD_EXIT.ownFailure));
    // The watchdog's first message says that it is ready.
    watchdog.stdout?.once("data", () => resolve());
    watchdog.once("error", error => cannot(error.message));
    watchdog.once("exit", code => cannot(`it exited immediately (${code})`));
  });
}

/** Formats processes for messages, for example "sleep (process 12), sh (process 13)". */
export const listed = (members: readonly Member[]): string =>
  members.map(({ pid, name }) => `${name} (process ${pid})`).join(", ");

/** Callbacks for the watchdog's reports about CMD. */
export interface GuardEvents {
  /** These processes run as another user, so they cannot be killed if the lock is lost. */
  onDenied(members: readonly Member[]): void;
  /** The lock was lost, but these processes could not be killed and are still running. */
  onLeft(members: readonly Member[]): void;
}

export type Proven = Pick<Held, "remainingMs" | "marginMs">;

export class Guard {
  readonly #marginMs: number;
  readonly #events: GuardEvents;
  #watchdog: ChildProcess;
  #known: WatchdogOrder = {};
  #finished = false;
  /** The mark of the last CMD that the watchdog has signalled. */
  #stopped: string | null = null;

  private constructor(marginMs: number, events: GuardEvents) {
    this.#marginMs = marginMs;
    this.#events = events;
    this.#watchdog = this.#start();
  }

  /**
   * Starts a watchdog with the client's safety margin. Resolves when the watchdog is ready, or
   * rejects with CannotStart.
   */
  static async start(marginMs: number, events: GuardEvents): Promise<Guard> {
    const guard = new Guard(marginMs, events);
    await ready(guard.#watchdog);
    return guard;
  }

  /**
   * Tells the watchdog that CMD is about to start, and returns variables to add to CMD's
   * environment. From now on, the watchdog stops CMD by the deadline, regardless of what happens to
   * this process.
   */
  expect(ownGroup: boolean): Readonly<Record<string, string>> {
    const mark = randomUUID();
    this.#send({ mark, ownGroup });
    return { [MARK_VARIABLE]: mark };
  }

  /** Tells the watchdog the process ID of CMD. */
  watch({ pid, ownGroup }: Target): void {
    this.#send({ pid, ownGroup });
    if (!this.isAlive) this.#startAgain();
  }

  get isAlive(): boolean {
    return this.#watchdog.exitCode === null && this.#watchdog.signalCode === null;
  }

  /** Reports that CMD exited while the grant was held, so that the watchdog can be reused. */
  rest(): void {
    this.#send({ resting: true });
    this.#known = {};
  }

  /**
   * Sends new deadlines to the watchdog periodically, until the returned function is called. When
   * the current deadline is close, an update is sent on every check. After an outage, the lease may
   * be renewed just before the deadline, and a late update would let the watchdog stop CMD
   * needlessly.
   */
  keepProving(held: Proven, ttlMs: number): () => void {
    this.prove(held);
    let looks = 0;
    const look = (): void => {
      looks += 1;
      const { softNs = "0" } = this.#known;
      const leftMs = Number(BigInt(softNs) - process.hrtime.bigint()) / 1e6;
      if (looks % LOOKS_PER_ORDER === 0 || leftMs < ttlMs / 10) this.prove(held);
    };
    const timer = setInterval(look, Math.max(20, ttlMs * LOOK_SHARE));
    return () => clearInterval(timer);
  }

  /**
   * Sends new deadlines, based on how much longer the client can prove that it holds the lock. If
   * no time is left, the old deadlines stay in effect.
   *
   * The deadlines are computed from the clock plus the remaining time. The clock is read first, so
   * that a pause between the two readings can only make the deadlines earlier, never later.
   */
  prove(held: Proven): void {
    const slept = { sleepClockMs: sleepClockMs() };
    const nowNs = process.hrtime.bigint();
    const { remainingMs, marginMs } = held;
    // A short `maxHoldMs` or `maxRunMs` leaves less than the usual margin.
    const withinMs = Math.min(this.#marginMs, marginMs);
    if (remainingMs > 0) this.#send({ ...slept, ...provenDeadlines(nowNs, remainingMs, withinMs) });
  }

  /**
   * Returns whether the watchdog may have signalled CMD, which has just exited. The exit code then
   * says nothing about the work, because CMD can handle SIGTERM and exit with 0. The lock may
   * nevertheless still be held, if a later deadline did not reach the watchdog in time.
   */
  async mayHaveStopped(): Promise<boolean> {
    const { softNs, mark } = this.#known;
    if (softNs !== undefined && process.hrtime.bigint() >= BigInt(softNs)) return true;
    // The watchdog's report precedes its signal, but may still be in the pipe. The event loop polls
    // the pipe between two immediates.
    await nextIteration();
    await nextIteration();
    return this.#stopped === mark;
  }

  /** Stops CMD within `withinMs`, because the lock was lost or the worker is shutting down. */
  lost(withinMs = Number.POSITIVE_INFINITY): void {
    const marginMs = Math.min(this.#marginMs, withinMs * 2);
    this.#send(lostDeadlines(process.hrtime.bigint(), this.#known.hardNs, marginMs));
  }

  /** Reports that CMD exited while the lock was held, and lets the watchdog exit. */
  finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#send({ finished: true });
    this.#watchdog.stdin?.end();
    this.#watchdog.unref();
  }

  /**
   * Called when CMD has exited after the lock was lost. Resolves when CMD's descendants have exited
   * too.
   */
  async finishOff(): Promise<void> {
    this.#finished = true;
    this.#watchdog.stdin?.end();
    // Wait for "close", because "exit" may precede the watchdog's last report.
    if (this.isAlive) await once(this.#watchdog, "close");
  }

  #send(order: WatchdogOrder): void {
    this.#known = { ...this.#known, ...order };
    this.#watchdog.stdin?.write(`${JSON.stringify(order)}\n`);
  }

  #start(): ChildProcess {
    const watchdog = spawn(process.execPath, [PROGRAM], {
      stdio: ["pipe", "pipe", "ignore"],
      detached: true,
      env: { ...process.env, ...NO_CERTIFICATES },
    });
    watchdog.stdin?.on("error", () => {}); // The "exit" handler below deals with a dead watchdog.
    if (watchdog.stdout) createInterface(watchdog.stdout).on("line", line => this.#hear(line));
    const again = (code?: unknown): void => {
      if (this.#finished || this.#known.pid === undefined || code === GAVE_UP) return;
      if (this.#watchdog === watchdog) this.#startAgain();
    };
    watchdog.once("exit", again);
    watchdog.once("error", () => setTimeout(again, RESTART_MS)); // The watchdog did not start.
    return watchdog;
  }

  #startAgain(): void {
    this.#watchdog = this.#start();
    this.#send(this.#known);
  }

  #hear(line: string): void {
    const { stopping, denied, left } = JSON.parse(line) as WatchdogReport;
    if (stopping !== undefined) this.#stopped = stopping;
    if (denied !== undefined) this.#events.onDenied(denied);
    if (left !== undefined) this.#events.onLeft(left);
  }
}

/**
 * A pool of watchdogs. Each watchdog supervises one CMD at a time and is then reused, so that a
 * queue item does not have to wait for a watchdog process to start.
 */
export class Guards {
  readonly ttlMs: number;
  readonly #events: GuardEvents;
  readonly #resting: Guard[] = [];
  readonly #maxResting: number;
  #isClosed = false;

  /** `what` is the word for the claimed work in messages. */
  constructor(
    ttlMs: number,
    say: (text: string) => void,
    what: "item" | "run" = "item",
    maxResting = Number.POSITIVE_INFINITY,
  ) {
    this.ttlMs = ttlMs;
    this.#maxResting = maxResting;
    this.#events = {
      onDenied: members =>
        say(
          `${listed(members)} runs as another user, and cannot be stopped if its ${what} is lost`,
        ),
      onLeft: members => say(`${listed(members)} could not be stopped, and its ${what} is lost`),
    };
  }

  /** Takes a watchdog from the pool. Rejects with CannotStart if no watchdog can be started. */
  async take(): Promise<Guard> {
    for (let guard = this.#resting.pop(); guard !== undefined; guard = this.#resting.pop())
      if (guard.isAlive) return guard;
    return Guard.start(marginMsOf(this.ttlMs), this.#events);
  }

  /**
   * Returns a watchdog to the pool. The watchdog's CMD must have exited while the item was still
   * claimed.
   */
  giveBack(guard: Guard): void {
    if (this.#isClosed || this.#resting.length >= this.#maxResting) {
      guard.finish();
      return;
    }
    guard.rest();
    this.#resting.push(guard);
  }

  close(): void {
    this.#isClosed = true;
    for (const guard of this.#resting.splice(0)) guard.finish();
  }
}
