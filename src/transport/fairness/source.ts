/** A client's connection: whose share its requests use, and how its client is made to wait. */

export interface Source {
  readonly address: string;
  /** Compared by identity. */
  readonly connection: object;
}

/**
 * `input`: earlier input waits for its turn. `responses`: they are not read. `identity`: it is
 * being checked. `service`: enough requests are in progress. `upgrade`: a change of protocol waits
 * for earlier responses.
 */
export type PauseReason = "input" | "responses" | "identity" | "service" | "upgrade";

export interface Pausable {
  pause(): unknown;
  resume(): unknown;
}

interface ClientOptions {
  readonly address: string;
  /** The common name of the client's certificate, which a trusted CA has signed. */
  readonly certificate?: string | undefined;
  readonly connection: object;
  /** What is paused; absent: each of its streams pauses itself. */
  readonly readable?: Pausable;
}

export class ClientSource implements Source {
  readonly address: string;
  readonly certificate: string | undefined;
  readonly connection: object;
  readonly #readable: Pausable | undefined;
  readonly #reasons = new Set<PauseReason>();

  constructor({ address, certificate, connection, readable }: ClientOptions) {
    this.address = address;
    this.certificate = certificate;
    this.connection = connection;
    this.#readable = readable;
  }

  /** Nothing is read from the connection while there is at least one reason. */
  pause(reason: PauseReason, paused: boolean): void {
    if (paused) this.#reasons.add(reason);
    else if (!this.#reasons.delete(reason)) return;
    if (this.#reasons.size > 0) this.#readable?.pause();
    else this.#readable?.resume();
  }
}
