/** docs/PERFORMANCE.md and README.md show the figures of the files in bench/results. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { documents } from "../../bench/documents.js";
import {
  DOCUMENT_RESULTS,
  figures,
  headline,
  readResult,
  resultFile,
  withFigures,
} from "../../bench/publish/page.js";
import { PARTS } from "../../bench/publish/parts.js";
import { measuredCommit, writeResult } from "../../bench/result-file.js";
import { ROOT, read } from "../tidy/repository.js";

const RESULTS = join(ROOT, "bench/results");
const page = read("docs/PERFORMANCE.md");

function folderWith(files: Readonly<Record<string, unknown>>, folder?: string): string {
  const root = folder ?? mkdtempSync(join(tmpdir(), "holdfast-figures-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  for (const [path, content] of Object.entries(files))
    writeResult("", content as object, join(root, path));
  return root;
}

describe("the published figures", () => {
  test("match the result files, on the page and in the README", () => {
    const advice = "npm run bench -- docs regenerates it";
    expect(page, advice).toBe(withFigures(page, figures(RESULTS)));
    const readme = read("README.md");
    expect(readme, advice).toBe(withFigures(readme, headline(RESULTS)));
  });

  test("all come from one commit and one machine", () => {
    const origins = PARTS.map(({ name }) => {
      const run = readResult(RESULTS, name);
      expect(run?.commit, name).toMatch(/^[0-9a-f]{8}$/);
      return { commit: run?.commit, ...run?.machine, load: null };
    });
    expect(origins).toEqual(origins.map(() => origins[0]));
  });

  test("name the version of every other system", () => {
    for (const { name, peers } of PARTS)
      for (const peer of peers)
        expect(readResult(RESULTS, name)?.peers?.[peer], `${peer} in ${name}`).toMatch(/^\d/);
  });

  test("leave no result file unused", () => {
    const used = [...PARTS.map(({ name }) => name), ...DOCUMENT_RESULTS, "distant"].map(resultFile);
    expect(readdirSync(RESULTS).filter(file => !used.includes(file))).toEqual([]);
  });

  test("are not joined by hand-written times, rates or ratios", () => {
    const measurement = /\d(\/s|%| ?(µs|ms|s|times|per second)\b)/g;
    expect(withFigures(page, "").match(measurement)).toBeNull();
  });
});

describe("the generator", () => {
  const run = {
    at: "2026-01-01T00:00:00Z",
    commit: "0123abcd",
    command: "npm run bench",
    machine: { cpu: "abacus", cores: 2, memoryGib: 4, node: "v20.19.0", load: 0.12 },
    durationS: 60,
  };
  const report = { p50Ms: 1, p99Ms: 2, errors: 0 };
  const holdfast = { ...report, perSecond: 2_500 };
  const load = {
    ...run,
    peers: { etcd: "3.7.4" },
    lines: [
      {
        shape: { workload: "put", workers: 256, connections: 8 },
        reports: { holdfast, etcd: { ...report, perSecond: 1_000 } },
        rates: { holdfast: [2_500, 2_400, 3_000], etcd: [900, 1_000, 1_500] },
      },
      {
        shape: { workload: "get", workers: 1, connections: 1 },
        reports: { holdfast },
        rates: { holdfast: [2_500] },
      },
    ],
  };
  const ms = { median: 50, least: 20, most: 90 };
  const failover = { ...run, kills: 3, withoutServiceMs: ms, everyClientMs: ms, gapAtReturnMs: ms };

  test("shows ratios and versions, and names the parts that were not measured", () => {
    const written = figures(folderWith({ "load.json": load }));
    expect(written).toContain(
      "| `put` | 256 | 8 | 2,500/s, 1.00 / 2.00 ms | 1,000/s, 1.00 / 2.00 ms | 2.4 (2.0 to 2.8) |",
    );
    expect(written).toContain("| `get` | 1 | 1 | 2,500/s, 1.00 / 2.00 ms | – | – |");
    expect(written).toContain("| 2026-01-01 | 0123abcd | 0.1 | 60 s | etcd 3.7.4 |");
    expect(written).toContain("`npm run bench -- all failover`");
  });

  test("begins with the core operations by interface, and reports a row that failed", () => {
    const rounds = (...rates: number[]) => rates.map(perSecond => ({ perSecond }));
    const line = (face: string, operation: string, callers: number) => ({
      interface: face,
      operation,
      callers,
      holdfast: rounds(400, 500, 900),
      rival: rounds(500, 250, 300),
    });
    const lines = [line("python", "get", 1), line("typescript", "election", 2)];
    const core = { ...run, lines, failures: ["go get (one) failed: 2 operations failed"] };
    const written = figures(folderWith({ "core.json": core }));
    expect(written.match(/^## .*/m)?.[0]).toBe("## Core operations");
    expect(written).toContain("| Operation | TypeScript | Python |");
    expect(written).toContain("| `get` | – | 2,000 µs | – |");
    expect(written).toContain("| `election` | 500/s | – |");
    expect(written).toContain("| `get` | – | ≈ 2.0 (0.80 to 3.0) | – |");
    expect(written).toContain("go get (one) failed");
  });

  test("gives the ratio of queue rates its range", () => {
    const [holdfast, bullmq] = [
      [30, 20, 40],
      [10, 10, 10],
    ].map(push => ({ push, work: push }));
    const rates = { ...run, rates: { holdfast, bullmq } };
    expect(figures(folderWith({ "queue-rates.json": rates }))).toContain(
      "| push | 30/s | 10/s | 3.0 (2.0 to 4.0) |",
    );
  });

  test("does not show a latency of zero if no write has finished", () => {
    const writes = { count: 3, p50Ms: 1, p99Ms: 2 };
    const newConnections = { count: 0, p50Ms: 0, p99Ms: 0 };
    const steady = { writes, newConnections, lost: [], errors: [] };
    const mixed = { ...run, seconds: 6, phases: [{ beside: "a flood", steady, terms: 0 }] };
    expect(figures(folderWith({ "mixed.json": mixed }))).toContain(
      "| a flood | 1.0 / 2.0 | no write finished |",
    );
  });

  test("states the date, the commit and the hardware in the README", () => {
    const written = headline(folderWith({ "load.json": load, "failover.json": failover }));
    expect(written).toContain("| write a key | 2,500/s, p99 2 ms | 1,000/s, p99 2 ms |");
    expect(written).toMatch(/2026-01-01 at commit 0123abcd, on one machine: 2 cores \(abacus\)/);
  });

  test("summarises the trials of silent faults, and quotes the worst direct one in the README", () => {
    const trial = (route: string, ms: number, lost: number, system = "holdfast") => {
      const [quick, slow] = [100, ms].map(one => ({ ms: one, isOpen: one > 9_000 }));
      const client = { write: quick, lock: quick, wait: quick, watch: quick, holdersPerTtl: 3 };
      const clients = [client, { ...client, lock: slow }].map(one => ({ ...one, lost: [lost] }));
      return { name: "leader-vanishes", route, system, noiseMs: ms / 10, clients };
    };
    const trials = [
      ...[trial("list", 1_700, 0), trial("list", 1_100, 1), trial("list", 1_300, 0)],
      ...[trial("haproxy", 3_000, 0), trial("list", 9_900, 0, "etcd")],
    ];
    const folder = folderWith({
      "load.json": load,
      "failover.json": failover,
      "silent-faults.json.gz": { ...run, rounds: 3, discarded: 2, trials },
    });
    expect(figures(folder)).toContain(
      "| list | 0.1 / 0.1 s | 1.3 / 1.7 s | 0.1 / 0.1 s | 0.1 / 0.1 s | 2/0/0/0 of 18 | 110 to 170 ms |",
    );
    expect(figures(folder)).toContain("**on etcd** | list | 0.1 / 0.1 s | >9.9 / >9.9 s |");
    expect(figures(folder)).toContain("were repeated: 2.");
    expect(headline(folder)).toContain("within 1.7 s (the worst of 3 trials)");
  });

  test.each([
    ["commit", { commit: "4567abcd" }],
    ["machine", { machine: { ...run.machine, cores: 4 } }],
  ])("warns if a result comes from another %s", (_, other) => {
    const folder = folderWith({ "load.json": load, "failover.json": { ...failover, ...other } });
    for (const written of [figures(folder), headline(folder)])
      expect(written).toContain("different commits or machines");
  });

  test("rejects a page without markers", () => {
    expect(() => withFigures("no markers", "")).toThrow("markers");
  });
});

test.each([2_000, 20_000])(
  "the documents of %i bytes differ, and contain non-ASCII text",
  bytes => {
    const all = documents(bytes);
    expect(new Set(all).size).toBe(all.length);
    for (const text of all) {
      expect(Buffer.byteLength(JSON.stringify(JSON.parse(text)))).toBe(bytes);
      expect(text.length).toBeLessThan(bytes);
    }
  },
);

test("a result names the last commit that changed code, and marks uncommitted code", () => {
  const clone = folderWith({ "src/a.ts": 1 });
  const identity = ["-c", "user.name=a", "-c", "user.email=a@example.com"];
  const git = (...args: string[]): string =>
    execFileSync("git", [...identity, ...args], { cwd: clone, encoding: "utf8" });
  const commit = (): void => {
    git("add", ".");
    git("commit", "--quiet", "--no-gpg-sign", "--message=change");
  };
  git("init", "--quiet");
  commit();
  const first = git("rev-parse", "HEAD").slice(0, 8);
  folderWith({ "bench/results/load.json": 1, "README.md": 1, "src/README.md": 1 }, clone);
  expect(measuredCommit(clone)).toBe(first);
  commit();
  expect(measuredCommit(clone)).toBe(first);
  folderWith({ "src/b.ts": 1 }, clone);
  expect(measuredCommit(clone)).toBe(`${first}-dirty`);
});
