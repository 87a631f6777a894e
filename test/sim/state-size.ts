/**
 * Checks the counted size of the state after every command and entry. Data stays within the limit,
 * everything else stays within the reserve, and coordination is rejected only when its part of the
 * reserve is used up. Stored responses are left out of the sizes, because a client's window always
 * accepts a response. Instead, a write or a lock request gets no new row beyond the reserve.
 */
import {
  type Command,
  type CommandResult,
  responsesCharge,
  type StateMachine,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

const RESERVE = 1 / 16;
const FOR_COORDINATION = 7 / 8;
/** No claim of the workloads, and no lock request for one name, is larger. */
const LARGEST_REQUEST_BYTES = 5_000;
/** Smaller tables of responses always get a new row. */
const SMALL_TABLES_BYTES = 4_096;

const isData = ({ kind }: Command): boolean => kind === "queue.push" || kind === "queue.nack";
/** A put on a lease may write a lock request, which is allowed to use the reserve. */
const isPlainPut = (command: Command): boolean =>
  command.kind === "kv.put" && typeof command.lease !== "string" && command.keepLease !== true;
const isCoordination = ({ kind }: Command): boolean =>
  kind === "lock.acquire" || kind === "queue.claim";
const alwaysSucceeds = (command: Command): boolean =>
  command.kind === "queue.nack" ||
  command.kind === "lock.release" ||
  (command.kind === "queue.ack" && command.puts.length === 0);

export class StateSize {
  readonly #machine: StateMachine;
  readonly #fail: (what: string) => never;
  #last = { contentBytes: 0, totalBytes: 0, rows: 0, tableBytes: 0, entryFormat: 0 };

  constructor(machine: StateMachine, fail: (what: string) => never) {
    this.#machine = machine;
    this.#fail = fail;
  }

  #measure() {
    const state = this.#machine.possiblyHalfApplied;
    const { stateBytes: totalBytes, requestClients, idempotencyKeys } = this.#machine.counters();
    const contentBytes = totalBytes - responsesCharge(state);
    const rows = requestClients + idempotencyKeys;
    const { entryFormat } = state;
    return { contentBytes, totalBytes, rows, tableBytes: state.dedup.bytes, entryFormat };
  }

  answered(command: Command | null, result: CommandResult, again: boolean): void {
    const before = this.#last;
    const now = this.#measure();
    this.#last = now;
    // The first entry of format 8 changes how the existing objects are counted.
    if (command === null || again || before.entryFormat < 8) return;
    const { limits, admittedBytes } = this.#machine.possiblyHalfApplied;
    const limit = limits.maxStateBytes;
    const start = Math.max(limit, admittedBytes);
    // Growth around a rejected command comes from the deadlines that its entry processed first.
    const hasGrown = now.contentBytes > before.contentBytes && result.kind !== "refused";
    if (hasGrown && now.contentBytes > limit && (isData(command) || isPlainPut(command)))
      this.#fail(`${command.kind} made the state ${now.contentBytes} bytes, above its limit`);
    if (hasGrown && now.totalBytes > limit && isCoordination(command))
      sometimes("coordination used the reserve");
    // What the entry has freed before this command is not part of `before`.
    const leastBytes = now.totalBytes - Math.max(0, now.totalBytes - before.totalBytes);
    const isBeyond = leastBytes > start * (1 + RESERVE) + LARGEST_REQUEST_BYTES;
    const adds = isCoordination(command) || isPlainPut(command) || command.kind === "queue.push";
    if (adds && now.rows > before.rows && isBeyond && before.tableBytes > 2 * SMALL_TABLES_BYTES)
      this.#fail(`a response got a new row at ${before.totalBytes} bytes, beyond the reserve`);
    if (result.kind !== "refused" || result.code !== "STATE_FULL") return;
    if (alwaysSucceeds(command)) this.#fail(`${command.kind} was rejected for lack of room`);
    const { budget } = result.details;
    const freeBytes = start * (1 + RESERVE * FOR_COORDINATION) - now.totalBytes;
    const isForSize = budget === "state" || budget === "reserve";
    const names = command.kind === "lock.acquire" ? (command.names?.length ?? 1) : 1;
    if (isCoordination(command) && isForSize && freeBytes > names * LARGEST_REQUEST_BYTES)
      this.#fail(`${command.kind} was rejected, although the reserve has ${freeBytes} bytes left`);
  }

  entryOver(): void {
    this.#last = this.#measure();
    const { entryFormat, limits, admittedBytes } = this.#machine.state;
    const maxBytes = Math.max(limits.maxStateBytes, admittedBytes) * (1 + RESERVE);
    const { contentBytes } = this.#last;
    if (entryFormat >= 8 && contentBytes > maxBytes)
      this.#fail(`the state has ${contentBytes} bytes, more than its limit and its reserve`);
  }
}
