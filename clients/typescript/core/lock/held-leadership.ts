/** The grant of an election's leader, which can also publish a value and choose a successor. */
import type { OperationName } from "holdfast-protocol";
import type { Value } from "../protocol/text.js";
import type { CallOptions } from "../types.js";
import { HeldGrant, nothing } from "./held.js";
import type { Leadership } from "./lock-types.js";

export class HeldLeadership extends HeldGrant implements Leadership {
  protected override get releasing(): OperationName {
    return "election.resign";
  }

  proclaim(value: Value, options?: CallOptions): Promise<void> {
    return this.context.request("election.proclaim", { key: this.key, value }, options, nothing);
  }

  async handOver(options: CallOptions & { readonly to?: string } = {}): Promise<void> {
    const { to, ...callOptions } = options;
    this.assertHeld();
    if (to === undefined) {
      await this.release(callOptions);
      return;
    }
    const params = { key: this.key, toKey: to };
    const isOver = await this.context.request(
      "election.resign",
      params,
      callOptions,
      ok => ok.released === true,
    );
    if (isOver) this.endedWell();
    else await this.confirm(callOptions);
  }
}
