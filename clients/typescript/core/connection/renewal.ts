/**
 * A keep-alive on a connection that the client does not use yet. The keep-alive is sent in
 * the same frame as the hello message, so one round trip both opens the connection and renews the
 * leases.
 */
import { isTransient } from "holdfast-protocol";
import { errorFrom } from "../errors.js";
import { fieldsOf } from "../protocol/parse.js";
import type { Fields } from "../request/call.js";

/** A keep-alive request for the valid leases. */
export interface KeepAlive {
  readonly params: { readonly leases: readonly string[]; readonly stamp: number };
  /** Handles the response to the keep-alive, which extends the leases. */
  onAnswer(ok: Fields): void;
}

export class Renewal {
  /** `retry` stands for a temporary error, and `rejected` for a permanent error. */
  state: "pending" | "answered" | "retry" | "rejected" = "pending";
  readonly #id: number;
  readonly #keepAlive: KeepAlive;

  /** `id` is a request id that the client uses for nothing else. */
  constructor(id: number, keepAlive: KeepAlive) {
    this.#id = id;
    this.#keepAlive = keepAlive;
  }

  get request(): object {
    return { id: this.#id, op: "lease.keepalive", params: this.#keepAlive.params };
  }

  get leases(): readonly string[] {
    return this.#keepAlive.params.leases;
  }

  /**
   * Handles the response if it is among `messages`, and returns true if it is a success. Throws
   * MessageError if the response is invalid.
   */
  receive(messages: readonly unknown[]): boolean {
    if (this.state !== "pending") return false;
    const response = messages
      .map(message => fieldsOf(message, "a message"))
      .find(({ id }) => id === this.#id);
    if (response === undefined) return false;
    if (response.ok === undefined) {
      const { code } = errorFrom(fieldsOf(response.error, "an error"));
      this.state = isTransient(code) ? "retry" : "rejected";
      return false;
    }
    this.#keepAlive.onAnswer(fieldsOf(response.ok, "an answer"));
    this.state = "answered";
    return true;
  }
}
