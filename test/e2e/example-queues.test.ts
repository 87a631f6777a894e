/**
 * The examples of work queues and of a registry, run as their pages say, while their processes are
 * killed and suspended.
 */
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { randomStream } from "../../src/base/random.js";
import { Cluster } from "./harness/cluster.js";
import { type PostgresUnderTest, startPostgres } from "./harness/postgres.js";
import { Program } from "./harness/program.js";

let cluster: Cluster;
let client: Client;
let programs: Program[] = [];

beforeAll(async () => {
  cluster = await Cluster.start();
  client = connect(cluster.endpoints);
});
afterEach(async () => {
  await Promise.all(programs.map(program => program.kill()));
  programs = [];
});
afterAll(async () => {
  await client?.close();
  await cluster?.close();
});

function start(path: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
  const endpoints = cluster.endpoints.join();
  const program = new Program(`examples/${path}`, args, { HOLDFAST_ENDPOINTS: endpoints, ...env });
  programs.push(program);
  return program;
}

test("an order keeps its invoice number after the server is killed", async () => {
  const numbers: number[] = [];
  for (const orders of ["ab", "bca"]) {
    const server = start("invoices/server.js", ["0"]);
    const url = await server.says(/listening at (\S+)\n/);
    for (const order of orders) {
      const response = await fetch(`${url}orders/${order}/invoice`, { method: "PUT" });
      numbers.push(((await response.json()) as { number: number }).number);
    }
    await server.kill();
  }
  expect(numbers).toEqual([1, 2, 2, 3, 1]);
});

interface Account {
  readonly total: number;
  readonly orders: readonly string[];
}

test("orders count once and in their order, while workers are killed at random", async () => {
  const seed = Number(process.env.SEED ?? 1);
  const random = randomStream(seed, "kills");
  await client.queue("orders").configure({ retryMs: 50 });
  const worker = (name: string) => start("orders/worker.js", ["--name", name, "--ttl-ms", "1000"]);
  const workers = [worker("w1"), worker("w2"), worker("w3")];
  const customers = ["ada", "grace", "edsger", "barbara"];
  const shop = start("orders/shop.js", ["--orders", "20", ...customers]);
  for (let kills = 0; kills < 3; kills++) {
    const at = random.below(workers.length);
    await workers[at]?.says(/( is done)/);
    await workers[at]?.kill();
    workers[at] = worker(`w${kills + 4}`);
  }
  expect(await shop.exit, `seed ${seed}: ${shop.said}`).toBe(0);
  for (const customer of customers) {
    const account = JSON.parse(
      (await client.kv.get(`accounts/${customer}`))?.value ?? "",
    ) as Account;
    const orders = Array.from({ length: 20 }, (_, i) => `${customer}-${i + 1}`);
    expect(account, `seed ${seed}`).toEqual({ total: 210, orders });
  }
});

test("workers in Python do the same beside one in JavaScript, when one is killed and one stopped", async () => {
  await client.queue("orders").configure({ retryMs: 50 });
  const worker = (name: string) => start("python/worker.py", ["--name", name, "--ttl", "3"]);
  const doomed = worker("p1");
  const stopped = worker("p2");
  await Promise.all([doomed, stopped].map(one => one.says(/(ready)/)));
  const shop = start("orders/shop.js", ["--orders", "10", "alan", "kurt", "emmy"]);
  await doomed.says(/( is ready \(attempt)/);
  await doomed.kill();
  await stopped.says(/(-5 is ready)/);
  start("orders/worker.js", ["--name", "w1", "--ttl-ms", "1000"]);
  expect(await stopped.stop(), stopped.said).toBe(0);
  expect(await shop.exit, shop.said).toBe(0);
  for (const customer of ["alan", "kurt", "emmy"]) {
    const orders = Array.from({ length: 10 }, (_, i) => `${customer}-${i + 1}`);
    const account = (await client.kv.get(`accounts/${customer}`))?.value ?? "";
    expect(JSON.parse(account)).toEqual({ total: 55, orders });
  }
});

test("a lock in Python waits, is renewed, and leaves the queue when its program is interrupted", async () => {
  const lock = client.lock("python/lock");
  const python = () => {
    const env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join() };
    const program = new Program("test/e2e/harness/locked.py", [], env);
    programs.push(program);
    return program;
  };
  const first = await lock.acquire();
  const [waiting, next] = [python(), python()];
  const waiters = async () => (await lock.inspect()).waiters.length;
  await cluster.until("both to wait", async () => (await waiters()) === 2);
  waiting.signal("SIGINT");
  await cluster.until("one to have left", async () => (await waiters()) === 1);
  await first.release();
  expect(Number(await next.says(/has token (\d+)/))).toBeGreaterThan(first.token);
  const heldMs = async () => (await lock.inspect()).holders[0]?.sinceMs ?? 0;
  await cluster.until("more than a TTL to pass", async () => (await heldMs()) > 4500);
  next.signal("SIGINT");
  await next.says(/(still held)/);
  await (await lock.acquire({ waitMs: 10_000 })).release();
});

test("a service in Python counts on when the instance that counts is killed", async () => {
  const service = (name: string) => start("python/service.py", ["--name", name, "--ttl", "2"]);
  const first = service("a");
  const counted = Number(await first.says(/a: (\d+)/));
  const second = service("b");
  await second.says(/(ready)/);
  await first.kill();
  expect(Number(await second.says(/b: (\d+)/))).toBeGreaterThanOrEqual(counted);
  await client.kv.put("conf/step", "1000");
  await second.says(/b: (\d{4})/);
  expect(await second.stop(), second.said).toBe(0);
});

test("a service fails over: callers use the next instance when one is killed", async () => {
  const instance = (name: string) =>
    start("failover/instance.js", ["--name", name, "--ttl-ms", "1000"]);
  const first = instance("a");
  await first.says(/(ready)/);
  const caller = start("failover/caller.js", []);
  await caller.says(/(hello from a)/);
  const second = instance("b");
  await second.says(/(ready)/);
  await first.kill();
  await caller.says(/(hello from b)/);
  expect(await second.stop()).toBe(0);
  await instance("c").says(/(ready)/);
  await caller.says(/(hello from c)/);
  expect(await caller.stop()).toBe(0);
});

describe("with PostgreSQL", () => {
  let database: PostgresUnderTest;
  beforeAll(async () => {
    database = await startPostgres();
  });
  afterAll(() => database?.stop());

  test("an outbox keeps each customer's order through a late commit, a crash and a dead item", async () => {
    const { sql, env } = database;
    const events = client.queue("events");
    await events.configure({ maxAttempts: 1 });
    await sql.file("examples/outbox/schema.sql");
    await sql`alter table statement add constraint outage check (customer <> 'ada' or version < 2)`;
    const relay = () => start("outbox/relay.js", ["--ttl-ms", "2000"], env);
    await sql.begin(async late => {
      await late`call deposit('edsger', 7)`;
      for (const amount of [1, 2, 3])
        for (const customer of ["ada", "grace"]) await sql`call deposit(${customer}, ${amount})`;
      // The row locks hold each relay between its push and its delete.
      await late`select from outbox for update`;
      const doomed = relay();
      await doomed.says(/(pushed 6)/);
      await doomed.kill();
      await relay().says(/(pushed 6)/);
    });
    const consumer = start("outbox/consumer.js", [], env);
    await consumer.says(/(grace 3 is applied)/);
    await consumer.says(/(edsger 1 is applied)/);
    await cluster.until("a dead item", async () => (await events.inspect()).dead > 0);
    expect((await events.groups({ limit: 1 })).groups).toMatchObject([
      { group: "ada", state: "blocked", backlog: 1, error: expect.stringContaining("outage") },
    ]);
    await sql`alter table statement drop constraint outage`;
    await events.requeue("dead", { group: "ada" });
    await consumer.says(/(ada 3 is applied)/);
    await events.push({ customer: "ada", version: 2, amount: 2 }, { group: "ada" });
    await consumer.says(/(ada 2 is a duplicate)/);
    await events.push({ customer: "ada", version: 5, amount: 5 }, { group: "ada" });
    await cluster.until("the gap is found", async () => (await events.inspect()).dead > 0);
    expect((await events.groups({ limit: 1 })).groups[0]?.error).toContain("event 4 of ada");
    expect([...(await sql`table account except table statement`)]).toEqual([]);
    for (const program of programs.slice(1)) expect(await program.stop(), program.said).toBe(0);
  });

  test("invoices have no gap and no duplicate, and a suspended biller changes nothing", async () => {
    const { sql, env } = database;
    const billing = client.queue<{ order: string; amount: number }>("billing");
    await billing.configure({ retryMs: 50 });
    const flags = ["--ttl-ms", "1000"];
    const frozen = start("invoices/biller.js", flags, { ...env, MAKING_MS: "100" });
    await frozen.says(/(ready)/);
    const orders = Array.from({ length: 20 }, (_, i) => ({ value: { order: `o${i}`, amount: i } }));
    await billing.pushAll(orders);
    const late = await frozen.says(/(o0) has number/);
    frozen.signal("SIGSTOP");
    const doomed = start("invoices/biller.js", flags, { ...env, MAKING_MS: "10" });
    await doomed.says(/(has number)/);
    await doomed.kill();
    start("invoices/biller.js", flags, { ...env, MAKING_MS: "10" });
    await cluster.until("all to be billed", async () => {
      const [row] = await sql`select count(*) from invoice`;
      return Number(row?.count) === orders.length;
    });
    const invoices = () => sql`select number, order_id, fence from invoice order by number`;
    const before = await invoices();
    expect(before.map(({ number }) => Number(number))).toEqual(orders.map((_, i) => i + 1));
    frozen.signal("SIGCONT");
    await frozen.says(new RegExp(`(${late} was written by a later one)`));
    expect(await invoices()).toEqual(before);
  });
});
