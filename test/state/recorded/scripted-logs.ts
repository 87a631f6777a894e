/** Rules and exact limits that neither the random logs nor the tests reach at a low cost. */
import { type Command, ENTRY_FORMAT, listQueueItems, SINCE } from "../../../src/state/index.js";
import { FIRST_CHANGES } from "../random/access-changes.js";
import { Dice } from "../random/dice.js";
import { FOREST_LIMITS, forest } from "../random/forest.js";
import { testFieldBounds } from "./boundaries.js";
import type { LogWriter } from "./log-writer.js";
import { NAMESPACE_LOGS } from "./namespace-logs.js";
import { OVERLAPPING_RULES } from "./overlapping-rules.js";
import { RARE_CASES } from "./rare-cases.js";
import type { Scenario } from "./scenario.js";
import {
  access,
  acquire,
  batch,
  claim,
  expire,
  JOB,
  lease,
  limitState,
  permit,
  push,
  sendAs,
  times,
  txn,
} from "./shorthands.js";

const DAY_MS = 86_400_000;
const TENANTS = { kind: "queue.configureTenants", name: "q", label: "t", limits: {} } as const;
const PURGE = { kind: "queue.purge", name: "q", ids: [], onlyDead: false } as const;
const MUTE = {
  kind: "diagnosis.mute",
  subject: "lock",
  name: "l",
  code: "",
  forMs: 1_000,
  by: "",
  why: "w",
} as const;

const token = (n: number) =>
  access({
    kind: "token.create",
    user: "ana",
    hash: String(n).padEnd(32, "x"),
    label: "",
    ttlMs: 5_000,
    passwordId: 0,
  });

const firstToken = (log: LogWriter) => listQueueItems(log.state, "q", 0, 1).items[0]?.token ?? 0;

/** Repeats a command until all of its fields are tested. */
function testAllBounds(log: LogWriter, make: (n: number) => Command): void {
  const tested = new Set<string>();
  for (let n = 0; n < 10; n++) testFieldBounds(log, make(n), tested);
}

const SCRIPTS: Readonly<Record<string, (log: LogWriter) => void>> = {
  "bounds of rare fields"(log) {
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, TENANTS);
    testAllBounds(log, token);
    testAllBounds(log, () => MUTE);
    const pause = { name: "q", tenant: "a", limits: {}, paused: true, by: "b", why: "w" };
    testAllBounds(log, () => ({ kind: "queue.limitTenant", ...pause }));
    for (const length of [1_000, 1_001])
      log.send({ kind: "queue.requeue", name: "q", ids: times(length, () => 1) });
    for (const extra of [1, 0]) {
      const name = "n".repeat(log.machine.limits.maxLabelNameBytes + extra);
      log.send(push({ value: "", labels: { [name]: "" } }));
    }
    log.send({ kind: "queue.configureTenants", name: "q", off: true, limits: { maxItems: 1 } });
    batch(log, permit("s", "a", "a"), { kind: "queue.dropKeys", name: "" });
    sendAs(log, "ana", { ...MUTE, subject: "member" }, expire("1"));
  },

  "items near the current and the doubted time"(log) {
    const around = (ms: number) => times(3, n => ({ value: "", atMs: log.wallMs + ms + n - 1 }));
    log.send(push(...around(0)));
    log.send({ ...push(...around(100_000), ...around(1_300_000)), doubtedMs: 700_000 });
  },

  "more due items than one entry handles"(log) {
    for (const due of [{ atMs: log.wallMs + 100 }, { delayMs: 100, dedupeMs: DAY_MS }]) {
      const item = (n: number) => ({ value: "", ...due, dedupeKey: due.delayMs ? `${n}` : "" });
      batch(log, lease("1"), push(...times(1_000, item)), push(item(1_000), item(1_001)));
      log.send({ kind: "queue.dropKeys", name: "q" });
      log.wait(100);
      log.send({ ...PURGE, onlyDelayed: true });
      log.send(push({ value: "" }));
      if (due.atMs) batch(log, ...times(11, () => claim(100)));
      batch(log, PURGE, PURGE);
    }
  },

  "deadlines of all kinds in one entry"(log) {
    const settings = { maxRunMs: 60_000, retryMs: 0, rateLimit: 2 };
    const item = { value: "", labels: { t: "a" } };
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, lease("1"), lease("3"), token(1), { ...TENANTS, limits: { rateLimit: 2 } });
    log.send({ kind: "queue.configure", name: "q", settings });
    log.send({ kind: "lock.configure", name: "l", maxHoldMs: 60_000 });
    log.send(
      push(item, item, { ...item, delayMs: 60_000 }, { ...item, atMs: log.wallMs + 60_000 }),
    );
    sendAs(log, "ana", lease("2"), acquire("m", "2"), { ...claim(1), lease: "2" });
    batch(log, claim(1), acquire("l", "1"), acquire("l", "3"), acquire("m", "3"));
    log.send({ kind: "system.restore", quietMs: 60_000, keepsSequences: true, keepsLeases: true });
    batch(log, acquire("n", "3"), access({ kind: "user.revoke", user: "ana", role: "r" }));
    log.apply();
    log.wait(70_000);
    log.send(claim(5));
  },

  "more expired sequence keys than one entry handles"(log) {
    const next = { kind: "sequence.next", name: "s", count: 1, keepMs: 1_000 } as const;
    batch(log, ...times(1_002, n => ({ ...next, key: `${n}` })));
    log.wait(1_000);
    times(2, () => log.apply());
  },

  "a long group, and many tenants"(log) {
    batch(log, lease("1"), push({ value: "", group: "g", delayMs: 1 }));
    log.send(push(...times(70, () => ({ value: "", group: "g" }))));
    log.wait(1);
    log.apply();
    log.checkpoint();
    for (let n = 0; n < 71; n++) {
      const result = log.send(claim(2));
      if (result.kind === "claimed")
        log.send({ kind: "queue.ack", name: "q", token: result.token, puts: [] });
    }
    batch(log, TENANTS, push(...times(101, n => ({ value: "", labels: { t: `${n}` } }))));
    batch(log, { ...TENANTS, limits: { maxClaimed: 1 } }, claim(3));
  },

  "texts that a full state shortens"(log) {
    log.format = SINCE.shortenedTexts;
    batch(log, lease("1"), JOB, push({ value: "" }));
    // The cut falls inside a character of two bytes.
    const text = (length: number) => "\xc3\xa4".repeat(length).slice(0, length);
    const returnWith = (error: string) => {
      log.send(claim(1));
      log.send({ kind: "queue.nack", name: "q", token: firstToken(log), outcome: "return", error });
    };
    log.send(limitState(log.machine.counters().stateBytes + 100));
    for (let length = 60; length < 260; length++) {
      returnWith(text(length));
      returnWith("");
    }
    log.send(limitState(1_000));
    for (let length = 60; length < 260; length++) {
      log.send({ kind: "job.pause", job: "a", by: "", why: text(length), ifNoWorker: false });
      log.send({ kind: "job.resume", job: "a" });
    }
  },

  "large values of locks in a full state"(log) {
    batch(
      log,
      lease("1"),
      { kind: "kv.put", key: "k", value: "v".repeat(110_000) },
      limitState(110_000),
    );
    for (const length of [4_097, 4_096])
      log.send({ ...acquire("l", "1"), value: "v".repeat(length) });
    batch(log, { kind: "kv.delete", span: { key: "k" } }, ...times(5, n => acquire(`${n}`, "1")));
  },

  "fingerprints of long commands"(log) {
    for (let number = 1; number < 20; number++) {
      const command = { kind: "kv.put", key: "k", value: "v".repeat(4_080 + number) } as const;
      log.apply({ command, request: { client: "1".repeat(16), number, low: 0 } });
    }
  },

  "two roles whose ranges alternate"(log) {
    const key = (n: number) => `k${100 + n}`;
    const check = () =>
      sendAs(log, "ana", { kind: "kv.delete", span: { from: key(0), to: key(80) } });
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, permit("r", "", null, 0), access({ kind: "user.grant", user: "ana", role: "s" }));
    batch(log, ...times(80, n => permit(n % 2 === 0 ? "r" : "s", key(n), key(n + 1))));
    for (const verbs of [0, 127, 0]) {
      check();
      batch(log, ...times(20, n => permit("r", key(2 * n), key(2 * n + 1), verbs)));
      check();
    }
  },

  "a user with many roles"(log) {
    const dice = new Dice(1);
    const key = (n: number) => `k${100 + n}`;
    batch(log, ...FIRST_CHANGES.map(access));
    for (let n = 0; n < 101; n++) {
      const role = `r${n}`;
      const grant = access({ kind: "user.grant", user: "bob", role });
      batch(log, access({ kind: "role.add", role }), permit(role, key(n), key(n + 1)), grant);
    }
    for (let n = 0; n < 200; n++) {
      const at = dice.below(100);
      const span = { from: key(dice.below(at + 1)), to: key(at + 1) };
      if (n > 20 && dice.in(3))
        log.send(
          permit(
            `r${at % 9}`,
            key(at % 12),
            dice.one(key((at % 12) + 1), key(13), null),
            dice.one(0, 0, 127),
          ),
        );
      else sendAs(log, "bob", { kind: "kv.delete", span });
    }
  },

  "the greatest numbers of tokens and mutes"(log) {
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, ...times(1_001, token));
    batch(log, ...times(1_001, n => ({ ...MUTE, name: `${n}` })), { ...MUTE, name: "1" });
    log.wait(5_000);
    log.send(MUTE);
  },

  "the greatest numbers of roles and partition sets"(log) {
    batch(log, lease("1"), ...times(1_001, n => access({ kind: "role.add", role: `${n}` })));
    batch(
      log,
      ...times<Command>(1_001, n => ({
        kind: "partition.join",
        name: `${n}`,
        count: 1,
        lease: "1",
      })),
    );
  },

  "the greatest numbers of a job's workers and reports"(log) {
    const { job, definition } = JOB;
    const ids = times(515, n => (n + 1).toString(16));
    batch(log, JOB, ...ids.map(lease));
    const workers = ids.slice(0, 258);
    batch(
      log,
      ...workers.map(
        (lease): Command => ({ kind: "job.claim", job, lease, asksAgain: true, leaves: false }),
      ),
    );
    batch(
      log,
      ...ids.map(
        (lease, n): Command => ({
          kind: "job.report",
          job,
          lease,
          definition,
          fingerprint: `${n < 17 ? n : 0}`,
        }),
      ),
    );
  },

  "a directory and many locks of a user who loses the permission"(log) {
    const ids = times(102, n => (n + 1).toString(16));
    batch(log, ...FIRST_CHANGES.map(access));
    sendAs(log, "ana", ...ids.flatMap(id => [lease(id), acquire(id, id)]));
    const put = { op: "put", key: "d/", value: "" } as const;
    sendAs(log, "ana", txn({ ...put, lease: "1", isDirectory: true }, { ...put, key: "d/k" }));
    batch(log, access({ kind: "user.revoke", user: "ana", role: "r" }), expire("1"));
    log.waitForDeadline(DAY_MS);
    times(3, () => log.apply());
  },

  "a deadlock with locks that the caller may not see"(log) {
    const lock = (name: string, id: string) => ({ ...acquire(name, id), actor: "t" });
    const grant = access({ kind: "user.grant", user: "bob", role: "s" });
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, permit("s", "a", "c"), grant);
    sendAs(log, "bob", lease("1"), lock("a", "1"));
    sendAs(
      log,
      "ana",
      lease("2"),
      lease("3"),
      lock("b", "2"),
      lock("x", "3"),
      lock("x", "2"),
      lock("a", "3"),
    );
    for (const user of ["bob", "root"]) sendAs(log, user, lock("b", "1"));
  },

  "commands after the work budget of an entry is spent"(log) {
    const items = (length: number) => push(...times(length, () => ({ value: "" })));
    const puts = (length: number) =>
      txn(...times(length, n => ({ op: "put" as const, key: `k${n}`, value: "" })));
    const span = { from: "k", to: "l" };
    const readers = times<Command>(9, () => ({ ...acquire("l", "1"), mode: "shared" }));
    // Reports about unknown jobs count as work, but take no time.
    const unknown = { job: "", version: 0, throughMs: 0, firstMs: 0, previousMs: 0, lastMs: 0 };
    batch(log, lease("1"), JOB, ...readers);
    for (const reports of [1_500, 1_499])
      for (const size of [5, 6]) {
        batch(log, puts(size), PURGE, items(size));
        const work: Command = { kind: "job.due", nowMs: 0, jobs: times(reports, () => unknown) };
        const commands: Command[] = [
          { kind: "kv.delete", span },
          PURGE,
          items(size),
          puts(size),
          txn({ op: "range", query: { span, limit: 95 + size } }),
          txn({ op: "delete", span }),
          { kind: "lock.yield", grant: { name: "l" }, graceMs: 0 },
          { kind: "job.stop", job: "a", by: "", why: "" },
          expire("1"),
        ];
        batch(log, work, ...commands);
      }
  },

  "holds that end exactly a day or a period apart"(log) {
    for (const days of [1, 1, 1, 1, 1, 1, 9, 14, 1, 13, 9, 40]) {
      batch(log, lease("1"), acquire("l", "1"), acquire(`${days}`, "1"));
      log.wait(2_000);
      for (const key of log.state.kv.values("", null).map(({ key }) => key))
        log.send({ kind: "lock.release", grant: { key } });
      log.checkpoint();
      log.wait(days * DAY_MS - 2_000);
    }
  },

  "skipped commands that the cluster issues itself"(log) {
    for (const command of [limitState(9_000), expire("1"), expire("2"), expire("3")]) {
      log.skip([{ command }], 1, "");
      log.send(command);
      log.checkpoint();
      log.wait(log.machine.appliedIndex === 3 ? 3_600_000 : 1_000);
    }
  },

  "the size of transactions in every format"(log) {
    const { maxTxnOperations } = log.machine.limits;
    for (log.format = SINCE.keys; log.format <= ENTRY_FORMAT; log.format++)
      for (const length of [maxTxnOperations, maxTxnOperations + 1])
        log.send(txn(...times(length, () => ({ op: "delete" as const, span: { key: "k" } }))));
  },
};

const directoryLog = (format: number): Scenario => ({
  name: `nested directories in format ${format}`,
  limits: { ...FOREST_LIMITS, historyRevisions: 5 },
  write(log) {
    log.format = format;
    for (const commands of forest(format, 80)) {
      log.wait(1_000);
      batch(log, ...commands);
    }
  },
});

export const scriptedLogs = (): Scenario[] => [
  ...Object.entries({ ...SCRIPTS, ...RARE_CASES }).map(([name, write]) => ({
    name,
    write,
    limits: { historyRevisions: 3 },
    hashInterval: 50,
  })),
  ...[SINCE.keysWithTtl, SINCE.lockDelayBelowDirectory, SINCE.keptKeysWork, ENTRY_FORMAT].map(
    directoryLog,
  ),
  ...OVERLAPPING_RULES,
  ...NAMESPACE_LOGS,
];
