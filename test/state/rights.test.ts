/** Which verb each command needs: all of them, one verb at a time, on the machine that judges. */
import { describe, expect, test } from "vitest";
import { VERB_BIT, VERBS, type Verb } from "../../src/state/access/verbs.js";
import {
  type Caller,
  type Command,
  type CommandKind,
  checkPermission,
  type Refusal,
  type TxnStep,
} from "../../src/state/index.js";
import { Driver } from "./driver.js";

type Of<Kind extends CommandKind> = Extract<Command, { readonly kind: Kind }>;

const ANA: Caller = { user: 16, credential: 0 };
const BO: Caller = { user: 17, credential: 0 };

/** Bo holds the lock `l` on lease b1, ana the lock `m` on lease a1; nobody may do anything. */
function world(): { driver: Driver; bo: { key: string }; ana: { key: string } } {
  const driver = new Driver();
  for (const user of ["ana", "bo"])
    driver.do({ kind: "access.change", change: { kind: "user.add", user, password: "" } });
  driver.do({ kind: "access.change", change: { kind: "role.add", role: "r" } });
  driver.do({ kind: "access.change", change: { kind: "user.grant", user: "ana", role: "r" } });
  const held = (caller: Caller, lease: string, name: string) => {
    driver.answer({ caller, command: { kind: "lease.grant", lease, ttlMs: 10_000 } });
    const command = { kind: "lock.acquire", name, lease, wait: true } as const;
    const result = driver.answer({ caller, command });
    if (result.kind !== "granted") throw new Error("the lock is free");
    return { key: result.grant.key };
  };
  return { driver, bo: held(BO, "b1", "l"), ana: held(ANA, "a1", "m") };
}

const { driver, bo, ana } = world();

/** What ana may do with all keys and names. */
function permit(verbs: number): void {
  const span = { from: "", to: null };
  driver.do({ kind: "access.change", change: { kind: "role.permit", role: "r", span, verbs } });
}

const steps = (...success: TxnStep[]): Of<"kv.txn"> => ({
  kind: "kv.txn",
  compare: [],
  success: [],
  failure: success,
});

const LEASE = { id: "c1", ttlMs: 5_000 };
const ANYBODY = "anybody";
const ADMIN = "";

/** Each with the verbs of which one is enough. */
const CASES: { readonly [Kind in CommandKind]: readonly (readonly [Of<Kind>, string])[] } = {
  "kv.put": [
    [{ kind: "kv.put", key: "a", value: "" }, "write"],
    [{ kind: "kv.put", key: "a", value: "", lease: "a1" }, "write"],
    [{ kind: "kv.put", key: "a", value: "", lease: "b1" }, ADMIN],
    [{ kind: "kv.put", key: "n/c1", value: "", lease: "a1" }, "write"],
    [{ kind: "kv.put", key: ana.key, value: "my progress" }, ANYBODY],
  ],
  "kv.append": [
    [{ kind: "kv.append", prefix: "a", value: "" }, "append write"],
    [{ kind: "kv.append", prefix: "a", value: "", lease: "a1" }, "lock write"],
  ],
  "kv.delete": [
    [{ kind: "kv.delete", span: { key: "a" } }, "write"],
    [{ kind: "kv.delete", span: { key: ana.key } }, ANYBODY],
    [{ kind: "kv.delete", span: bo }, "write"],
  ],
  "kv.compact": [[{ kind: "kv.compact", revision: 1 }, "write"]],
  "kv.txn": [
    [steps({ op: "range", query: { span: { key: "a" } } }), "read"],
    [steps({ op: "put", key: "a", value: "" }), "write"],
    [steps({ op: "append", prefix: "a", value: "" }), "append write"],
    [steps({ op: "delete", span: { from: "a", to: "b" } }), "write"],
    [steps({ op: "txn", txn: steps({ op: "put", key: "a", value: "" }) }), "write"],
    [{ ...steps(), compare: [{ target: "version", span: { key: "a" }, op: "=", to: 0 }] }, "read"],
    [
      { ...steps(), compare: [{ target: "heldBy", grant: bo, op: "=" }] },
      "read write lock break work configure",
    ],
    [{ ...steps(), heldBy: ana }, ANYBODY],
    [{ ...steps(), heldBy: { queue: "q", token: 1 } }, "read write lock break work configure"],
    [steps({ op: "push", name: "q", items: [{ value: "" }] }), "append write"],
    [steps({ op: "ack", name: "q", token: 1 }), "work write"],
    [steps({ op: "draw", name: "s", count: 1 }), "append write"],
    [steps({ op: "append", prefix: "a", value: "", sequence: "s" }), "append write"],
    // What is deleted and put anew is a lock request no more.
    [
      steps({ op: "delete", span: { key: ana.key } }, { op: "put", key: ana.key, value: "" }),
      "write",
    ],
  ],
  "lease.grant": [[{ kind: "lease.grant", lease: "c1", ttlMs: 5_000 }, ANYBODY]],
  "lease.revoke": [
    [{ kind: "lease.revoke", lease: "a1" }, ANYBODY],
    [{ kind: "lease.revoke", lease: "b1" }, ADMIN],
  ],
  "lease.expire": [[{ kind: "lease.expire", leases: ["b1"], asOfIndex: 1 }, ANYBODY]],
  "lock.acquire": [
    [{ kind: "lock.acquire", name: "l", lease: LEASE, wait: true }, "lock write"],
    [{ kind: "lock.acquire", name: "l", lease: "b1", wait: true }, ADMIN],
  ],
  "lock.cancel": [[{ kind: "lock.cancel", key: bo.key }, ANYBODY]],
  "lock.release": [
    [{ kind: "lock.release", grant: ana }, ANYBODY],
    [{ kind: "lock.release", grant: bo }, "break write"],
  ],
  "lock.handOver": [[{ kind: "lock.handOver", grant: bo, to: "l/1" }, "break write"]],
  "lock.configure": [[{ kind: "lock.configure", name: "l", maxHoldMs: 1 }, "configure"]],
  "lock.annotate": [
    [{ kind: "lock.annotate", grant: ana, progress: "" }, ANYBODY],
    [{ kind: "lock.annotate", grant: bo, progress: "" }, "write"],
  ],
  "lock.yield": [
    [{ kind: "lock.yield", grant: { name: "l" }, graceMs: 0 }, "break write"],
    [{ kind: "lock.yield", grant: bo, graceMs: 0 }, "break write"],
  ],
  "lock.break": [[{ kind: "lock.break", grant: bo }, "break write"]],
  "slot.claim": [
    [{ kind: "slot.claim", job: "j", slot: 1, lease: LEASE, onAbandon: "close" }, "lock write"],
  ],
  "slot.finish": [[{ kind: "slot.finish", grant: bo, outcome: "done" }, "write"]],
  "slot.forget": [[{ kind: "slot.forget", job: "j" }, "write"]],
  "election.proclaim": [
    [{ kind: "election.proclaim", grant: ana, value: "" }, ANYBODY],
    [{ kind: "election.proclaim", grant: bo, value: "" }, "write"],
    [{ kind: "election.proclaim", grant: { name: "l", lease: "b1" }, value: "" }, ADMIN],
  ],
  "queue.push": [[{ kind: "queue.push", name: "q", items: [{ value: "" }] }, "append write"]],
  "queue.claim": [
    [{ kind: "queue.claim", name: "q", lease: LEASE, limit: 1, asksAgain: false }, "work write"],
  ],
  "queue.ack": [[{ kind: "queue.ack", name: "q", token: 1, puts: [] }, "work write"]],
  "queue.extend": [[{ kind: "queue.extend", name: "q", token: 1 }, "work write"]],
  "queue.nack": [[{ kind: "queue.nack", name: "q", token: 1, outcome: "dead" }, "work write"]],
  "queue.configure": [[{ kind: "queue.configure", name: "q", settings: {} }, "configure"]],
  "queue.requeue": [[{ kind: "queue.requeue", name: "q", ids: [] }, "write"]],
  "queue.purge": [[{ kind: "queue.purge", name: "q", ids: [], onlyDead: true }, "write"]],
  "sequence.next": [[{ kind: "sequence.next", name: "s", count: 1 }, "append write"]],
  "sequence.set": [[{ kind: "sequence.set", name: "s", next: 2 }, "write"]],
  "sequence.drop": [[{ kind: "sequence.drop", name: "s", next: 1 }, "write"]],
  "access.change": [
    [{ kind: "access.change", change: { kind: "auth.configure", mode: "off" } }, ADMIN],
    [
      { kind: "access.change", change: { kind: "user.password", user: "ana", password: "" } },
      ANYBODY,
    ],
    [{ kind: "access.change", change: { kind: "user.password", user: "bo", password: "" } }, ADMIN],
    [{ kind: "access.change", change: { kind: "user.grant", user: "ana", role: "root" } }, ADMIN],
    [{ kind: "access.change", change: { kind: "role.add", role: "s" } }, ADMIN],
  ],
  "system.configure": [[{ kind: "system.configure" }, ANYBODY]],
  "system.restore": [[{ kind: "system.restore", quietMs: 0, keepsSequences: true }, ANYBODY]],
};

const cases = Object.values(CASES).flat() as readonly (readonly [Command, string])[];

/**
 * With each verb alone: whether ana may have it done, and which missing verb the error names.
 */
function verdicts(command: Command): { readonly may: readonly Verb[]; readonly missing: unknown } {
  const may: Verb[] = [];
  let missing: unknown;
  for (const verb of VERBS) {
    permit(VERB_BIT[verb]);
    const refused = checkPermission(driver.machine.state, ANA, command);
    if (refused === null) may.push(verb);
    else missing = refused.details["verb"];
  }
  return { may, missing };
}

describe("rights", () => {
  test.each(cases)("of %j: %s", (command, enough) => {
    const { may, missing } = verdicts(command);
    const wanted =
      enough === ANYBODY ? VERBS : VERBS.filter(verb => enough.split(" ").includes(verb));
    expect(may).toEqual(wanted);
    if (enough !== ANYBODY && enough !== ADMIN) expect(missing).toBe(enough.split(" ")[0]);
  });

  test("that are missing do not tell whether a lock is held, or under which token", () => {
    permit(0);
    const none = { key: bo.key.replace(/.$/, last => (last === "0" ? "1" : "0")) };
    for (const kind of ["lock.release", "lock.annotate", "lock.break"] as const) {
      const refused = [bo, none].map(grant =>
        checkPermission(driver.machine.state, ANA, { kind, grant, progress: "" } as Command),
      );
      expect(refused[0]).not.toBeNull();
      expect(refused[0]).toEqual(refused[1]);
    }
  });

  test("to compare, or to see what was there, is to read", () => {
    permit(VERB_BIT.write);
    const put = { kind: "kv.put", key: "a", value: "" } as const;
    const deletion = { kind: "kv.delete", span: { key: "a" } } as const;
    const asking: readonly Command[] = [
      { ...put, prevExist: false },
      { ...put, prevRevision: 0 },
      { ...put, prevValue: "" },
      { ...put, prev: true },
      { ...deletion, prev: true },
      steps({ op: "put", key: "a", value: "", prev: true }),
      steps({ op: "delete", span: { key: "a" }, prev: true }),
    ];
    for (const command of asking)
      expect(checkPermission(driver.machine.state, ANA, command)).toMatchObject({
        details: { verb: "read" },
      });
    permit(VERB_BIT.write | VERB_BIT.read);
    for (const command of asking)
      expect(checkPermission(driver.machine.state, ANA, command)).toBeNull();
  });

  test("to draw a number for an item is to work on it, too", () => {
    const item = { queue: "q", token: 1 };
    const draw = { kind: "sequence.next", name: "s", count: 1, item } as const;
    permit(VERB_BIT.append);
    expect(checkPermission(driver.machine.state, ANA, draw)).toMatchObject({
      details: { verb: "work" },
    });
    permit(VERB_BIT.append | VERB_BIT.work);
    expect(checkPermission(driver.machine.state, ANA, draw)).toBeNull();
  });

  test("are asked for every name and both branches, and name the first that is missing", () => {
    permit(0);
    const span = { from: "a/", to: "a0" };
    const verbs = VERB_BIT.lock | VERB_BIT.write;
    driver.do({ kind: "access.change", change: { kind: "role.permit", role: "r", span, verbs } });
    const both: Command = {
      kind: "lock.acquire",
      name: "a",
      names: ["a", "b"],
      lease: LEASE,
      wait: true,
    };
    const { details } = checkPermission(driver.machine.state, ANA, both) as Refusal;
    expect(details).toEqual({ user: "ana", verb: "lock", name: "b" });
    const put = (key: string): TxnStep => ({ op: "put", key, value: "" });
    const txn: Command = {
      kind: "kv.txn",
      compare: [],
      success: [put("a/1")],
      failure: [put("b")],
    };
    expect(checkPermission(driver.machine.state, ANA, txn)?.details).toMatchObject({
      verb: "write",
      key: "b",
    });
  });
});
