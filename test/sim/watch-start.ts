/**
 * The revision at which a watch "from now" begins. The node sends it once, in its first response;
 * the client's API does not expose it, so this reads the client's frames while such a watch begins.
 */
import { decodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import type { SimClient } from "./client.js";

interface Message {
  readonly id?: number;
  readonly op?: string;
  readonly params?: {
    readonly from?: number;
    readonly prefix?: string;
    readonly countOnly?: boolean;
  };
  readonly ok?: { readonly revision?: number };
  readonly changes?: readonly { readonly modRevision: number }[];
}

export class WatchStart {
  readonly #me: SimClient;
  readonly #prefix: string;
  readonly #askedAt: number;
  readonly #ids = new Set<number>();
  /** The reads that may provide the revision if the node has no room for the watch. */
  readonly #readIds = new Set<number>();
  #readRevision: number | null = null;
  #revision: number | null = null;

  /** Observes the next watch of `prefix`. The client must not watch that prefix twice at once. */
  constructor(me: SimClient, prefix: string) {
    this.#me = me;
    this.#askedAt = me.cluster.truth.revision;
    this.#prefix = prefix;
    me.frameListeners.add(this.#onFrame);
  }

  readonly #onFrame = (frame: Uint8Array, cameIn: boolean): void => {
    for (const message of decodeFrame(frame) as readonly Message[])
      if (cameIn) this.#came(message);
      else this.#sent(message);
  };

  /** All later changes must be delivered; null: the watch has not begun. */
  get revision(): number | null {
    return this.#revision;
  }

  /** Once an event was delivered, the start is final. */
  end(): void {
    this.#me.frameListeners.delete(this.#onFrame);
  }

  #sent({ id, op, params }: Message): void {
    if (id === undefined || params?.prefix !== this.#prefix) return;
    if (op === "kv.range" && params.countOnly === true) this.#readIds.add(id);
    if (op !== "watch.start") return;
    if (params.from === undefined) this.#ids.add(id);
    else {
      this.#ids.delete(id);
      if (params.from - 1 === this.#readRevision) this.#stands(params.from - 1);
    }
  }

  #came({ id, ok, changes }: Message): void {
    if (id === undefined) return;
    if (this.#readIds.has(id)) this.#readRevision = ok?.revision ?? this.#readRevision;
    if (!this.#ids.has(id)) return;
    if (ok?.revision !== undefined) this.#stands(ok.revision);
    const first = changes?.[0]?.modRevision;
    // The client would not report it.
    if (first !== undefined && this.#revision !== null && first <= this.#revision)
      this.#me.cluster.truth.fail(
        `${this.#me.name}'s watch from now begins at ${this.#revision}, but delivers ${first}`,
      );
  }

  /** A response that the client discards is followed by another one. */
  #stands(revision: number): void {
    const { truth } = this.#me.cluster;
    if (revision < this.#askedAt || revision > truth.revision)
      truth.fail(
        `${this.#me.name}'s watch from now begins at ${revision}, ` +
          `asked for at ${this.#askedAt} and answered at ${truth.revision}`,
      );
    this.#revision = revision;
  }
}
