/**
 * Tracks what one connection has waiting at the gate, so that a closed connection leaves nothing
 * there except its calls, which the waiting room limits. Otherwise, a client that keeps connecting
 * and disconnecting could fill the heap while the gate is closed.
 */
import type { Cancel } from "../../../base/ports.js";
import type { Failure } from "../../coordinator/index.js";
import type { Gate } from "./gate.js";
import { bytesOfParams, type WaitingRoom } from "./room.js";

export class HeldInput {
  readonly #gate: Gate;
  /** The inputs other than calls. The value is true if later calls depend on the input. */
  readonly #inputs = new Map<() => void, boolean>();
  /** The memory of the attachments, which the waiting room counts while the connection has calls. */
  #unchargedBytes = 0;
  #chargedBytes = 0;
  #calls = 0;

  constructor(gate: Gate) {
    this.#gate = gate;
  }

  get hasCalls(): boolean {
    return this.#calls > 0;
  }

  /** Holds back a query, whose only purpose is a response. */
  query(run: () => void): void {
    this.#hold(run, false);
  }

  /** Holds back the attachment of leases, on which later calls depend. */
  attachment(leases: readonly string[], run: () => void): void {
    this.#unchargedBytes += bytesOfParams(leases);
    this.#hold(() => {
      this.#unchargedBytes = 0;
      run();
    }, true);
  }

  /** Holds back a call. Returns a function that withdraws it, or a failure if the room is full. */
  call(room: WaitingRoom, bytes: number, run: () => void): Cancel | Failure {
    const failure = room.enter(bytes + this.#unchargedBytes);
    if (failure !== null) return failure;
    this.#chargedBytes += this.#unchargedBytes;
    this.#unchargedBytes = 0;
    this.#calls++;
    const input = (): void => {
      this.#leave(room, bytes);
      run();
    };
    this.#gate.admit(input);
    return () => {
      this.#gate.withdraw(input);
      this.#unchargedBytes += this.#leave(room, bytes);
    };
  }

  /** Returns the memory of the attachments that the room no longer counts. */
  #leave(room: WaitingRoom, bytes: number): number {
    const attachedBytes = --this.#calls === 0 ? this.#chargedBytes : 0;
    this.#chargedBytes -= attachedBytes;
    room.leave(bytes + attachedBytes);
    return attachedBytes;
  }

  /** Drops the inputs that are of no use to a closed connection. */
  closed(): void {
    for (const [input, isNeeded] of this.#inputs) {
      if (isNeeded && this.hasCalls) continue;
      this.#gate.withdraw(input);
      this.#inputs.delete(input);
    }
  }

  #hold(run: () => void, isNeeded: boolean): void {
    const input = (): void => {
      this.#inputs.delete(input);
      run();
    };
    this.#inputs.set(input, isNeeded);
    this.#gate.admit(input);
  }
}
