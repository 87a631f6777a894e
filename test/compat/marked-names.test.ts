/**
 * Release 0.10.0 drops the byte order mark of a long name in TypeScript. Its programs must keep
 * their exclusion and their keys, whichever release the node and the other clients run.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { BUNDLED_CLIENT, type Program, startTypeScript } from "../e2e/bytes/program.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { programsOf } from "./released.js";

const marked = (bytes: number, start = "") => `\ufeff${start.padEnd(bytes - 3, "x")}`;
const ask = async (program: Program, ...words: Parameters<Program["ask"]>) =>
  String(await program.ask(...words));

const COMBINATIONS = ["old at old", "old at new", "new at old", "new at new"] as const;
const programs = {} as Record<(typeof COMBINATIONS)[number], Program>;
let cluster: Cluster;

beforeAll(async () => {
  const { server, client } = await programsOf(RELEASES.find(one => one.version === "0.10.0")!);
  cluster = await Cluster.plan(2);
  const [oldNode, newNode] = cluster.nodes as [Node, Node];
  oldNode.start(server);
  newNode.start();
  await cluster.ready();
  for (const name of COMBINATIONS) {
    const { url } = name.endsWith("old") ? oldNode : newNode;
    programs[name] = startTypeScript(url, name.startsWith("old") ? client : BUNDLED_CLIENT);
  }
});
afterAll(async () => {
  await Promise.all(Object.values(programs).map(program => program.close()));
  await cluster.close();
});

describe.each(COMBINATIONS)("a client that is %s", first => {
  test.each([43, 44, 64, 65, 300])("excludes all others from a name of %i bytes", async bytes => {
    const name = marked(bytes, first);
    expect(await ask(programs[first], "lock", name)).toBe("held");
    for (const other of COMBINATIONS.filter(one => one !== first))
      expect(await ask(programs[other], "lock", name), other).toBe("busy");
    // Between these lengths, only the key of the grant is long enough to lose its mark.
    const cannotRelease = first === "old at old" && bytes >= 44 && bytes <= 64;
    expect(await ask(programs[first], "unlock")).toBe(cannotRelease ? "lost" : "released");
    expect(await ask(programs["new at new"], "lock", name)).toBe(cannotRelease ? "busy" : "held");
  });

  test.each([64, 65])("writes a key of %i bytes that all others find", async bytes => {
    const key = marked(bytes, `key of ${first}`);
    await programs[first].ask("put", key, first);
    for (const other of COMBINATIONS) expect(await ask(programs[other], "get", key)).toBe(first);
  });

  test("reads the value that it has stored, so that it can compare the value", async () => {
    const value = marked(200);
    await programs[first].ask("put", first, value);
    const stored = await ask(programs["new at old"], "get", first);
    expect(stored).toBe(first.startsWith("old") ? value.slice(1) : value);
    expect(await ask(programs[first], "get", first)).toBe(stored);
  });
});
