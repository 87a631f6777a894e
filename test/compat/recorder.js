/** Sends requests to a node over HTTP, and records them with their responses. */

export async function until(condition) {
  for (let tries = 0; tries < 600; tries++) {
    if (await condition().catch(() => false)) return;
    await new Promise(resolve => setTimeout(resolve, 50));
  }
  throw new Error("did not come about within 30 s");
}

export function recorderFor(url) {
  async function call(path, body, key) {
    const headers = key === undefined ? {} : { "idempotency-key": key };
    const response = await fetch(`${url}/v1/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    return { status: response.status, body: await response.json() };
  }

  /** Writes under an idempotency key: repeated, each must get the same response. */
  const writes = [];
  async function write(path, body) {
    const key = `write-${writes.length}`;
    const answer = await call(path, body, key);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    writes.push({ path, body, key, answer: answer.body });
    return answer.body;
  }

  /** A lock request that waits: it is polled, so its first response says that it does. */
  const waits = [];
  async function wait(path, body) {
    const key = `wait-${waits.length}`;
    const request = { ...body, waitMs: 3_600_000, pollMs: 20 };
    const answer = await call(path, request, key);
    if (answer.body.waiting !== true) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    waits.push({ path, body: request, key, name: body.name ?? body.names[0] });
  }

  /** Without a key: the response has a secret, or is not kept. */
  async function done(path, body) {
    const answer = await call(path, body);
    if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  return { url, call, write, wait, done, writes, waits };
}
