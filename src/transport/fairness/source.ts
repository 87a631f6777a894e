/**
 * Identifies a client connection for fair scheduling, and applies backpressure to the connection.
 */
import type { Source } from "../../base/fair-queue.js";
import { Account } from "../memory/account.js";

export type { Source };

/**
 * The reasons to stop reading from a connection:
 * - `input`: earlier input is still queued.
 * - `parsing`: the iteration's budget for parsing is used up.
 * - `responses`: the client is not reading its responses.
 * - `identity`: the client's credentials are being checked.
 * - `service`: too many requests are in progress.
 * - `upgrade`: a protocol upgrade is waiting for earlier responses.
 */
export type PauseReason = "input" | "parsing" | "responses" | "identity" | "service" | "upgrade";

export interface Pausable {
  pause(): unknown;
  resume(): unknown;
}

interface ClientOptions {
  readonly address: string;
  /** The common name in the client's certificate, if a trusted CA signed the certificate. */
  readonly certificate?: string | undefined;
  readonly connection: object;
  /** The stream to pause. Absent for HTTP/2, where each stream is paused separately. */
  readonly readable?: Pausable;
  /** If absent, the connection is not charged to the node's memory budget. */
  readonly account?: Account | undefined;
}

export class ClientSource implements Source {
  readonly address: string;
  readonly certificate: string | undefined;
  readonly connection: object;
  readonly account: Account;
  readonly #readable: Pausable | undefined;
  readonly #reasons = new Set<PauseReason>();

  constructor({ address, certificate, connection, readable, account }: ClientOptions) {
    this.address = address;
    this.certificate = certificate;
    this.connection = connection;
    this.account = account ?? new Account(address);
    this.#readable = readable;
  }

  isPausedFor(reason: PauseReason): boolean {
    return this.#reasons.has(reason);
  }

  /** Adds or removes a reason to pause. Reading resumes when no reason is left. */
  pause(reason: PauseReason, paused: boolean): void {
    if (paused) this.#reasons.add(reason);
    else if (!this.#reasons.delete(reason)) return;
    if (this.#reasons.size > 0) this.#readable?.pause();
    else this.#readable?.resume();
  }
}
