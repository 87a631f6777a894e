/**
 * The start of a node, during which it replays its log while Raft is already running. Simulated
 * logs are short, so a scenario can stretch the replay to the seconds that a real log takes.
 */

import { Reader, Writer } from "../../src/base/codec.js";
import type { ReplicatedLog } from "../../src/log/port/index.js";
import { TAKEN, writeTaken } from "../../src/replica/kernel/proposals/streams.js";
import { RPC, readRpc } from "../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import type { Process } from "./process.js";

/** A longer pause would cost the node its leadership. */
const MAX_ENTRY_MS = 50;

export interface ReplayOptions {
  /** How long the replay takes, if the log has enough entries. Default: no time. */
  readonly replayMs?: number;
  /** The node rejects forwarded commands during the replay, without losing its term. */
  readonly rejectsCommands?: boolean;
}

export class Replay {
  readonly #process: Process;
  readonly #log: ReplicatedLog;
  readonly #options: ReplayOptions;
  #entryMs: number | null = null;
  #isOver = false;

  constructor(process: Process, log: ReplicatedLog, options: ReplayOptions) {
    this.#process = process;
    this.#log = log;
    this.#options = options;
  }

  /** Charges the process for an entry that it has just applied. */
  applied(): void {
    const { replayMs } = this.#options;
    if (this.#isOver || replayMs === undefined) return;
    const { commitIndex, appliedIndex } = this.#log.status();
    this.#entryMs ??= Math.min(MAX_ENTRY_MS, replayMs / (1 + commitIndex - appliedIndex));
    this.#process.waitFor(this.#entryMs);
  }

  /** The rejection of this request, or null if the replica is to handle the request. */
  rejection(request: Uint8Array): Uint8Array | null {
    if (this.#isOver || this.#options.rejectsCommands !== true) return null;
    const code = readRpc(new Reader(nodeBytes, request));
    if (code !== RPC.propose && code !== RPC.openStream) return null;
    return writeTaken(new Writer(nodeBytes, 16), TAKEN.notLeader, 0);
  }

  end(): void {
    this.#isOver = true;
  }
}
