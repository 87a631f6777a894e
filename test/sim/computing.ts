/**
 * The cost of a node's computing, in milliseconds of a usual machine: the records that its state
 * examines, and the bytes and frames that it receives and sends. Costs only count where the node's
 * process is slow (`process.ts`).
 */
import { StateMachine } from "../../src/state/index.js";
import { spend } from "./process.js";

/** One unit of the state's own work count: a record examined. */
const WORK_MS = 0.25 / 1_000;
/** To check, copy, encode and decode one byte. */
const BYTE_MS = 10 / 1_000_000;
/** To receive or send one piece of any length. */
const PIECE_MS = 5 / 1_000;

export const applyMs = (work: number, bytes: number): number => work * WORK_MS + bytes * BYTE_MS;

export const transferMs = (bytes: number): number => PIECE_MS + bytes * BYTE_MS;

/**
 * Reads have no effect outside of the machine, so they are charged here, to the process that runs
 * them. The simulator itself calls none of these.
 */
const { range, readTxn } = StateMachine.prototype;

StateMachine.prototype.range = function (query) {
  const result = range.call(this, query);
  if (result.kind === "range") {
    const looksAtAll = query.sortBy !== undefined && query.sortBy !== "key";
    spend((looksAtAll ? result.count : result.records.length) * WORK_MS);
  }
  return result;
};

StateMachine.prototype.readTxn = function (command) {
  const result = readTxn.call(this, command);
  spend(this.workOfEntry * WORK_MS);
  return result;
};
