/** Lets connection attempts share a pending name lookup or request for a token. */

/**
 * A request may hang forever, so a new caller starts another request after this time. The time
 * doubles, because requests cannot be cancelled and would pile up.
 */
const FIRST_PATIENCE_MS = 1_000;
const LONGEST_PATIENCE_MS = 60_000;

/** The first request that finishes serves all callers that are waiting. Nothing is cached. */
export class SharedRequest<T> {
  #waiting: ((result: Promise<T>) => void)[] = [];
  #patienceMs = 0;
  #repeatAtMs = 0;

  get isIdle(): boolean {
    return this.#waiting.length === 0;
  }

  join(nowMs: number, request: () => Promise<T>): Promise<T> {
    if (this.isIdle) [this.#patienceMs, this.#repeatAtMs] = [FIRST_PATIENCE_MS, nowMs];
    const waiting = this.#waiting;
    const joined = new Promise<T>(resolve => waiting.push(resolve));
    if (nowMs < this.#repeatAtMs) return joined;
    this.#repeatAtMs = nowMs + this.#patienceMs;
    this.#patienceMs = Math.min(2 * this.#patienceMs, LONGEST_PATIENCE_MS);
    const result = new Promise<T>(resolve => resolve(request()));
    const finish = (): void => {
      for (const resolve of waiting.splice(0)) resolve(result);
      if (this.#waiting === waiting) this.#waiting = [];
    };
    result.then(finish, finish);
    return joined;
  }
}
