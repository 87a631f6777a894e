/**
 * Translates the deadline of a new grant or claim from cluster time to the client's clock.
 *
 * A client cannot know how long a response has travelled, so the deadline is stated relative to two
 * earlier moments that the client does know: the sending of the request, and the newest stamp on
 * the connection. Cluster time never runs faster than real time. One reading of the form "at this
 * moment, the cluster time was at most that value" therefore gives a lower bound for any deadline.
 *
 * The entry that contains the call's own command provides such a reading for free, because the
 * leader stamped the entry after this node proposed the command. If that reading would cost the
 * holder too much of its time, for example after a long wait, the node asks the leader instead.
 */
import type { ResultOf } from "holdfast-protocol";
import type { HoldDeadline } from "../../../state/index.js";
import { linearizable } from "../../kernel/calls/call.js";
import type { ClientConnection, ClientStamp } from "../../kernel/calls/connection.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { blameFields } from "../../kernel/results/views.js";
import { CLUSTER_TIME } from "../leases/methods.js";

export type DeadlineField = Pick<ResultOf<"queue.extend">, "deadline">;

/** Clients count only this share of a duration, because clock rates may differ. */
const CLOCK_RATE = 0.99;
/** A reading is good enough if it costs the holder at most this share of its time. */
const ACCEPTED_LOSS = 1 / 20;
const NONE: DeadlineField = {};

interface TimedCall {
  readonly core: ReplicaCore;
  readonly connection: ClientConnection;
}

export class DeadlineTiming {
  readonly #call: TimedCall;
  readonly #arrivedMs: number;
  /** When the reading was requested, on this node's clock. */
  #readAtMs: number;
  /** The cluster time at `#readAtMs` was at most this value. Infinity if there is no reading. */
  #clusterMs = Number.POSITIVE_INFINITY;
  /** The newest stamp that had arrived at `#readAtMs`. */
  #stamp: ClientStamp | null;

  /** `arrivedMs` is when the request arrived. It also counts as the time of the first proposal. */
  constructor(call: TimedCall, arrivedMs: number) {
    this.#call = call;
    this.#arrivedMs = arrivedMs;
    this.#readAtMs = arrivedMs;
    this.#stamp = call.connection.stamp;
  }

  /** Must be called before each later proposal of the call. */
  proposing(nowMs: number): void {
    this.#readAtMs = nowMs;
    this.#stamp = this.#call.connection.stamp;
  }

  /** Must be called while the call's own command is being applied. */
  applied(): void {
    this.#clusterMs = this.#call.core.machine.clusterTimeMs;
  }

  /** Whether the holder would lose a noticeable part of its time without a `refresh`. */
  isStale(deadline: HoldDeadline | null): boolean {
    if (deadline === null) return false;
    const { core, connection } = this.#call;
    const { clusterTimeMs } = core.machine;
    if (this.#clusterMs > clusterTimeMs) return true;
    // Without a stamp, the client must count from the first attempt of a resent request.
    if (this.#stamp === null && connection.stamp !== null) return true;
    const elapsedMs = core.time.nowMs() - this.#readAtMs;
    const lossMs = elapsedMs - CLOCK_RATE * (clusterTimeMs - this.#clusterMs);
    return lossMs > ACCEPTED_LOSS * (deadline.endsMs - clusterTimeMs);
  }

  /** Calls `done` immediately, or after a `refresh` if the reading is stale. */
  whenFresh(deadline: HoldDeadline | null, done: () => void): void {
    if (this.isStale(deadline)) this.refresh(done);
    else done();
  }

  /** Takes a new reading from the leader. If no leader answers, the old reading stays in use. */
  refresh(done: () => void): void {
    const { core } = this.#call;
    // The barrier waits until there is a leader again.
    const retry = (): void => linearizable({ core, fail: done }, () => this.#ask(done, done));
    // The request goes through the outbox, because an entry may be in the middle of being applied.
    const deliver = (): void => core.gate.run(() => this.#ask(done, retry));
    core.outbox.post({ deliver });
  }

  #ask(done: () => void, failed: () => void): void {
    const { core, connection } = this.#call;
    const readAtMs = core.time.nowMs();
    const { stamp } = connection;
    const isSent = core.rpc.callLeader(CLUSTER_TIME, true, clusterMs => {
      if (clusterMs === null) {
        failed();
        return;
      }
      this.#readAtMs = readAtMs;
      this.#stamp = stamp;
      this.#clusterMs = clusterMs;
      done();
    });
    if (!isSent) failed();
  }

  /** Returns the `deadline` field of the response. */
  field(deadline: HoldDeadline | null): DeadlineField {
    if (deadline === null) return NONE;
    const { machine } = this.#call.core;
    const { reason, endsMs } = deadline;
    const after = (atMs: number): number =>
      Math.max(0, this.#readAtMs - atMs + endsMs - this.#clusterMs);
    const stamp = this.#stamp;
    return {
      deadline: {
        reason,
        inMs: Math.max(0, endsMs - machine.clusterTimeMs),
        afterRequestMs: after(this.#arrivedMs),
        ...(stamp === null ? {} : { stamp: stamp.stamp, afterStampMs: after(stamp.arrivedMs) }),
        ...blameFields(deadline),
      },
    };
  }
}
