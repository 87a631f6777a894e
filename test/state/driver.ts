/** Drives a machine as the replica would, one entry at a time, and collects its events. */
import { Writer } from "../../src/base/codec.js";
import { nodeBytes as bytes } from "../../src/server/ports/index.js";
import {
  type Caller,
  type Change,
  type Command,
  type CommandResult,
  ENTRY_FORMAT,
  type EndReason,
  EntryBuilder,
  encodeCommand,
  type Grant,
  type LeaseView,
  type MachineOutput,
  type Move,
  type RequestEnd,
  type RequestIdentity,
  SnapshotLoader,
  STATE_LIMITS,
  type StateLimits,
  StateMachine,
  type YieldAsk,
} from "../../src/state/index.js";

export type Event =
  | {
      readonly event: "answer";
      readonly boot: number;
      readonly number: number;
      readonly result: CommandResult;
    }
  | { readonly event: "wrote"; readonly change: Change }
  | { readonly event: "leaseGranted"; readonly lease: LeaseView }
  | { readonly event: "leaseEnded"; readonly lease: LeaseView; readonly reason: EndReason }
  | { readonly event: "granted"; readonly grant: Grant }
  | { readonly event: "grantEnded" | "waitEnded"; readonly end: RequestEnd }
  | { readonly event: "yieldAsked"; readonly ask: YieldAsk }
  | { readonly event: "moved"; readonly move: Move };

class Recorder implements MachineOutput {
  events: Event[] = [];
  permissionsWereRevoked = false;
  /** Makes every command end a slice wherever it can. */
  endsSlices = false;

  shouldEndSlice(): boolean {
    return this.endsSlices;
  }

  answer(boot: number, number: number, result: CommandResult): void {
    this.events.push({ event: "answer", boot, number, result });
  }
  wrote(change: Change): void {
    this.events.push({ event: "wrote", change });
  }
  leaseGranted(lease: LeaseView): void {
    this.events.push({ event: "leaseGranted", lease });
  }
  leaseEnded(lease: LeaseView, reason: EndReason): void {
    this.events.push({ event: "leaseEnded", lease, reason });
  }
  granted(grant: Grant): void {
    this.events.push({ event: "granted", grant });
  }
  grantEnded(end: RequestEnd): void {
    this.events.push({ event: "grantEnded", end });
  }
  waitEnded(end: RequestEnd): void {
    this.events.push({ event: "waitEnded", end });
  }
  yieldAsked(ask: YieldAsk): void {
    this.events.push({ event: "yieldAsked", ask });
  }
  moved(move: Move): void {
    this.events.push({ event: "moved", move });
  }

  itemsClaimable(): void {}
  claimExecuted(): void {}
  claimEnded(): void {}
  backlogChanged(): void {}
  waitersChanged(): void {}
  jobChanged(): void {}
  setChanged(): void {}
  shareChanged(): void {}
  permissionsRevoked(): void {
    this.permissionsWereRevoked = true;
  }

  take(): Event[] {
    const { events } = this;
    this.events = [];
    return events;
  }
}

export interface Step {
  readonly command: Command;
  readonly request?: RequestIdentity;
  /** Default: nobody. */
  readonly caller?: Caller;
}

const scratch = new Writer(bytes);

export class Driver {
  machine: StateMachine;
  nowMs = 0;
  /** The format in which entries are written. */
  format = ENTRY_FORMAT;
  wallAheadMs = 1_700_000_000_000;
  #builder = new EntryBuilder(bytes);
  #number = 0;
  readonly recorder = new Recorder();

  constructor(limits: Partial<StateLimits> = {}) {
    this.machine = new StateMachine(bytes, { ...STATE_LIMITS, ...limits });
  }

  /** One entry with these commands, as bytes. */
  entry(steps: readonly Step[]): Uint8Array {
    this.#builder.begin(this.nowMs, this.wallAheadMs + this.nowMs, this.format);
    for (const { command, request, caller } of steps) {
      const origin = {
        boot: 7,
        number: ++this.#number,
        ...(caller === undefined ? {} : { caller }),
      };
      this.#builder.add(encodeCommand(scratch, command, origin, request ?? null));
    }
    return this.#builder.finish();
  }

  /** Applies one entry; returns its events. */
  apply(...steps: Step[]): Event[] {
    this.applyBytes(this.entry(steps));
    return this.recorder.take();
  }

  applyBytes(payload: Uint8Array) {
    const stop = this.machine.apply(this.machine.appliedIndex + 1, payload, this.recorder);
    while (this.machine.isHalfApplied) this.machine.resume();
    return stop;
  }

  /** Applies one command; returns its result. */
  do(command: Command, request?: RequestIdentity): CommandResult {
    return this.answer(request === undefined ? { command } : { command, request });
  }

  answer(step: Step): CommandResult {
    const events = this.apply(step);
    const last = events.at(-1);
    if (last?.event !== "answer") throw new Error("the last event must be the answer");
    return last.result;
  }
}

/** The machine restored from its own snapshot, which arrives in slices of `sliceBytes`. */
export function restored(machine: StateMachine, sliceBytes: number): StateMachine {
  const view = machine.snapshot();
  const loader = new SnapshotLoader(bytes);
  for (let slice = view.next(sliceBytes); slice !== null; slice = view.next(sliceBytes)) {
    if (slice.length > sliceBytes) throw new Error("a slice is longer than asked for");
    if (loader.add(slice) !== null) throw new Error("its own format must be readable");
  }
  return loader.finish();
}
