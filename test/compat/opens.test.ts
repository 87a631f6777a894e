/**
 * The data of each release opens completely, and its clients continue where they were. So does this
 * version's data in the last release, as long as the upgrade has not been finalized.
 */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { PEER_RELEASES } from "../../scripts/test/peer-releases.js";
import { Holdfast } from "../e2e/cli/holdfast.js";
import { Cluster } from "../e2e/harness/cluster.js";
import { freePorts } from "../e2e/harness/ports.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { variations } from "../effort.js";
import {
  type Asked,
  type Content,
  expectSameResponses,
  likeThen,
  post as postTo,
} from "./recorded.js";
import { programsOf } from "./released.js";

/** Recorded data, and the programs that must read it. */
interface Recording {
  /** The path of the files, without an extension. */
  readonly path: string;
  readonly server: string;
  readonly backupCommand: readonly string[];
}

const RELEASES = fileURLToPath(new URL("releases/", import.meta.url));
const MAKE = fileURLToPath(new URL("make.js", import.meta.url));

const RECORDED = readdirSync(RELEASES)
  .flatMap(file => file.match(/.+(?=\.json\.gz$)/) ?? [])
  .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));

/** The suite `node20` tests the runtime's file access, which is the same for every release. */
const isWanted = (release: string): boolean =>
  process.env.TEST_SECOND_RUNTIME !== "1" || release === RECORDED[0] || release === RECORDED.at(-1);

const UPGRADES = RECORDED.filter(isWanted).map(release => ({
  title: `this version reads ${release}`,
  // The first release had no backups, and its recording contains no history.
  isFirst: release === "0.1.0",
  prepare: async (): Promise<Recording> => ({
    path: join(RELEASES, release),
    server: PROGRAMS.server,
    backupCommand: [PROGRAMS.cli, "backup"],
  }),
}));

// A rollback runs old code, so one runtime is enough.
const ROLLBACKS = (process.env.TEST_SECOND_RUNTIME === "1" ? [] : variations(PEER_RELEASES)).map(
  release => ({
    title: `${release.version} reads this version's format ${release.format}`,
    isFirst: false,
    async prepare(directory: string): Promise<Recording> {
      const folder = join(directory, "recording");
      mkdirSync(folder);
      const { server, offline } = await programsOf(release);
      const env = { ...process.env, PORTS: (await freePorts(2)).join() };
      const words = [MAKE, PROGRAMS.server, "current", folder, server];
      await promisify(execFile)(process.execPath, words, { env });
      return { path: join(folder, "current"), server, backupCommand: [offline, "backup"] };
    },
  }),
);

const CASES = [...UPGRADES, ...ROLLBACKS];

describe.each(CASES)("$title", ({ prepare, isFirst }) => {
  let recording: Recording;
  let content: Content;
  let cluster: Cluster;
  const post = (asked: Asked) => postTo(cluster.nodes[0]!, asked);

  beforeAll(async () => {
    cluster = await Cluster.plan(1);
    recording = await prepare(cluster.directory);
    content = JSON.parse(
      gunzipSync(readFileSync(`${recording.path}.json.gz`)).toString(),
    ) as Content;
    execFileSync("tar", ["-xzf", `${recording.path}.tar.gz`, "-C", cluster.directory]);
    cluster.nodes[0]!.start(recording.server);
    await cluster.ready();
  });
  afterAll(() => cluster.close());

  test("has every key, lease, holder, waiter, setting and scheduled run", async () => {
    await expectSameResponses(cluster.nodes[0]!, content.reads);
  });

  if (!isFirst)
    test("has the history of its keys", async () => {
      const history = content.history!;
      const [node] = cluster.nodes;
      const from = content.writes[0]?.answer?.revision;
      const response = await fetch(`${node!.url}/v1/watch?prefix=data/&from=${from}`);
      const events: unknown[] = [];
      let text = "";
      for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
        text += piece;
        const blocks = text.split("\n\n");
        text = blocks.pop() ?? "";
        for (const block of blocks) {
          const data = /^data: (.*)$/m.exec(block)?.[1];
          if (data !== undefined && !/^event: /m.test(block)) events.push(JSON.parse(data));
        }
        if (events.length >= history.length) break;
      }
      expect(likeThen(events, history)).toEqual(likeThen(history, history));
    });

  test("gives a repeated request its first response, and does nothing twice", async () => {
    const revision = async () => (await cluster.nodes[0]!.status()).revision;
    const before = await revision();
    for (const write of content.writes) {
      const { status, body } = await post(write);
      const what = `${write.path} ${write.key}`;
      // A grant that has ended since is reported as such.
      if (status !== 200) expect({ what, code: codeOf(body) }).toEqual({ what, code: "NOT_HELD" });
      else expect({ what, ...first(body) }).toEqual({ what, ...first(write.answer ?? {}) });
    }
    expect(await revision()).toBe(before);
  });

  test("keeps a finished run closed, and the present one claimed", async () => {
    const [done, failed] = [1_700_000_000_000, 1_700_000_060_000];
    const claim = async (slot: number) => {
      const { body } = await post({
        path: "slot/claim",
        body: { job: "digest", slot, ttlMs: 5_000 },
      });
      return codeOf(body);
    };
    expect(await claim(done)).toBe("SLOT_CLOSED");
    expect(await claim(failed)).toBe("SLOT_CLOSED");
    expect(await claim(1_700_000_120_000)).toBe("SLOT_TAKEN");
  });

  test("grants a lock to its waiters, in order, with greater tokens", async () => {
    const waits = content.waits.filter(({ name }) => name === "jobs/42");
    expect(waits.length).toBe(2);
    let { key, token } = content.held;
    for (const wait of waits) {
      expect((await post({ path: "lock/release", body: { key } })).body.released).toBe(true);
      const { status, body } = await post({ ...wait, body: { ...wait.body, pollMs: 20_000 } });
      expect({ status, waiting: body.waiting }).toEqual({ status: 200 });
      expect(body.token).toBeGreaterThan(token);
      ({ key, token } = body as unknown as Content["held"]);
    }
  });

  test("accepts new writes, and opens again with them", async () => {
    const node = cluster.nodes[0]!;
    const { body } = await post({ path: "kv/put", body: { key: "data/new", value: "1" } });
    await node.kill();
    node.start(recording.server);
    await cluster.ready();
    expect((await post({ path: "kv/get", body: { key: "data/new" } })).body).toMatchObject({
      modRevision: body.revision,
    });
  });

  if (!isFirst)
    test("restores the backup with everything in it", () => expectRestore(recording, content));
});

/** What a restore keeps as it was; revisions and leases go on from later numbers. */
const KEPT = /^(kv.range (?!.*countOnly)|queue.items|sequence|job.get|user.list|role|token.list)/;

async function expectRestore({ path: files, server, backupCommand }: Recording, content: Content) {
  const cluster = await Cluster.plan(1);
  try {
    const [node] = cluster.nodes;
    const backup = gunzipSync(readFileSync(`${files}.backup.gz`));
    const restored = new Holdfast(
      ["restore", "-", "--name=n1", `--data-dir=${node!.dataDirectory}`, "--keep-sequences"],
      { input: backup, command: [process.execPath, ...backupCommand] },
    );
    expect(await restored.ended).toMatchObject({ code: 0 });
    node!.start(server);
    await cluster.ready();
    const reads = content.reads.filter(({ path, body }) =>
      KEPT.test(`${path} ${JSON.stringify(body)}`),
    );
    expect(reads.length).toBeGreaterThan(8);
    for (const { path, body, answer = {} } of reads) {
      // A restore cancels requests, because those times may have run after the backup.
      const { revision: _, requests: _cancelled, ...then } = answer;
      const now = await node!.post(`/v1/${path}`, body);
      expect({ path, ...(likeThen(now.body, then) as object) }).toEqual({
        path,
        ...(likeThen(then, then) as object),
      });
    }
  } finally {
    await cluster.close();
  }
}

const codeOf = (body: Record<string, unknown>) => (body.error as { code?: string })?.code;

/** The fields that identify the created object. */
const first = ({ key, token, lease, revision, deleted }: Readonly<Record<string, unknown>>) => ({
  key,
  token,
  lease,
  revision,
  deleted,
});
