/** `GET /v1/backup`: a whole file, as fast as it is taken, and not too many at once. */

import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { BackupDecoder } from "../../src/base/backup-format.js";
import { saveBackup } from "../../src/cli/backup/save.js";
import { copyAborted } from "../../src/replica/host/snapshots/held-copies.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { until } from "../e2e/harness/until.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.stop());

const HEADER = {
  clusterId: "00c0ffee00c0ffee",
  node: "one",
  version: "1",
  index: 7,
  revision: rev(12),
  wallMs: 1,
  members: [],
};

/** A state with this many slices, and how many were read. The first `aborts` copies fail. */
function offer(slices: number, isLocalToo = false, aborts = 0) {
  const state = { taken: 0, released: 0 };
  const end = () => (state.released < aborts ? copyAborted("backup") : null);
  node.coordinator.copy = isLocal =>
    isLocal === isLocalToo
      ? {
          ...HEADER,
          next: maxBytes =>
            state.taken === slices ? end() : new Uint8Array(maxBytes).fill(++state.taken),
          release: () => {
            state.released++;
          },
        }
      : { code: "NO_QUORUM", message: "it is the other that was wanted" };
  return state;
}

const open = (path = "/v1/backup"): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => {
    get(`${node.url}${path}`, { agent: false }, resolve).on("error", reject);
  });

test("the file is whole, and has the state as the coordinator gave it", async () => {
  offer(5);
  const response = await open();
  expect(response.headers).toMatchObject({
    "content-type": "application/octet-stream",
    "content-disposition": `attachment; filename="holdfast-${rev(12)}.backup"`,
  });
  const seen = new Set<number>();
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, piece => {
    for (const byte of piece) seen.add(byte);
  });
  for await (const part of response) decoder.add(new Uint8Array(part as Buffer));
  expect(decoder.finish()).toEqual(HEADER);
  expect([...seen]).toEqual([1, 2, 3, 4, 5]);
});

test("a client that does not read costs no more than its buffers, and a third one is refused", async () => {
  const state = offer(10_000);
  const responses = [await open(), await open()];
  // Until the kernel's buffers are full.
  let before = -1;
  await until("the pieces to stop", () => {
    const isSame = state.taken === before;
    before = state.taken;
    return isSame && state.taken > 2;
  });
  expect(state.taken).toBeLessThan(1_000);
  const third = await node.ask("GET", "/v1/backup");
  expect([third.status, third.json.error.code]).toEqual([503, "OVERLOADED"]);
  for (const response of responses) response.destroy();
  await until("both copies to be released", () => state.released === 2);
  offer(1);
  await until("a place", async () => (await node.ask("GET", "/v1/backup")).status === 200);
});

test("an aborted download breaks off, and its bytes say that it was aborted", async () => {
  offer(2, false, 1);
  const response = await open();
  const parts: Buffer[] = [];
  response.on("data", (part: Buffer) => parts.push(part));
  await expect(finished(response)).rejects.toThrow("aborted");
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, () => {});
  expect(() => decoder.add(Buffer.concat(parts))).toThrow("was aborted by the node");
});

test("`backup save` reports why a download was aborted, and tries the next node", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-aborted-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "backup");
  const cause = expect.stringContaining(copyAborted("backup").message);
  offer(3, false, 1);
  expect(await saveBackup(file, { endpoints: node.url })).toMatchObject({
    failure: { message: cause },
  });
  expect(readdirSync(directory)).toEqual([]);
  offer(3, false, 1);
  const warnings: string[] = [];
  const options = { endpoints: `${node.url},${node.url}`, warn: warnings.push.bind(warnings) };
  expect(await saveBackup(file, options)).toHaveProperty("revision", rev(12));
  expect(warnings).toEqual([cause]);
});

/** Returns a function that counts the backups that have been completed since this call. */
function completions(): () => number {
  const before = node.coordinator.completedBackups;
  return () => node.coordinator.completedBackups - before;
}

test("a download counts as a backup only if it is complete", async () => {
  const completed = completions();
  offer(2, false, 1);
  await expect(finished((await open()).resume())).rejects.toThrow("aborted");
  const state = offer(10_000);
  (await open()).destroy();
  await until("the copy to be released", () => state.released === 1);
  expect(completed()).toBe(0);
  offer(2);
  await finished((await open()).resume());
  await until("the backup to count", () => completed() === 1);
});

test("`backup save` counts as a backup only if the file was written", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-confirmed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const completed = completions();
  const warnings: string[] = [];
  const options = { endpoints: node.url, warn: warnings.push.bind(warnings) };
  offer(0);
  if (existsSync("/dev/full"))
    expect(await saveBackup("/dev/full", options)).toHaveProperty("failure.code", "NOT_WRITTEN");
  expect(completed()).toBe(0);
  await saveBackup(join(directory, "backup"), options);
  expect([completed(), warnings]).toEqual([1, []]);
});

test("`backup save` warns if it may not confirm its backup", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-unconfirmed-"));
  const { coordinator } = node;
  const { refusalOf } = coordinator;
  onTestFinished(() => {
    coordinator.refusalOf = refusalOf;
    rmSync(directory, { recursive: true });
  });
  const [completed, state] = [completions(), offer(1)];
  const denied = { code: "PERMISSION_DENIED", message: "revoked" } as const;
  coordinator.refusalOf = (_?: unknown, audience?: unknown) =>
    state.released > 0 && audience === "admins" ? denied : null;
  const warnings: string[] = [];
  const options = { endpoints: node.url, warn: warnings.push.bind(warnings) };
  expect(await saveBackup(join(directory, "backup"), options)).toHaveProperty("revision");
  expect(warnings).toEqual([expect.stringMatching(/has not recorded its time: HTTP 403/)]);
  expect(completed()).toBe(0);
});

test("a copy is released if its caller has lost the permission in the meantime", async () => {
  const { coordinator } = node;
  const state = offer(1);
  const { copy, refusalOf } = coordinator;
  coordinator.copy = isLocal => {
    coordinator.refusalOf = () => ({ code: "PERMISSION_DENIED", message: "revoked" });
    return copy(isLocal);
  };
  const { status } = await node.ask("GET", "/v1/backup");
  coordinator.refusalOf = refusalOf;
  expect([status, state.released]).toEqual([403, 1]);
});

test("a download stops when its caller loses the permission", async () => {
  const { coordinator } = node;
  const { refusalOf } = coordinator;
  onTestFinished(() => {
    coordinator.refusalOf = refusalOf;
  });
  const state = offer(200);
  const denied = { code: "PERMISSION_DENIED", message: "revoked" } as const;
  coordinator.refusalOf = () => (state.taken < 2 ? null : denied);
  const response = await open();
  await expect(finished(response.resume())).rejects.toThrow("aborted");
  expect(state.taken).toBe(2);
});

test("who may not have a backup takes no place from those who may", async () => {
  const { coordinator } = node;
  const { refusalOf, identify } = coordinator;
  const refused = { code: "NOT_AUTHENTICATED", message: "who?" } as const;
  coordinator.refusalOf = () => refused;
  let copies = 0;
  coordinator.copy = () => {
    copies += 1;
    return refused;
  };
  // Nobody is identified yet: before, these two had taken the places.
  coordinator.identify = () => {};
  const waiting = [open(), open()].map(one => one.catch(() => {}));
  await until("both to arrive", async () => (await node.ask("GET", "/readyz")).status === 200);
  coordinator.identify = identify;
  const answers = [1, 2, 3].map(() => node.ask("GET", "/v1/backup"));
  expect((await Promise.all(answers)).map(({ status }) => status)).toEqual([401, 401, 401]);
  expect(copies).toBe(0);
  coordinator.refusalOf = refusalOf;
  offer(1);
  expect((await node.ask("GET", "/v1/backup")).status).toBe(200);
  void waiting;
});

test("what the node has by itself is another question, and other parameters are refused", async () => {
  offer(1, true);
  expect((await node.ask("GET", "/v1/backup?local=true")).status).toBe(200);
  const refused = await node.ask("GET", "/v1/backup");
  expect([refused.status, refused.json.error.code]).toEqual([503, "NO_QUORUM"]);
  for (const query of ["local=yes", "stale=true"]) {
    const { status, json } = await node.ask("GET", `/v1/backup?${query}`);
    expect([status, json.error.code]).toEqual([400, "INVALID_PARAMETER"]);
  }
});
