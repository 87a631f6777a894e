/** Short logs in which one rarely relevant condition decides the result. */
import { type Command, type RangeQuery, SINCE, type TxnStep } from "../../../src/state/index.js";
import { FIRST_CHANGES } from "../random/access-changes.js";
import { Dice } from "../random/dice.js";
import { testRoom } from "./boundaries.js";
import type { LogWriter } from "./log-writer.js";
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

const ALL = { from: "a/", to: "a0" };
const RESTORE = { kind: "system.restore", quietMs: 0, keepsSequences: false } as const;
const put = (key: string, value = ""): Command => ({ kind: "kv.put", key, value });
const keysOf = (log: LogWriter) => log.state.kv.values("", null).map(({ key }) => key);
const nested = (...success: TxnStep[]): TxnStep => ({
  op: "txn",
  txn: { compare: [], success, failure: [] },
});

export const RARE_CASES: Readonly<Record<string, (log: LogWriter) => void>> = {
  "pairs of range options"(log) {
    batch(
      log,
      lease("1"),
      put("a/3", "x"),
      put("a/1", "z"),
      put("a/2", "y"),
      put("a/3", "y"),
      put("b"),
    );
    const { revision } = log.machine;
    log.send({ kind: "kv.compact", revision: revision - 1 });
    const options: Partial<RangeQuery>[] = [
      { sortBy: "key" },
      { sortBy: "value" },
      { sortBy: "createRevision" },
      { descending: true },
      { after: "a/2" },
      { countOnly: true },
      { countAll: true },
      { whole: true },
      { minModRevision: 4 },
      { maxCreateRevision: 3 },
      ...times(4, n => ({ revision: revision + 1 - n })),
    ];
    for (const limit of [1, 2, 3])
      for (const [at, first] of options.entries())
        batch(
          log,
          ...options
            .slice(at)
            .map(second => txn({ op: "range", query: { span: ALL, limit, ...first, ...second } })),
        );
  },

  "the last administrator"(log) {
    const role = (kind: "user.grant" | "user.revoke", role: string) =>
      access({ kind, user: "ana", role });
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, role("user.grant", "root"), access({ kind: "user.remove", user: "root" }));
    batch(log, role("user.revoke", "r"), role("user.revoke", "root"));
    batch(log, access({ kind: "auth.configure", mode: "off" }), role("user.revoke", "root"));
  },

  "overlapping permissions"(log) {
    const dice = new Dice(1);
    const span = () => ({
      from: dice.one("a", "b", "c", "d"),
      to: dice.one("b", "c", "d", "e", null),
    });
    batch(log, ...FIRST_CHANGES.map(access));
    log.send(permit("r", "", null, 0));
    for (let n = 0; n < 150; n++) {
      const { from, to } = span();
      log.send(permit("r", from, to, dice.one(0, 0, 0, 1, 127)));
      sendAs(
        log,
        "ana",
        txn(nested({ op: "delete", span: span() })),
        txn({ op: "range", query: { span: span() } }),
      );
    }
  },

  "many waiting readers, some of which have lost the permission"(log) {
    const readers = (id: string) =>
      times<Command>(70, () => ({ ...acquire("l", id), mode: "shared" }));
    batch(log, ...FIRST_CHANGES.map(access));
    batch(log, lease("1"), lease("3"), acquire("l", "1"), ...readers("3"));
    sendAs(log, "ana", lease("2"), ...readers("2"));
    batch(log, access({ kind: "user.revoke", user: "ana", role: "r" }), expire("1"));
  },

  "mutes at their end, and without a name"(log) {
    const mute = { kind: "diagnosis.mute", code: "", forMs: 1_000, by: "", why: "w" } as const;
    batch(log, { ...mute, subject: "cluster", name: "" }, { ...mute, subject: "lock", name: "" });
    batch(log, ...times<Command>(999, n => ({ ...mute, subject: "lock", name: `${n}` })));
    for (const ms of [999, 1]) {
      log.wait(ms);
      log.send({ ...mute, subject: "job", name: `${ms}` });
    }
  },

  "holds of about a minute"(log) {
    for (const [days, heldMs] of [
      [0, 60_000],
      [0, 59_999],
      [10, 60_000],
      [10, 1_000],
    ] as const) {
      log.wait(days * 86_400_000);
      for (let n = 0; n < 4; n++) {
        batch(log, lease("1"), acquire(`${days}-${heldMs}`, "1"));
        log.wait(heldMs);
        for (const key of keysOf(log)) log.send({ kind: "lock.release", grant: { key } });
        log.checkpoint();
      }
    }
  },

  "a hand-over past each kind of waiter"(log) {
    const waiters: Command[] = [
      { kind: "kv.put", key: "l/2", value: "", lease: "2" },
      { ...acquire("l", "2"), names: ["l", "m"] },
      acquire("l", "2"),
    ];
    for (const waiter of waiters) {
      batch(log, lease("1"), lease("2"), acquire("l", "1"));
      const [key = ""] = keysOf(log);
      log.send(waiter);
      const before = keysOf(log);
      log.send(acquire("l", "1"));
      const to = keysOf(log).find(one => !before.includes(one)) ?? "";
      log.send({ kind: "lock.handOver", grant: { key }, to });
      log.checkpoint();
      log.send(expire("1", "2"));
    }
  },

  "a break before, at and after the hold limit"(log) {
    batch(log, lease("1"), { kind: "lock.configure", name: "l", maxHoldMs: 5_000 });
    for (const afterMs of [4_999, 5_000, 5_001]) {
      log.send(acquire("l", "1"));
      for (const key of keysOf(log))
        for (const by of ["a", "b"]) {
          batch(
            log,
            { kind: "lock.yield", grant: { key }, graceMs: afterMs, by },
            { kind: "lock.break", grant: { key }, afterMs, by },
          );
          log.checkpoint();
        }
      log.wait(6_000);
    }
  },

  "a job that changes often between two reports"(log) {
    for (let n = 1; n < 20; n++) {
      log.wait(1_000);
      log.send({ ...JOB, definition: { ...JOB.definition, everyMs: n * 1_000 } });
    }
  },

  "restores with claims, numbered keys and wrong clocks"(log) {
    batch(log, lease("1"), push({ value: "" }));
    const result = log.send(claim(1));
    const heldBy = { queue: "q", token: result.kind === "claimed" ? result.token : 0 };
    for (const end of [
      "a/0000000000000000009:",
      "a/0000000000000000009.",
      "a-00000000000000000099",
    ])
      log.send(put(end));
    // The last two times are the bounds of a plausible clock.
    for (const wallMs of [1_000, 1_577_836_800_000, 8_835_955_200_000]) {
      log.stepWallClock(wallMs - log.wallMs);
      log.send({ ...RESTORE, isForced: true });
      log.send({ kind: "kv.put", key: "k", value: "", heldBy });
      log.checkpoint();
    }
  },

  "room for sequence keys, small queues and leases"(log) {
    const next = (key: string): Command => ({ kind: "sequence.next", name: "s", count: 1, key });
    for (const key of ["a", "b", "c", "a"]) testRoom(log, { command: next(key) });
    batch(log, limitState(1_000), next("a"), limitState(2 ** 17));
    for (const [at, owner] of ["", "ana"].entries())
      for (const ttlMs of [60_000, 60_001])
        testRoom(log, { command: { kind: "lease.grant", lease: `${ttlMs}${at}`, ttlMs, owner } });
    log.send(push({ value: "v".repeat(55_000) }));
    times(3, () => testRoom(log, { command: { ...push({ value: "" }), name: "small" } }));
  },

  "acknowledgements with pushes, in queues that exceed their limits"(log) {
    const item = { value: "", labels: { t: "a" } };
    const tenants = { kind: "queue.configureTenants", name: "q", label: "t", limits: {} } as const;
    const to = (name: string): TxnStep => ({ op: "push", name, items: [item] });
    const ack = (): TxnStep => {
      const result = log.send(claim(1));
      return { op: "ack", name: "q", token: result.kind === "claimed" ? result.token : 0 };
    };
    batch(log, lease("1"), tenants, tenants, push(...times(9, () => item)), tenants);
    testRoom(log, { command: txn(to("q"), to("r")) });
    batch(
      log,
      { ...tenants, limits: { maxItems: 2 } },
      limitState(log.machine.counters().stateBytes),
    );
    for (const steps of [[], [to("q")], [to("r")], [to("q"), to("r")], [to("r"), to("r")]])
      log.send(txn(ack(), ...steps));
  },

  "claims that only partly fit"(log) {
    log.format = SINCE.surcharges;
    batch(
      log,
      lease("1"),
      ...[4, 5, 40].map(length => push(...times(length, () => ({ value: "" })))),
    );
    batch(log, limitState(1_000), claim(100));
  },

  "errors of items when the queues have filled their share"(log) {
    batch(log, lease("1"), push({ value: "v".repeat(3_000) }), limitState(7_500));
    for (let length = 100; length < 260; length++)
      for (const error of ["e".repeat(length), "e"]) {
        const result = log.send(claim(1));
        const token = result.kind === "claimed" ? result.token : 0;
        log.send({ kind: "queue.nack", name: "q", token, outcome: "return", error });
      }
  },

  "stored responses while the reserve fills"(log) {
    const remove = { op: "delete", span: { key: "none" } } as const;
    const commands = [
      txn(),
      txn(nested(remove)),
      txn(remove, { op: "range", query: { span: ALL } }),
      put("b"),
      claim(1),
      lease("2"),
      expire("2"),
    ];
    batch(log, lease("1"), put("a/1"), put("k", "v".repeat(100_000)), limitState(100_000));
    for (let number = 1; number < 140; number++) {
      const command = commands[number % commands.length] as Command;
      const client = String(1 + (number % 3)).repeat(16);
      const request =
        number % 2 === 0 ? { client, number, low: 0 } : { key: `${number}`, fingerprint: "f" };
      log.apply({ command, request });
    }
  },

  "more rate limits than one entry handles"(log) {
    const limits = { rateLimit: 1, rateWindowMs: 1_000 };
    batch(log, lease("1"), lease("2"), {
      kind: "queue.configureTenants",
      name: "q",
      label: "t",
      limits,
    });
    const item = (n: number) => ({ value: "", labels: { t: `${n}` } });
    batch(log, push(...times(1_000, item)), push(item(1_000)));
    batch(log, ...times(10, () => claim(100)), { ...claim(1), lease: "2" });
    log.wait(1_000);
    log.apply();
  },
};
