/**
 * Lets concurrent scrapes share one rendering, which takes milliseconds even on an empty node. One
 * rendering is in progress at a time, and its scrapes share one buffer. A scrape that arrives after
 * a rendering has begun waits for the next rendering, so that its figures are never older than the
 * request.
 */
import type { ApiContext } from "../api/context.js";
import { TimeBudget } from "../base/time-budget.js";
import type { Failure } from "../replica/coordinator/index.js";

/** A scrape keeps waiting after its connection has closed, so connection limits do not suffice. */
const MAX_WAITING = 1_000;

export const TOO_MANY_SCRAPES: Failure = {
  code: "OVERLOADED",
  message: `limit of ${MAX_WAITING} concurrent requests for metrics reached; retry later`,
  details: { limit: MAX_WAITING },
};

type Respond = (result: Buffer | Error) => void;

export class Scrapes {
  readonly #clock: ApiContext["clock"];
  readonly #render: () => Promise<string>;
  /** The scrapes that wait for the next rendering. */
  #next: Respond[] = [];
  /** The number of scrapes that have not been answered, including those in `#next`. */
  #waiting = 0;

  constructor({ clock }: Pick<ApiContext, "clock">, render: () => Promise<string>) {
    this.#clock = clock;
    this.#render = render;
  }

  /** Returns false if too many scrapes are waiting. Otherwise `respond` is called once, later. */
  add(respond: Respond): boolean {
    if (this.#waiting >= MAX_WAITING) return false;
    this.#next.push(respond);
    if (this.#waiting++ === 0) this.#renderSoon();
    return true;
  }

  /** Waits for a later iteration, so that the other requests of this iteration can join. */
  #renderSoon(): void {
    this.#clock.after(0, () => {
      const scrapes = this.#next;
      this.#next = [];
      this.#render().then(
        text => this.#answer(scrapes, Buffer.from(text)),
        (cause: unknown) =>
          this.#answer(scrapes, cause instanceof Error ? cause : new Error(`${cause}`)),
      );
    });
  }

  #answer(scrapes: Respond[], result: Buffer | Error): void {
    const wake = (): void => void this.#clock.after(0, () => this.#answer(scrapes, result));
    const budget = new TimeBudget(this.#clock, "scrapes", wake);
    while (scrapes.length > 0) {
      if (!budget.take()) return;
      scrapes.shift()?.(result);
      this.#waiting--;
    }
    if (this.#waiting > 0) this.#renderSoon();
  }
}
