/**
 * `partition.observe` reports a worker's share. Each event contains the whole share, so the stream
 * buffers nothing for a slow client and needs no history. The watch hub runs the stream, which
 * therefore has the limits, back-pressure and permission checks of a watch.
 */
import type { ParamsOf } from "holdfast-protocol";
import type { PartitionWorker } from "../../../state/index.js";
import type { Handler, PendingCall } from "../../kernel/calls/call.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { startStream } from "../watch/start.js";
import { WatchStream } from "../watch/watch-stream.js";

/** Encoding this many indexes costs about as much as encoding one change of a key. */
const INDEXES_PER_EVENT = 32;

/** The topic of a share's streams. No write matches it, because keys never contain U+0100. */
export const shareTopic = (name: string, lease: string): string => `${name}\u0100${lease}`;

class ShareStream extends WatchStream {
  override readonly needsHistory = false;
  readonly #core: ReplicaCore;
  readonly #params: ParamsOf<"partition.observe">;
  /** The record that was last reported, or null before the first event. */
  #reported: PartitionWorker | undefined | null = null;

  constructor(
    { core, connection, context, params }: PendingCall<"partition.observe">,
    nextRevision: number,
  ) {
    const key = shareTopic(params.name, params.lease);
    super(core.watches, connection, { key }, context.id ?? 0, nextRevision);
    this.#core = core;
    this.#params = params;
  }

  override get extraEvents(): number {
    return 1 + (this.#reported?.partitions.length ?? 0) / INDEXES_PER_EVENT;
  }

  caughtUp(revision: number): void {
    const { name, lease } = this.#params;
    const worker = this.#core.machine.state.partitions.worker(name, lease);
    if (worker === this.#reported) return;
    this.#reported = worker;
    const partitions = worker?.partitions ?? [];
    this.push({ event: "share", id: this.id, revision, joined: worker !== undefined, partitions });
  }

  changed(): void {}

  quiet(): void {}
}

export const observeShare: Handler<"partition.observe"> = call =>
  startStream(call, 0, next => new ShareStream(call, next));
