/** A state machine with a work queue of one length, for depth.ts and groups.ts to measure. */
import { nodeBytes } from "#src/server/ports/index.js";
import {
  type Command,
  type CommandResult,
  EntryBuilder,
  type MachineOutput,
  type ReadonlyState,
  SILENT,
  STATE_LIMITS,
  StateMachine,
} from "#src/state/index.js";
import { median } from "../load/report.js";

export const QUEUE = "q";
const LEASE = "a";
const VALUE = "x".repeat(100);
/** Items of a group, so that both orders are in it: of groups, and within one. */
const PER_GROUP = 10;
const PER_ENTRY = 64;
const ENTRIES = 4;

export class StandingQueue {
  readonly #machine = new StateMachine(nodeBytes, { ...STATE_LIMITS, maxStateBytes: 2 ** 34 });
  readonly #builder = new EntryBuilder(nodeBytes);
  readonly #results: CommandResult[] = [];
  readonly #out: MachineOutput = {
    ...SILENT,
    answer: (_boot, _number, result) => void this.#results.push(result),
  };
  #index = 0;
  #pushed = 0;

  constructor(length: number) {
    this.#run([{ kind: "lease.grant", lease: LEASE, ttlMs: 60_000 }]);
    this.#run([{ kind: "queue.configure", name: QUEUE, settings: { maxItems: 2 * length } }]);
    while (this.#pushed < length) this.#run([this.#push(Math.min(1_000, length - this.#pushed))]);
  }

  get state(): ReadonlyState {
    return this.#machine.state;
  }

  /** Microseconds a step. The queue is as long afterwards as before. */
  measure(): { readonly push: number; readonly claim: number; readonly ack: number } {
    const took = { push: [] as number[], claim: [] as number[], ack: [] as number[] };
    for (let i = 0; i < ENTRIES; i++) {
      const each = Array.from({ length: PER_ENTRY });
      took.push.push(this.#run(each.map(() => this.#push(1))));
      const claim = { kind: "queue.claim", name: QUEUE, lease: LEASE, limit: 1 } as const;
      took.claim.push(this.#run(each.map(() => ({ ...claim, asksAgain: false }))));
      const acks = this.#results.map((result): Command => {
        if (result.kind !== "claimed" || result.count !== 1) throw new Error("an item is missing");
        return { kind: "queue.ack", name: QUEUE, token: result.token, puts: [] };
      });
      took.ack.push(this.#run(acks));
    }
    return { push: median(took.push), claim: median(took.claim), ack: median(took.ack) };
  }

  #push(count: number): Command {
    const items = Array.from({ length: count }, () => ({
      value: VALUE,
      group: `g${Math.floor(this.#pushed++ / PER_GROUP)}`,
    }));
    return { kind: "queue.push", name: QUEUE, items };
  }

  /** One log entry; microseconds a command. */
  #run(commands: readonly Command[]): number {
    const timeMs = 1_700_000_000_000 + this.#index;
    this.#builder.begin(timeMs, timeMs);
    commands.forEach((command, i) => {
      this.#builder.encode(command, { boot: 1, number: i + 1 }, null);
    });
    const payload = this.#builder.finish();
    this.#results.length = 0;
    const begunMs = performance.now();
    this.#machine.apply(++this.#index, payload, this.#out);
    const us = (1_000 * (performance.now() - begunMs)) / commands.length;
    const refused = this.#results.find(({ kind }) => kind === "refused");
    if (refused !== undefined) throw new Error(JSON.stringify(refused));
    return us;
  }
}
