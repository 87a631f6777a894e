/**
 * Checks that whatever is granted to a live lease reaches its holder or is given back. A lock, a
 * run or an item that no client knows about would stay taken for as long as its lease is renewed.
 *
 * The log tells which request a grant belongs to, and the client's frames tell whether that request
 * was answered. Faults can delay a response for any length of time, so the check counts only the
 * time in which the client keeps receiving other frames from a healthy node.
 */
import { isTransient } from "holdfast-protocol";
import { decodeMsgpack } from "../../src/api/websocket/msgpack.js";
import {
  type CommandResult,
  requestKeyOf,
  requestStatus,
  type StateMachine,
} from "../../src/state/index.js";

/** A longer gap between frames counts as this long, because the client may have been cut off. */
const MAX_GAP_MS = 700;
/** These limits exceed the time in which a healthy node must answer a write (health.ts). */
const DELIVERED_MS = 2_000;
const SLOW_DELIVERED_MS = 5_000;

/** The parts of the truth that this check reads. */
export interface Grants {
  readonly isSlow: boolean;
  readonly machine: StateMachine;
  readonly items: { isClaimed(token: number): boolean };
  fail(what: string): never;
}

interface Unanswered {
  readonly what: string;
  readonly state: () => "granted" | "waiting" | "entryEnded";
  /** The counted time since the grant, or null if the count has not begun. */
  dueForMs: number | null;
}

interface Message {
  readonly id?: number;
  readonly ok?: unknown;
  readonly error?: { readonly code: string };
  readonly hello?: { readonly client?: string };
}

/** The requests of one client that have taken effect and have not been answered. */
export class Recipient {
  readonly #name: string;
  readonly #grants: Grants;
  readonly #unanswered = new Map<number, Unanswered>();
  /** The requests that the log has shown before. Their later results are stored responses. */
  readonly #seen = new Set<number>();
  #receivedMs = 0;

  constructor(name: string, grants: Grants) {
    this.#name = name;
    this.#grants = grants;
  }

  answeredInLog(number: number, result: CommandResult): void {
    if (this.#seen.has(number)) return;
    const unanswered = this.#unansweredOf(result);
    if (unanswered === null) return;
    this.#seen.add(number);
    this.#unanswered.set(number, unanswered);
  }

  #unansweredOf(result: CommandResult): Unanswered | null {
    const grants = this.#grants;
    if (result.kind === "claimed" && result.count > 0) {
      const { token } = result;
      const state = () => (grants.items.isClaimed(token) ? "granted" : "entryEnded");
      return { what: `the item with token ${token}`, state, dueForMs: null };
    }
    if (result.kind !== "granted" && result.kind !== "waiting") return null;
    const key = requestKeyOf(result);
    return {
      what: key,
      state: () => requestStatus(grants.machine.state, key).kind,
      dueForMs: null,
    };
  }

  /** Restarts the count, because the client has to resend its requests first. */
  interrupted(): void {
    for (const one of this.#unanswered.values()) one.dueForMs = null;
  }

  /** `isServing` is true if the node that sent the frame must answer writes promptly. */
  received(frame: Uint8Array, nowMs: number, isServing: boolean): void {
    const gapMs = Math.min(nowMs - this.#receivedMs, MAX_GAP_MS);
    this.#receivedMs = nowMs;
    let isDue = false;
    for (const [number, one] of this.#unanswered) {
      const state = one.state();
      if (state === "entryEnded") this.#unanswered.delete(number);
      if (state === "granted") isDue = true;
    }
    if (!isDue) return;
    for (const message of decodeMsgpack(frame) as readonly Message[]) this.#read(message);
    if (!isServing) this.interrupted();
    const limitMs = this.#grants.isSlow ? SLOW_DELIVERED_MS : DELIVERED_MS;
    for (const one of this.#unanswered.values()) {
      if (one.state() !== "granted") continue;
      one.dueForMs = one.dueForMs === null ? 0 : one.dueForMs + gapMs;
      if (one.dueForMs > limitMs)
        this.#grants.fail(`${one.what} was granted to ${this.#name}, which never received it`);
    }
  }

  #read({ id = 0, ok, error }: Message): void {
    if (ok !== undefined) this.#unanswered.delete(id);
    // With small limits a node can stay overloaded. The client then holds back its other requests.
    if (error !== undefined && isTransient(error.code)) this.interrupted();
  }
}

export class Deliveries {
  readonly #grants: Grants;
  readonly #byClient = new Map<string, Recipient>();

  constructor(grants: Grants) {
    this.#grants = grants;
  }

  /** Returns the recipient for a connection, given the first frame that the client has sent. */
  greeted(name: string, frame: Uint8Array): Recipient {
    const [first] = decodeMsgpack(frame) as readonly Message[];
    const client = first?.hello?.client ?? this.#grants.fail(`${name} sent no client ID`);
    const recipient = this.#byClient.get(client) ?? new Recipient(name, this.#grants);
    this.#byClient.set(client, recipient);
    recipient.interrupted();
    return recipient;
  }

  /** Called with the result of each command in the log. */
  answered(client: string, number: number, result: CommandResult): void {
    this.#byClient.get(client)?.answeredInLog(number, result);
  }
}
