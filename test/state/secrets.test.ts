/**
 * What a user learns of keys, locks, queues, sequences and jobs to which it has no right. Two
 * machines differ only in what ana may not see: whatever she sends them, both must answer alike.
 */
import { expect, test } from "vitest";
import type { AccessChange, Caller, Command, CommandResult } from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver } from "./driver.js";
import { commandsOf } from "./random/commands.js";
import { Dice } from "./random/dice.js";
import { Subjects } from "./random/subjects.js";

const RUNS = cases(30);
const FIRST_SEED = Number(process.env["SEED"] ?? 1);
const STEPS = 100;
const ROOT: Caller = { user: 2, credential: 0 };
const ALL_VERBS = 127;
/** Users cannot send them: only nodes propose them. */
const OF_NODES =
  /^(?:kv\.deleteUnchanged|lease\.expire|lock\.cancel|lock\.giveBack|partition\.assign|system\..*)$/;

const permit = (from: string, to: string, verbs: number): AccessChange => ({
  kind: "role.permit",
  role: "r",
  span: { from, to },
  verbs,
});

/** Of the names in the commands, those that begin with `a`, and something below `d/`. */
const rightsOfAna = (verbs: number): readonly AccessChange[] => [
  { kind: "user.add", user: "root", password: "" },
  { kind: "user.add", user: "ana", password: "p" },
  { kind: "user.add", user: "bob", password: "" },
  { kind: "role.add", role: "r" },
  permit("a", "b", ALL_VERBS),
  permit("d/", "d0", verbs),
  { kind: "user.grant", user: "ana", role: "r" },
];

/** Of the same kinds and in the same number, with other names and values. */
const hidden = (isFirst: boolean): readonly Command[] => {
  const name = isFirst ? "b" : "z";
  return [
    { kind: "kv.put", key: isFirst ? "b/k" : "z", value: name },
    { kind: "lease.grant", lease: "1", ttlMs: 60_000 },
    {
      kind: "lock.acquire",
      name: isFirst ? "b" : "b/x",
      lease: "1",
      wait: true,
      actor: isFirst ? "t1" : "t2",
    },
    { kind: "queue.push", name, items: [{ value: name }] },
    { kind: "queue.claim", name, lease: "1", limit: 1, asksAgain: false },
    { kind: "sequence.next", name, count: 3 },
    { kind: "partition.join", name, count: 3, lease: "1" },
    { kind: "slot.claim", job: isFirst ? "b/j" : "z", slot: 2, lease: "1", onAbandon: "reclaim" },
  ];
};

function worldWith(isFirst: boolean, verbs: number): Driver {
  const driver = new Driver();
  const change = (one: AccessChange): Command => ({ kind: "access.change", change: one });
  const all = [
    ...rightsOfAna(verbs).map(change),
    ...hidden(isFirst),
    change({ kind: "auth.configure", mode: "on" }),
  ];
  for (const command of all) {
    const result = driver.answer({ caller: ROOT, command });
    if (result.kind === "refused") throw new Error(`${command.kind}: ${result.code}`);
  }
  return driver;
}

const outcomes = new Map<string, number>();

function compare(seed: number): void {
  const dice = new Dice(seed);
  const verbs = dice.one(ALL_VERBS, dice.below(ALL_VERBS));
  const [one, other] = [worldWith(true, verbs), worldWith(false, verbs)];
  // They name what the first one has, also what is hidden: a guess may be right.
  const command = commandsOf(new Subjects(dice, () => one.machine), dice.in(2));
  const caller: Caller = { user: one.machine.access.users.get("ana")?.id ?? 0, credential: 0 };
  for (let step = 0; step < STEPS; step++) {
    const passedMs = dice.in(4) ? dice.below(30_000) : 0;
    const sent = command();
    if (OF_NODES.test(sent.kind)) continue;
    const answer = (driver: Driver): CommandResult => {
      driver.nowMs += passedMs;
      return driver.answer({ caller, command: sent });
    };
    const result = answer(one);
    const what = `seed ${seed}, step ${step}: ${JSON.stringify(sent)}`;
    expect(answer(other), what).toEqual(result);
    const outcome = result.kind === "refused" ? result.code : "done";
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  }
}

test("no answer depends on what its caller may not see", { timeout: 600_000 }, () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++) compare(seed);
  // She can do something, and meets what she may not.
  for (const outcome of ["done", "PERMISSION_DENIED"])
    expect(outcomes.get(outcome)).toBeGreaterThan(RUNS * 10);
});
