/** A data directory of each release opens completely, and its clients continue where they were. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Holdfast } from "../e2e/cli/holdfast.js";
import { Cluster } from "../e2e/harness/cluster.js";

interface Asked {
  readonly path: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly key?: string;
  readonly status?: number;
  readonly answer?: Readonly<Record<string, unknown>>;
}
interface Content {
  readonly held: { readonly key: string; readonly token: number };
  readonly waits: readonly (Asked & { readonly name: string })[];
  readonly claims: readonly { readonly key: string; readonly token: number }[];
  readonly writes: readonly Asked[];
  readonly reads: readonly Asked[];
  /** The changes below `data/`; since 0.2.0. */
  readonly history?: readonly unknown[];
}

const RELEASES = new URL("releases/", import.meta.url);
const releases = readdirSync(RELEASES)
  .filter(file => file.endsWith(".json"))
  .map(file => file.slice(0, -".json".length));

/** Fields that change with time, and the text of errors, which may be reworded between releases. */
const PASSING = new Set([
  "message",
  "endsInMs",
  "graceMs",
  "remainingMs",
  "heldMs",
  "sinceMs",
  "waitingMs",
  "waitedMs",
  "requestId",
  "oldestMs",
  "ageMs",
  "dueInMs",
  "progressMs",
]);

/** The time since the last keep-alive is known only to the running leader, and is not stored. */
const NOT_STORED = "aliveMs";

/** Without those fields, and only with fields that the release had: later ones are additions. */
function likeThen(now: unknown, then: unknown): unknown {
  if (Array.isArray(now) && Array.isArray(then)) return now.map((one, i) => likeThen(one, then[i]));
  if (typeof now !== "object" || now === null || typeof then !== "object" || then === null) {
    return now;
  }
  const fields = then as Readonly<Record<string, unknown>>;
  return Object.fromEntries(
    Object.entries(now)
      .filter(([name]) => name in fields && name !== NOT_STORED)
      .map(([name, value]) => [name, PASSING.has(name) ? "…" : likeThen(value, fields[name])]),
  );
}

describe.each(releases)("the data directory of release %s", release => {
  const content = JSON.parse(readFileSync(new URL(`${release}.json`, RELEASES), "utf8")) as Content;
  let cluster: Cluster;
  const post = ({ path, body, key }: Asked) => {
    const [node] = cluster.nodes;
    return node!.post(`/v1/${path}`, body, key === undefined ? {} : { "idempotency-key": key });
  };

  beforeAll(async () => {
    cluster = await Cluster.plan(1);
    const archive = fileURLToPath(new URL(`${release}.tar.gz`, RELEASES));
    execFileSync("tar", ["-xzf", archive, "-C", cluster.directory]);
    cluster.nodes[0]!.start();
    await cluster.ready();
  });
  afterAll(() => cluster.close());

  test("has every key, lease, holder, waiter, setting and scheduled run", async () => {
    for (const read of content.reads) {
      const { status, body } = await post(read);
      const what = `${read.path} ${JSON.stringify(read.body)}`;
      expect({ what, status, body: likeThen(body, read.answer) }).toEqual({
        what,
        status: read.status,
        body: likeThen(read.answer, read.answer),
      });
    }
  });

  const { history } = content;
  if (history !== undefined)
    test("has the history of its keys", async () => {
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
    node.start();
    await cluster.ready();
    expect((await post({ path: "kv/get", body: { key: "data/new" } })).body).toMatchObject({
      modRevision: body.revision,
    });
  });
});

const BACKUPS = readdirSync(RELEASES).filter(file => file.endsWith(".backup.gz"));

/** What a restore keeps as it was; revisions and leases go on from later numbers. */
const KEPT = /^(kv.range (?!.*countOnly)|queue.items|sequence|job.get|user.list|role|token.list)/;

test.each(BACKUPS)("the backup %s is restored with everything in it", async name => {
  const content = JSON.parse(
    readFileSync(new URL(name.replace(".backup.gz", ".json"), RELEASES), "utf8"),
  ) as Content;
  const cluster = await Cluster.plan(1);
  try {
    const [node] = cluster.nodes;
    const backup = gunzipSync(readFileSync(new URL(name, RELEASES)));
    const restored = new Holdfast(
      [
        "backup",
        "restore",
        "-",
        "--name=n1",
        `--data-dir=${node!.dataDirectory}`,
        "--keep-sequences",
      ],
      { input: backup },
    );
    expect(await restored.ended).toMatchObject({ code: 0 });
    node!.start();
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
});

const codeOf = (body: Record<string, unknown>) => (body.error as { code?: string })?.code;

/** The fields that identify the created object. */
const first = ({ key, token, lease, revision, deleted }: Readonly<Record<string, unknown>>) => ({
  key,
  token,
  lease,
  revision,
  deleted,
});
