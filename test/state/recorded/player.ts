/** Applies the entries of one log and computes its checkpoints, both to record and to replay. */
import { createHash } from "node:crypto";
import { Writer } from "../../../src/base/codec.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { type CommandResult, STATE_LIMITS, StateMachine } from "../../../src/state/index.js";
import type { Checkpoint, Entry, Log } from "./recording.js";
import { type FieldFilter, Transcript } from "./transcript.js";

const scratch = new Writer(nodeBytes);

export class Player {
  machine: StateMachine;
  nowMs = 0;
  wallMs = 1_700_000_000_000;
  readonly transcript: Transcript;
  readonly #states = createHash("sha256");
  readonly #hashInterval: number;
  readonly #includesWork: boolean;

  constructor(log: Pick<Log, "limits" | "hashInterval">, includes: FieldFilter) {
    this.machine = new StateMachine(nodeBytes, { ...STATE_LIMITS, ...log.limits });
    this.transcript = new Transcript(includes);
    this.#hashInterval = log.hashInterval;
    this.#includesWork = includes("entry.work");
  }

  payloadOf([format, elapsedMs, wallStepMs, commands]: Entry): Uint8Array {
    scratch.reset();
    scratch.count(format);
    scratch.count(this.nowMs + elapsedMs);
    scratch.count(this.wallMs + elapsedMs + wallStepMs);
    return Buffer.concat([scratch.view(), Buffer.from(commands, "latin1")]);
  }

  apply(entry: Entry): CommandResult[] {
    const { machine, transcript } = this;
    const index = machine.appliedIndex + 1;
    const stop = machine.apply(index, this.payloadOf(entry), transcript.output);
    if (stop !== null) throw new Error(stop.message);
    while (machine.isHalfApplied) machine.resume();

    const [format, elapsedMs, wallStepMs] = entry;
    this.nowMs += elapsedMs;
    this.wallMs += elapsedMs + wallStepMs;
    // The size is not in a snapshot, but it decides which commands a full state rejects.
    this.#states.update(`${machine.counters().stateBytes},`);
    // Likewise, the work decides which commands of a large entry are rejected.
    if (this.#includesWork && format > 0) this.#states.update(`${machine.workOfEntry},`);
    if (index % this.#hashInterval === 0) this.#states.update(machine.hash());
    return transcript.takeResults();
  }

  checkpoint(): Checkpoint {
    const states = this.#states.update(this.machine.hash()).copy().digest("hex");
    return { states: states.slice(0, 8), output: this.transcript.digest().slice(0, 8) };
  }
}
