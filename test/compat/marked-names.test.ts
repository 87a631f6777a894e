/**
 * Release 0.12.0 drops the byte order mark of a long name in TypeScript. Whichever release
 * the node and the clients run, a name must reach the same lock or key as before, or be rejected.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { BUNDLED_CLIENT, type Program, startTypeScript } from "../e2e/bytes/program.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { programsOf } from "./released.js";

const marked = (bytes: number, start = "") => `\ufeff${start.padEnd(bytes - 3, "x")}`;
const ask = async (program: Program, ...words: Parameters<Program["ask"]>) =>
  String(await program.ask(...words));

const COMBINATIONS = ["old at old", "old at new", "new at old", "new at new"] as const;

describe("beside release 0.12.0", () => {
  const programs = {} as Record<(typeof COMBINATIONS)[number], Program>;
  let cluster: Cluster;
  let oldClient: string;

  beforeAll(async () => {
    const { server, client } = await programsOf(RELEASES.find(one => one.version === "0.12.0")!);
    oldClient = client;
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

  test.each([65, 300])("a new client or node rejects a name of %i bytes", async bytes => {
    const name = marked(bytes);
    expect(await ask(programs["old at old"], "lock", name)).toBe("held");
    await programs["old at old"].ask("put", name, "old");
    for (const other of COMBINATIONS.slice(1)) {
      const program = programs[other];
      for (const command of ["lock", "put", "get", "push"])
        expect(await ask(program, command, name), `${command}, ${other}`).toBe("rejected");
      // Removing the mark, as the error advises, leads to the same lock and key.
      expect(await ask(program, "lock", name.slice(1)), other).toBe("busy");
      expect(await ask(program, "get", name.slice(1)), other).toBe("old");
    }
  });

  test("an old client with exact names keeps its lock through either node", async () => {
    const name = marked(65, "exact");
    for (const node of cluster.nodes) {
      const exact = startTypeScript(node.url, oldClient, { HOLDFAST_EXACT_NAMES: "true" });
      onTestFinished(() => void exact.close());
      expect(await ask(exact, "lock", name)).toBe("held");
      expect((await node.post("/v1/lock/acquire", { name, ttlMs: 15_000 })).status).toBe(409);
      expect(await ask(exact, "unlock")).toBe("released");
    }
  });

  describe.each(COMBINATIONS)("a client that is %s", first => {
    test.each([43, 44, 64])("excludes all others from a name of %i bytes", async bytes => {
      const name = marked(bytes, first);
      expect(await ask(programs[first], "lock", name)).toBe("held");
      for (const other of COMBINATIONS.filter(one => one !== first))
        expect(await ask(programs[other], "lock", name), other).toBe("busy");
      expect(await ask(programs[first], "unlock")).toBe("released");
      expect(await ask(programs["new at new"], "lock", name)).toBe("held");
    });

    test("writes a key of 64 bytes that all others find", async () => {
      const key = marked(64, `key of ${first}`);
      await programs[first].ask("put", key, first);
      for (const other of COMBINATIONS) expect(await ask(programs[other], "get", key)).toBe(first);
    });

    test("reads the value that it has stored, so that it can compare the value", async () => {
      const value = marked(200);
      await programs[first].ask("put", first, value);
      const stored = await ask(programs["new at old"], "get", first);
      expect(stored).toBe(value);
      expect(await ask(programs[first], "get", first)).toBe(stored);
    });
  });
});
