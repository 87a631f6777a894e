/** The followers of examples/partitions, in TypeScript, Python and Go, share one set. */
import { join } from "node:path";
import { connect } from "holdfast-client";
import { expect, onTestFinished, test } from "vitest";
import { runOrThrow } from "../../scripts/test/commands.js";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";
import { Cluster } from "./harness/cluster.js";
import { Program } from "./harness/program.js";

const SOURCE = "examples/partitions/follower";
const GO = "node_modules/.cache/holdfast-go/follower.bin";
const PROGRAMS = { js: `${SOURCE}.js`, py: `${SOURCE}.py`, go: GO };
const COUNT = 64;

interface Write {
  readonly position: number;
  readonly token: number;
}

const build = ["-C", "clients/go", "build", "-o", join(ROOT, GO), join(ROOT, `${SOURCE}.go`)];
await runOrThrow([pathOf("go"), ...build], { env: GO_BUILD });

test("partitions pass on through a deployment, a crash, a freeze and a leader failure, and no former owner writes", async () => {
  const cluster = await Cluster.start(3);
  onTestFinished(() => cluster.close());
  const hf = connect(cluster.endpoints, { timeoutMs: 60_000, quiet: true });
  onTestFinished(() => hf.close());
  const feeds = hf.partitions("feeds", { count: COUNT });

  const fleet = new Map<string, Program>();
  const start = (name: string, path: string): void => {
    const worker = new Program(path, [name], { HOLDFAST_ENDPOINTS: cluster.endpoints.join() });
    onTestFinished(() => worker.kill());
    fleet.set(name, worker);
  };
  const remove = (name: string): Program => {
    const worker = fleet.get(name) as Program;
    fleet.delete(name);
    return worker;
  };
  /** Waits until the fleet holds even shares, and each owner has written. Returns the grants. */
  const balanced = () =>
    cluster.until(`${[...fleet.keys()]} work on even shares`, async () => {
      const { workers, unowned } = await feeds.inspect();
      expect(workers.map(({ owner }) => owner).sort()).toEqual([...fleet.keys()].sort());
      expect(unowned).toEqual([]);
      for (const { held, assigned } of workers) {
        expect(held).toEqual(assigned);
        expect(Math.abs(held.length - COUNT / fleet.size)).toBeLessThan(1);
      }
      const written = new Set<number>();
      for await (const { value } of hf.kv.list({ prefix: "positions/" }))
        written.add((JSON.parse(value) as Write).token);
      const grants = [];
      for await (const { holders } of hf.locks({ prefix: "feeds/" })) grants.push(...holders);
      return grants.length === COUNT && grants.every(({ token }) => written.has(token)) && grants;
    });

  const languages = Object.entries(PROGRAMS);
  for (const [language, path] of languages) start(`old-${language}`, path);
  await balanced();
  for (const [language, path] of languages) {
    start(language, path);
    const old = remove(`old-${language}`);
    expect(await old.stop(), old.said).toBe(0);
    await balanced();
  }

  // A worker of each language freezes while a fourth worker crashes.
  start("crashing", GO);
  start("spare", GO);
  const former = (await balanced()).filter(({ owner }) => owner !== "spare");
  const frozen = languages.map(([name]) => [name, remove(name)] as const);
  for (const [, worker] of frozen) worker.signal("SIGSTOP");
  await remove("crashing").kill();
  await balanced();
  for (const heldBy of former) {
    const late = hf.kv.put("positions/0", "{}", { heldBy });
    await expect(late).rejects.toMatchObject({ code: "NOT_HELD" });
  }
  for (const [name, worker] of frozen) {
    worker.signal("SIGCONT");
    fleet.set(name, worker);
  }
  await balanced();

  await (await cluster.leader()).kill();
  expect(await remove("spare").stop()).toBe(0);
  await balanced();
  for (const worker of fleet.values()) expect(await worker.stop(), worker.said).toBe(0);

  await hf.kv.put("positions/end", "");
  const latest = new Map<string, Write>();
  for await (const { key, value } of hf.kv.watch({ prefix: "positions/", from: 1 })) {
    if (key === "positions/end") break;
    const write = JSON.parse(value) as Write;
    const before = latest.get(key) ?? { position: 0, token: 0 };
    expect(write.token, key).toBeGreaterThanOrEqual(before.token);
    // An owner may repeat its own write after an unknown outcome.
    if (write.token > before.token) expect(write.position, key).toBe(before.position + 1);
    latest.set(key, write);
  }
  expect(latest.size).toBe(COUNT);
});
