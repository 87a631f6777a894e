/** Applies the commands of a generator, and records them as a log. */
import { Writer } from "../../../src/base/codec.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  ENTRY_FORMAT,
  encodeCommand,
  nextDeadlineMs,
  type ReadonlyState,
  type StateMachine,
} from "../../../src/state/index.js";
import type { Step } from "../driver.js";
import { Player } from "./player.js";
import type { Entry, Log } from "./recording.js";

const CHECKPOINT_INTERVAL = 50;
const scratch = new Writer(nodeBytes);

export class LogWriter {
  format: number = ENTRY_FORMAT;
  readonly #head: Omit<Log, "lines">;
  readonly #lines: Log["lines"][number][] = [];
  readonly #player: Player;
  #elapsedMs = 0;
  #wallStepMs = 0;

  /** Adds the fields of all results and events to `fields`. */
  constructor(head: Omit<Log, "lines">, fields: Set<string>) {
    this.#head = head;
    this.#player = new Player(head, field => fields.add(field).has(field));
  }

  get machine(): StateMachine {
    return this.#player.machine;
  }

  get state(): ReadonlyState {
    return this.machine.state;
  }

  /** The wall time of the next entry. */
  get wallMs(): number {
    return this.#player.wallMs + this.#elapsedMs + this.#wallStepMs;
  }

  wait(ms: number): void {
    this.#elapsedMs += ms;
  }

  stepWallClock(ms: number): void {
    this.#wallStepMs += ms;
  }

  /** Adds an entry just before the next deadline, and gives the next entry exactly its time. */
  waitForDeadline(maxMs: number): void {
    const ms = nextDeadlineMs(this.state) - this.#player.nowMs - this.#elapsedMs;
    if (ms < 1 || ms > maxMs) return;
    this.wait(ms - 1);
    this.apply();
    this.wait(1);
  }

  /** Adds an entry with one command. */
  send(command: Command): CommandResult {
    return this.apply({ command })[0] as CommandResult;
  }

  /** Adds one entry. */
  apply(...steps: Step[]): CommandResult[] {
    const entry = this.#entryOf(steps);
    const results = this.#player.apply(entry);
    this.#lines.push(entry);
    this.#elapsedMs = 0;
    this.#wallStepMs = 0;
    if (this.machine.appliedIndex % CHECKPOINT_INTERVAL === 0) this.checkpoint();
    return results;
  }

  checkpoint(): void {
    this.#lines.push(this.#player.checkpoint());
  }

  finish(): Log {
    this.checkpoint();
    return { ...this.#head, lines: this.#lines };
  }

  #entryOf(steps: readonly Step[]): Entry {
    const frames = new Writer(nodeBytes);
    for (const [number, { command, request = null, caller }] of steps.entries()) {
      // These bytes need no escapes in JSON.
      const origin = { boot: 0x202020202020, number, ...(caller && { caller }) };
      frames.array(encodeCommand(scratch, command, origin, request));
    }
    const commands = Buffer.from(frames.view()).toString("latin1");
    return [this.format, this.#elapsedMs, this.#wallStepMs, commands];
  }
}
