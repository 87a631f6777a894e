/** Sends requests to a node over HTTP, and records them with their responses. */

/** @typedef {ReturnType<typeof recorderFor>} Recorder */
/** @typedef {(path: string, body: any) => Promise<any>} Send */

/** @param {() => Promise<boolean>} condition */
export async function until(condition) {
  for (let tries = 0; tries < 600; tries++) {
    if (await condition().catch(() => false)) return;
    await new Promise(resolve => setTimeout(resolve, 50));
  }
  throw new Error("the condition was not met within 30 s");
}

/** @param {string} url */
export function recorderFor(url) {
  /** @type {(path: string, body: any, key?: string) => Promise<{ status: number, body: any }>} */
  async function call(path, body, key) {
    const headers = key === undefined ? {} : { "idempotency-key": key };
    const response = await fetch(`${url}/v1/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    return { status: response.status, body: await response.json() };
  }

  const writes = /** @type {any[]} */ ([]);
  /**
   * Writes with an idempotency key, so that a retry must get the same response.
   * @type {Send}
   */
  async function write(path, body) {
    const key = `write-${writes.length}`;
    const answer = await call(path, body, key);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    writes.push({ path, body, key, answer: answer.body });
    return answer.body;
  }

  const waits = /** @type {any[]} */ ([]);
  /**
   * Sends a lock request that must wait. It is polled, so its first response says that it waits.
   * @type {Send}
   */
  async function wait(path, body) {
    const key = `wait-${waits.length}`;
    const request = { ...body, waitMs: 3_600_000, pollMs: 20 };
    const answer = await call(path, request, key);
    if (answer.body.waiting !== true) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    waits.push({ path, body: request, key, name: body.name ?? body.names[0] });
  }

  /**
   * Sends no idempotency key, because the response contains a secret or is not stored.
   * @type {Send}
   */
  async function done(path, body) {
    const answer = await call(path, body);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  return { url, call, write, wait, done, writes, waits };
}
