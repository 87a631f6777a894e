/**
 * Decodes each committed entry independently of the state machine: its time, and which command each
 * result belongs to. So it detects requests that ran twice without relying on the deduplication
 * tables, whose code all nodes share.
 */
import { nodeBytes } from "../../src/server/ports/index.js";
import type { Command, CommandResult } from "../../src/state/index.js";
import { EntryReader } from "../../src/state/index.js";
import { sometimes } from "./coverage.js";

/** The fastest clock rate of a node; clocks are read in whole milliseconds. */
const FASTEST_RATE = 1.005;
const SLACK_MS = 5;

export interface AuditEvents {
  /** True time since the run began; Infinity when nodes' clocks are unreliable. */
  nowMs(): number;
  fail(what: string): never;
  /** The current key of a request that once had this one: it may have been requeued. */
  presentKey(key: string): string;
}

interface Answered {
  readonly command: Command | null;
  readonly again: boolean;
}

export class Audit {
  readonly #events: AuditEvents;
  readonly #reader = new EntryReader(nodeBytes);
  /** The effect of the first execution under this request id. */
  readonly #done = new Map<string, string>();
  /** Requests with a result, by whether they were refused. */
  readonly #answered = { refused: new Set<string>(), done: new Set<string>() };
  /** Of the last entry that carried one. */
  clusterTimeMs = 0;
  #ends = 0;
  #hasCommand = false;

  constructor(events: AuditEvents) {
    this.#events = events;
  }

  /** Called before the entry is applied. */
  entry(index: number, payload: Uint8Array): void {
    this.#ends = 0;
    this.#hasCommand = false;
    if (payload.length === 0 || !this.#reader.open(payload)) return;
    const { clusterTimeMs } = this.#reader;
    if (clusterTimeMs < this.clusterTimeMs)
      this.#events.fail(`cluster time goes back at ${index}: ${clusterTimeMs}`);
    if (clusterTimeMs > this.#events.nowMs() * FASTEST_RATE + SLACK_MS)
      this.#events.fail(`cluster time runs ahead at ${index}: ${clusterTimeMs}`);
    this.clusterTimeMs = clusterTimeMs;
    this.#hasCommand = this.#reader.next();
  }

  /** The command that is being applied, or is next. */
  get command(): Command | null {
    return this.#hasCommand ? this.#reader.command : null;
  }

  leaseEnded(): void {
    this.#ends += 1;
    if (this.#ends === 3) sometimes("several expiries in one entry");
  }

  /**
   * Called once per command, in order. `again`: a request with that id has had this result before,
   * so that this may be the stored response, without a new effect.
   */
  answered(result: CommandResult): Answered {
    if (!this.#hasCommand) this.#events.fail("an answer without a command");
    const { client, number, idempotencyKey, command } = this.#reader;
    if (command !== null) mark(command, result);
    const id = idempotencyKey === "" ? `${client}/${number}` : `key ${idempotencyKey}`;
    this.#once(id, result);
    const same = result.kind === "refused" ? this.#answered.refused : this.#answered.done;
    const again = same.has(id);
    if (id !== "/0") same.add(id);
    this.#hasCommand = this.#reader.next();
    return { command, again };
  }

  #once(id: string, result: CommandResult): void {
    const did = id === "/0" ? null : effectOf(result);
    if (did === null) return;
    const before = this.#done.get(id);
    this.#done.set(id, before ?? did);
    if (before === undefined) return;
    sometimes("answered from the deduplication table");
    if (this.#events.presentKey(before) !== this.#events.presentKey(did))
      this.#events.fail(`one request did two things (${id}: ${before}, then ${did})`);
  }
}

/** The effect of a request that must not happen twice; null if there is none. */
function effectOf(result: CommandResult): string | null {
  switch (result.kind) {
    case "put":
    case "append":
      return `${result.key}@${result.revision}`;
    case "granted":
      return result.grant.key;
    case "pushed":
      return `items ${result.ids.join(" ")}`;
    case "itemCancelled":
      return `item ${result.id} ${result.outcome}`;
    case "claimed":
      // A claim that found nothing may be repeated.
      return result.count === 0 ? null : `claim ${result.token}`;
    case "sequence":
      return `number ${result.first}`;
    case "waiting":
    case "entryEnded":
      return result.key;
    default:
      return null;
  }
}

function mark(command: Command, result: CommandResult): void {
  if (command.kind === "lock.cancel") {
    if (result.kind === "granted") sometimes("grant came before its cancel");
    if (result.kind === "cancelled") sometimes("wait cancelled");
  }
  if (result.kind !== "refused") return;
  if (result.code === "LEASE_EXISTS") sometimes("lease collision");
  if (result.code === "NOT_HELD") sometimes("guarded write refused");
}
