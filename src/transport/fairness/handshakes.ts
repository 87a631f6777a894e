/**
 * Gives the handshakes of new connections a time budget per event-loop iteration. A handshake costs
 * as much as ten keep-alives or more, and thousands arrive at once when another node fails. Raft
 * and the clients that are already connected must not wait for them.
 *
 * This class has no sockets, so the simulator runs it unchanged.
 */

import { FairQueue } from "../../base/fair-queue.js";
import type { Clock, EndOfTurn } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";
import { TimeBudget } from "../../base/time-budget.js";

export interface Handshake {
  readonly address: string;
  /** Whether the connection has passed this queue before, for its TLS handshake. */
  readonly isContinued: boolean;
  /** Whether the client has disconnected. If so, `skip` is called instead of `run`. */
  hasLeft(): boolean;
  skip(): void;
  run(): void;
}

interface HandshakeOptions {
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  /**
   * Calls `next` when the work that the last handshake has started is finished, so that this work
   * counts towards the budget. If absent, handshakes are synchronous.
   */
  readonly afterHandshake?: (next: () => void) => void;
}

export class Handshakes {
  readonly #options: HandshakeOptions;
  /**
   * The handshakes that arrived in this iteration. They wait for the next iteration, because Node
   * reads a client's request in one iteration and the disconnect behind it only in the next.
   */
  #arrived: Handshake[] = [];
  readonly #waiting = new FairQueue<Handshake>();
  /** These go first. Otherwise no client would finish until every client had done its TLS. */
  readonly #continued = new Ring<Handshake>();
  #isScheduled = false;
  #skipped = 0;

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  /** The number of queued handshakes. */
  get size(): number {
    return this.#arrived.length + this.#waiting.size + this.#continued.length;
  }

  /** The number of handshakes that were skipped because their clients had left. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Runs the handshake immediately if no other is queued or has run in this iteration. */
  add(handshake: Handshake): void {
    const isIdle = !this.#isScheduled;
    this.#schedule();
    if (isIdle) this.#serve(handshake);
    else if (handshake.isContinued) this.#continued.push(handshake);
    else this.#arrived.push(handshake);
  }

  #serve(handshake: Handshake): void {
    if (handshake.hasLeft()) {
      this.#skipped += 1;
      handshake.skip();
    } else handshake.run();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.endOfTurn.schedule(() => this.#iterate());
  }

  #iterate(): void {
    const { clock, afterHandshake } = this.#options;
    const budget = new TimeBudget(clock, "handshakes");
    const next = (): void => {
      while (budget.take()) {
        const handshake = this.#continued.shift() ?? this.#waiting.take();
        if (handshake === undefined) break;
        this.#serve(handshake);
        if (afterHandshake === undefined) continue;
        afterHandshake(next);
        return;
      }
      this.#endIteration();
    };
    // The budget must not include the other work at the end of this iteration.
    if (afterHandshake === undefined || this.size === 0) next();
    else afterHandshake(next);
  }

  #endIteration(): void {
    for (const handshake of this.#arrived)
      this.#waiting.push({ address: handshake.address, connection: handshake }, handshake);
    this.#arrived = [];
    this.#isScheduled = false;
    if (this.size > 0) this.#schedule();
  }
}
