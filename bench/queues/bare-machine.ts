/** A state machine without network or disk, to which a benchmark applies commands. */
import { nodeBytes } from "#src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  ENTRY_FORMAT,
  EntryBuilder,
  type MachineOutput,
  SILENT,
  StateMachine,
} from "#src/state/index.js";

export const PER_ENTRY = 64;

export const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

export class BareMachine {
  readonly #machine = new StateMachine(nodeBytes);
  readonly #builder = new EntryBuilder(nodeBytes);
  #timeMs = 1_700_000_000_000;
  #index = 0;
  #proposals = 0;

  get state(): StateMachine["state"] {
    return this.#machine.state;
  }

  get timeMs(): number {
    return this.#timeMs;
  }

  run(commands: readonly Command[]): void {
    this.apply(this.encode(commands));
  }

  encode(commands: readonly Command[]): Uint8Array[] {
    return times(Math.ceil(commands.length / PER_ENTRY), entry => {
      this.#timeMs += 4;
      this.#builder.begin(this.#timeMs, this.#timeMs, ENTRY_FORMAT);
      for (const command of commands.slice(entry * PER_ENTRY, (entry + 1) * PER_ENTRY))
        this.#builder.encode(command, { boot: 0x123456789abc, number: ++this.#proposals }, null);
      return this.#builder.finish();
    });
  }

  /** Throws if a command is rejected, because a rejected command would measure nothing. */
  apply(payloads: readonly Uint8Array[], endStep?: () => void): CommandResult[] {
    const results: CommandResult[] = [];
    const out: MachineOutput = {
      ...SILENT,
      answer: (_boot, _number, result) => results.push(result),
      shouldEndSlice: () => {
        endStep?.();
        return false;
      },
    };
    for (const payload of payloads) this.#machine.apply(++this.#index, payload, out);
    const rejected = results.find(({ kind }) => kind === "refused");
    if (rejected !== undefined) throw new Error(`rejected: ${JSON.stringify(rejected)}`);
    return results;
  }
}
