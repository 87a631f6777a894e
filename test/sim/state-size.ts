/**
 * Checks the counted size of the state after every command and entry. Data stays within the limit,
 * and everything else stays within the reserve. Stored responses are left out of these sizes,
 * because a client's window always accepts a response.
 *
 * Runs without faults also check two tight bounds. Coordination is rejected only when its part of
 * the reserve is used up, and a write or a lock request gets no new row of responses beyond the
 * reserve.
 */
import {
  type Change,
  type Command,
  type CommandResult,
  responsesCharge,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import type { Truth } from "./truth.js";

const RESERVE = 1 / 16;
const FOR_COORDINATION = 7 / 8;
/** No claim of the workloads, and no lock request for one name, is larger. */
const LARGEST_REQUEST_BYTES = 5_000;
/** Smaller tables of responses always get a new row. */
const SMALL_TABLES_BYTES = 4_096;
/** A longer lease without an owner counts as data. */
const MAX_SESSION_TTL_MS = 60_000;
/** A lock request with a larger value counts as data. */
const MAX_REQUEST_VALUE_BYTES = 4_096;

const isCoordination = (command: Command): boolean =>
  (command.kind === "lock.acquire" && (command.value ?? "").length <= MAX_REQUEST_VALUE_BYTES) ||
  command.kind === "queue.claim" ||
  (command.kind === "lease.grant" && command.ttlMs <= MAX_SESSION_TTL_MS);
const alwaysSucceeds = (command: Command): boolean =>
  command.kind === "queue.nack" ||
  command.kind === "lock.release" ||
  (command.kind === "queue.ack" && command.puts.length === 0);

interface Size {
  readonly contentBytes: number;
  readonly totalBytes: number;
  readonly rows: number;
  readonly tableBytes: number;
}

export class StateSize {
  readonly #truth: Truth;
  /** The size when the current command began, or null if a stored response answers it. */
  #before: Size | null = null;
  #hasWrittenRequest = false;

  constructor(truth: Truth) {
    this.#truth = truth;
    // An entry's deadlines change the size before its first command, and no event separates them.
    const { applying } = truth.machine.possiblyHalfApplied as unknown as {
      applying: { beginCommand(user: number, namespace: string): void };
    };
    const begin = applying.beginCommand.bind(applying);
    applying.beginCommand = (user, namespace) => {
      this.#before = this.#measure();
      this.#hasWrittenRequest = false;
      begin(user, namespace);
    };
  }

  #measure(): Size {
    const { machine } = this.#truth;
    const state = machine.possiblyHalfApplied;
    const { stateBytes: totalBytes, requestClients, idempotencyKeys } = machine.counters();
    const contentBytes = totalBytes - responsesCharge(state);
    const rows = requestClients + idempotencyKeys;
    return { contentBytes, totalBytes, rows, tableBytes: state.dedup.bytes };
  }

  wrote({ record }: Change): void {
    if (record !== null && record.request !== null) this.#hasWrittenRequest = true;
  }

  answered(command: Command | null, result: CommandResult): void {
    const truth: Truth = this.#truth;
    const before = this.#before;
    this.#before = null;
    const { entryFormat, limits, admittedBytes } = truth.machine.possiblyHalfApplied;
    if (command === null || before === null || entryFormat < 8) return;
    const { kind } = command;
    const now = this.#measure();
    const limit = limits.maxStateBytes;
    // A put on a lease may write a lock request, which is allowed to use the reserve.
    const addsData = kind === "queue.push" || (kind === "kv.put" && !this.#hasWrittenRequest);
    const hasGrown = now.contentBytes > before.contentBytes;
    if (hasGrown && now.contentBytes > limit && (addsData || kind === "queue.nack"))
      truth.fail(`${kind} made the state ${now.contentBytes} bytes, above its limit`);
    if (hasGrown && now.totalBytes > limit && isCoordination(command))
      sometimes("coordination used the reserve");
    const isFull = result.kind === "refused" && result.code === "STATE_FULL";
    if (isFull && alwaysSucceeds(command)) truth.fail(`${kind} was rejected for lack of room`);
    if (!truth.isCalm) return;

    const start = Math.max(limit, admittedBytes);
    const leastBytes = Math.min(before.totalBytes, now.totalBytes);
    const isBeyond = leastBytes > start * (1 + RESERVE) + LARGEST_REQUEST_BYTES;
    const getsRow = now.rows > before.rows && before.tableBytes > 2 * SMALL_TABLES_BYTES;
    if ((addsData || isCoordination(command)) && getsRow && isBeyond)
      truth.fail(`a response got a new row at ${leastBytes} bytes, beyond the reserve`, "bound");
    if (!isFull || !isCoordination(command)) return;
    const { budget } = result.details;
    // Earlier responses can be dropped after the command has been rejected.
    const usedBytes = Math.max(before.totalBytes, now.totalBytes);
    const freeBytes = start * (1 + RESERVE * FOR_COORDINATION) - usedBytes;
    const names = command.kind === "lock.acquire" ? (command.names?.length ?? 1) : 1;
    if ((budget === "state" || budget === "reserve") && freeBytes > names * LARGEST_REQUEST_BYTES)
      truth.fail(`${kind} was rejected, although the reserve has ${freeBytes} bytes left`, "bound");
  }

  entryOver(): void {
    const { entryFormat, limits, admittedBytes } = this.#truth.machine.state;
    const maxBytes = Math.max(limits.maxStateBytes, admittedBytes) * (1 + RESERVE);
    const { contentBytes } = this.#measure();
    if (entryFormat >= 8 && contentBytes > maxBytes)
      this.#truth.fail(`the state has ${contentBytes} bytes, more than its limit and its reserve`);
  }
}
