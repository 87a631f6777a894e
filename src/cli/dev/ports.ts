/**
 * Finds free loopback ports for `holdfast dev --port 0`. The ports lie below the ephemeral range,
 * so that an outgoing connection cannot take a port before the node binds it.
 */
import { createServer } from "node:net";

const LOWEST = 10_000;
const EPHEMERAL_FROM = 32_768;
const ATTEMPTS = 200;

export function isFree(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const probe = createServer();
    probe.once("error", () => resolve(false));
    probe.listen({ port, host: "127.0.0.1", exclusive: true }, () =>
      probe.close(() => resolve(true)),
    );
  });
}

/** Returns `count` distinct ports that are currently free. Throws if there are not enough. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const found = new Set<number>();
  for (let attempt = 0; attempt < ATTEMPTS && found.size < count; attempt += 1) {
    const port = LOWEST + Math.floor(Math.random() * (EPHEMERAL_FROM - LOWEST));
    if (!found.has(port) && (await isFree(port))) found.add(port);
  }
  if (found.size < count)
    throw new Error(`could not find ${count} free ports below 32768 on 127.0.0.1`);
  return [...found];
}
