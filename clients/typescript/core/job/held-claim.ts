/** The grant of a job's run, which its holder finishes with an outcome. */
import { HeldGrant, nothing } from "../lock/held.js";
import type { CallOptions } from "../types.js";
import type { Claim } from "./job-types.js";

export class HeldClaim extends HeldGrant implements Claim {
  done(note?: string, options?: CallOptions): Promise<void> {
    return this.#finish("done", note, options);
  }

  fail(note?: string, options?: CallOptions): Promise<void> {
    return this.#finish("failed", note, options);
  }

  /**
   * Finishes the run as unused. A plain release would count as an abandoned run, so a release is
   * used only as a fallback for older nodes.
   */
  override giveBackUnused(): void {
    this.#finish("unused", undefined, undefined).catch(() => this.abandon());
  }

  async #finish(
    outcome: "done" | "failed" | "unused",
    note: string | undefined,
    options: CallOptions | undefined,
  ): Promise<void> {
    const params = { key: this.key, outcome, ...(note === undefined ? {} : { note }) };
    await this.context.request("slot.finish", params, options, nothing);
    this.endedWell();
  }
}
