/** `holdfast partitions`: the built program, and a node. */
import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { lives } from "./cli/processes.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
const start = (words: string, ...args: string[]) =>
  new Holdfast(["partitions", ...words.split(" "), ...args], {
    endpoints: cluster.endpoints[0] ?? "",
  });
const run = (words: string) => start(words).ended;
const work = (words: string, script: string) => start(`work ${words} -- sh -c`, script);
const json = async (words: string): Promise<unknown> =>
  JSON.parse((await run(`--json ${words}`)).out);

beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(() => cluster.close());

test("two workers share a set, which can be inspected and then forgotten", async () => {
  const script = `trap 'echo "saved $HOLDFAST_PARTITION"; exit' TERM
    echo "$HOLDFAST_PARTITION/$HOLDFAST_PARTITION_COUNT $HOLDFAST_FENCING_TOKEN"; sleep 600 & wait`;
  const a = work("feeds --count 3 --settle 0 --owner a", script);
  const tokens = await Promise.all([0, 1, 2].map(at => a.printed(new RegExp(`${at}/3 (\\d+)`))));
  // The CRC-32 of this key is 0xcbf43926.
  expect(await json("locate feeds 123456789")).toMatchObject({ index: 0xcbf43926 % 3, owner: "a" });
  const b = work("feeds --count 3 --owner b --json", script);
  const index = Number(await b.printed(/(\d)\/3/));
  expect(await a.printed(/saved (\d)/)).toBe(`${index}`);
  expect(Number(await b.printed(/ (\d+)/))).toBeGreaterThan(Number(tokens[index]));
  expect((await run("show feeds")).out).toMatch(
    new RegExp(`\na +\\w+ +2 .*\nb +\\w+ +1 +${index}\n$`),
  );
  expect((await run("forget feeds")).code).toBe(4);
  expect((await run("work feeds --count 4 -- true")).code).toBe(4);
  for (const worker of [a, b]) {
    worker.signal("SIGTERM");
    expect((await worker.ended).code).toBe(0);
  }
  expect(b.err).toContain('"event":"partition-stopped"');
  expect(await json("list feeds")).toMatchObject([{ count: 3, workers: 0, unowned: 3 }]);
  expect((await run("forget feeds")).code).toBe(0);
  expect((await run("show feeds")).code).toBe(1);
});

test.each([
  ["SIGTERM", "--grace 300ms"],
  ["SIGKILL", "--ttl 4s"],
  ["SIGSTOP", "--ttl 4s"],
] as const)(
  "after %s, a CMD that ignores SIGTERM is dead before its lock is free",
  async (signal, flags) => {
    const client = connect(cluster.endpoints);
    onTestFinished(() => client.close());
    const worker = work(`${signal} --count 1 ${flags}`, "trap '' TERM; sleep 600 & echo $!; wait");
    const pid = Number(await worker.printed(/(\d+)/));
    worker.signal(signal);
    await client.lock(`${signal}/0`).acquire();
    expect(lives(pid)).toBe(false);
  },
);

test("a break kills CMD without the grace period, and CMD restarts with a new token", async () => {
  const client = connect(cluster.endpoints);
  onTestFinished(() => client.close());
  const script = "trap '' TERM; sleep 600 & echo $! $HOLDFAST_FENCING_TOKEN; wait";
  const worker = work("broken --count 1 --ttl 4s --grace 30m", script);
  const [pid = 0, token = 0] = (await worker.printed(/(.+)\n/)).split(" ").map(Number);
  const next = client.lock("broken/0").acquire();
  const broken = client.call("lock.break", { name: "broken/0", token, why: "a test" });
  const held = await next;
  expect(lives(pid)).toBe(false);
  await Promise.all([broken, held.release()]);
  expect(Number(await worker.printed(/\n\d+ (\d+)/))).toBeGreaterThan(token);
});

test("a CMD that exits is restarted without its background processes", async () => {
  const worker = work("exits --count 1", "sleep 600 & echo $!");
  expect(lives(Number(await worker.printed(/(\d+)\n\d+/)))).toBe(false);
  await until("the message", () => worker.err.includes("will restart because CMD exited with 0"));
});

test("a worker that cannot start CMD leaves the set", async () => {
  expect((await run("work missing --count 2 -- /no/such/program")).code).toBe(127);
  expect(await json("list missing")).toMatchObject([{ workers: 0, unowned: 2 }]);
});
