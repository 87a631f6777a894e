/** An empty Redis on loopback, mocked or real. */
import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import RedisMock from "ioredis-mock";
import { pathOf } from "../../scripts/test/programs.js";
import { freePorts } from "../e2e/harness/ports.js";
import { until } from "../e2e/harness/until.js";

export interface RedisUnderTest {
  /** A separate client, as another process would have it. */
  client(): Redis;
  stop(): Promise<void>;
}

/**
 * Every mock listens to the state that all share; a test has more of them than Node's warning
 * limit.
 */
const MANY = 100;

/** `host` selects one of several servers. */
export async function mockRedis(host = "127.0.0.1"): Promise<RedisUnderTest> {
  EventEmitter.defaultMaxListeners = MANY;
  // Mocks of one address share their data; this address is the test file's own.
  const port = 6379 + Number(process.env.VITEST_POOL_ID ?? 0);
  const clients: Redis[] = [];
  return {
    client() {
      const client = new RedisMock({ host, port });
      clients.push(client);
      return client;
    },
    async stop() {
      for (const client of clients) client.disconnect();
    },
  };
}

export async function realRedis(): Promise<RedisUnderTest> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-redis-"));
  const [port = 0] = await freePorts(1);
  const flags = ["--port", `${port}`, "--bind", "127.0.0.1", "--dir", directory, "--save", ""];
  const server = spawn(pathOf("redis"), flags, { stdio: "ignore" });
  const clients: Redis[] = [];
  const client = (): Redis => {
    const made = new Redis(port, "127.0.0.1");
    made.on("error", () => {}); // it dials again by itself
    clients.push(made);
    return made;
  };
  const stop = async (): Promise<void> => {
    for (const made of clients) made.disconnect();
    await ended(server);
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const first = client();
    await until("Redis to answer", async () => (await first.ping()) === "PONG");
  } catch (error) {
    await stop();
    throw error;
  }
  return { client, stop };
}

async function ended(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = once(server, "exit");
  server.kill("SIGKILL");
  await exit;
}
