/**
 * Feeds the model of tenants with the log of one cluster, and records the inputs. A restored
 * cluster's model replays the inputs up to the index of its backup. The model therefore forgets the
 * same claims as the cluster, and learns nothing from the restored state.
 */
import { nodeBytes } from "../../../src/server/ports/index.js";
import {
  type CommandResult,
  claimedItems,
  EntryReader,
  type MachineOutput,
  type StateMachine,
} from "../../../src/state/index.js";
import { NAME } from "../queue-tenants/backlog.js";
import { isForTenants, TenantModel } from "../queue-tenants/model.js";
import type { Fail } from "../truth.js";

export interface TenantInput {
  readonly index: number;
  /** `answered` contains the requests that have had a result. */
  feed(model: TenantModel, answered: Set<string>): void;
}

export class TenantHistory {
  readonly model: TenantModel;
  readonly #machine: StateMachine;
  readonly #reader = new EntryReader(nodeBytes);
  readonly #inputs: TenantInput[];
  readonly #answered = new Set<string>();

  /** `base` led to the state in which the cluster's log begins. */
  constructor(machine: StateMachine, base: readonly TenantInput[], fail: Fail) {
    this.#machine = machine;
    this.#inputs = [...base];
    this.model = new TenantModel(fail);
    for (const input of base) input.feed(this.model, this.#answered);
  }

  /** Returns the inputs for a backup that was taken at this index. */
  upTo(index: number): readonly TenantInput[] {
    return this.#inputs.filter(input => input.index <= index);
  }

  /** Applies the next entry to the machine. `output` receives all events too. */
  apply(payload: Uint8Array, output: MachineOutput): void {
    const machine = this.#machine;
    const hasContent = payload.length > 0 && this.#reader.open(payload);
    machine.apply(machine.appliedIndex + 1, payload, {
      ...output,
      answer: (boot, number, result) => {
        output.answer(boot, number, result);
        this.#answer(result);
      },
      leaseEnded: (lease, reason) => {
        output.leaseEnded(lease, reason);
        const nowMs = machine.clusterTimeMs;
        this.#add(model => model.leaseEnded(nowMs, lease.id));
      },
      itemsClaimable: queue => {
        if (queue === NAME) this.#add(model => model.announced());
      },
      itemsClaimed: (queue, _lease, token) => {
        if (queue === NAME && token === 0) this.model.foundNothing(machine.clusterTimeMs);
      },
    });
    // If an operator ends the quiet time at once, only the next entry wakes the workers.
    const isOpen = machine.state.quietTime.untilMs === 0;
    if (hasContent && isOpen) this.model.entryOver(machine.clusterTimeMs);
  }

  #answer(result: CommandResult): void {
    this.#reader.next();
    const { command, client, number } = this.#reader;
    if (!isForTenants(command)) return;
    const { state, clusterTimeMs } = this.#machine;
    const claimed = result.kind === "claimed" ? claimedItems(state, result) : [];
    const request = `${client}/${number}/${result.kind === "refused"}`;
    this.#add((model, answered) => {
      const again = answered.has(request);
      if (client !== "") answered.add(request);
      model.answered(clusterTimeMs, { command, result, again, claimed });
    });
  }

  #add(feed: TenantInput["feed"]): void {
    const { appliedIndex: index, entryFormat } = this.#machine;
    const inFormat: TenantInput["feed"] = (model, answered) => {
      model.keys.useFormat(entryFormat);
      feed(model, answered);
    };
    this.#inputs.push({ index, feed: inFormat });
    inFormat(this.model, this.#answered);
  }
}
