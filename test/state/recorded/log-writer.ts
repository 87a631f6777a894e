/** Applies the commands of a generator, and records them as a log. */
import { Writer } from "../../../src/base/codec.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  ENTRY_FORMAT,
  encodeCommand,
  LOCAL_ADMIN,
  nextDeadlineMs,
  type ReadonlyState,
  SILENT,
  StateDigest,
  type StateMachine,
} from "../../../src/state/index.js";
import { type Step as PlainStep, restored } from "../driver.js";
import { Player } from "./player.js";
import type { Entry, Log } from "./recording.js";

type Step = PlainStep & { readonly namespace?: string };

const HASHES_PER_CHECKPOINT = 7;
const scratch = new Writer(nodeBytes);

function encoded({ command, request, caller, namespace }: Step, number: number): Uint8Array {
  // The bytes of this boot ID need no escapes in JSON.
  const origin = {
    boot: 0x202020202020,
    number,
    ...(caller && { caller }),
    ...(namespace && { namespace }),
  };
  return encodeCommand(scratch, command, origin, request ?? null);
}

export class LogWriter {
  format: number = ENTRY_FORMAT;
  readonly #head: Omit<Log, "lines">;
  readonly #lines: Log["lines"][number][] = [];
  readonly #player: Player;
  #elapsedMs = 0;
  #wallStepMs = 0;

  /** Adds the fields of all events to `fields`. */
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

  /** The cluster time of the next entry. */
  get nowMs(): number {
    return this.#player.nowMs + this.#elapsedMs;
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
    const ms = nextDeadlineMs(this.state) - this.nowMs;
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
    return this.add(this.#entryOf(steps));
  }

  add(entry: Entry): CommandResult[] {
    const results = this.#player.apply(entry);
    this.#lines.push(entry);
    this.#elapsedMs = 0;
    this.#wallStepMs = 0;
    const interval = HASHES_PER_CHECKPOINT * this.#head.hashInterval + 1;
    if (this.machine.appliedIndex % interval === 0) this.checkpoint();
    return results;
  }

  /** Tries an entry on a copy of the state, and returns whether its last command succeeds. */
  accepts(...steps: Step[]): boolean {
    const copy = restored(this.machine, 65_536);
    let isAccepted = false;
    copy.apply(copy.appliedIndex + 1, this.#player.payloadOf(this.#entryOf(steps)), {
      ...SILENT,
      answer(_boot, _number, result) {
        isAccepted = result.kind !== "refused";
      },
    });
    return isAccepted;
  }

  /** Skips a command of the next entry, which must contain `steps`. Position 0 skips deadlines. */
  skip(steps: readonly Step[], position: number, suffix: string): void {
    const digest = new StateDigest();
    digest.add(this.#framesOf(steps)[position - 1] ?? this.#player.payloadOf(this.#entryOf(steps)));
    const checksum = digest.toString().slice(0, 8);
    const skip = `${this.machine.appliedIndex + 1}.${position}.${checksum}${suffix}`;
    this.machine.skip([skip]);
    this.#lines.push({ skip });
  }

  checkpoint(): void {
    this.#lines.push(this.#player.checkpoint());
  }

  finish(): Log {
    this.checkpoint();
    return { ...this.#head, lines: this.#lines };
  }

  /** With access control, a step without a caller comes from an administrator. */
  #framesOf(steps: readonly Step[]): Uint8Array[] {
    const admin = this.machine.access.mode === "on" && { caller: LOCAL_ADMIN };
    return steps.map((step, number) => encoded({ ...admin, ...step }, number));
  }

  #entryOf(steps: readonly Step[]): Entry {
    const frames = new Writer(nodeBytes);
    for (const frame of this.#framesOf(steps)) frames.array(frame);
    const commands = Buffer.from(frames.view()).toString("latin1");
    return [this.format, this.#elapsedMs, this.#wallStepMs, commands];
  }
}
