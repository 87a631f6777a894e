/** Random logs in which nearly every command succeeds, for rules that need long preparation. */
import { type Command, ENTRY_FORMAT, isActiveRequest, SINCE } from "../../../src/state/index.js";
import { jobCommands } from "../examples/job.js";
import { Dice } from "../random/dice.js";
import { Subjects } from "../random/subjects.js";
import { keyCommand } from "./key-commands.js";
import type { LogWriter } from "./log-writer.js";
import type { Scenario } from "./scenario.js";
import { acquire, batch, expire, JOB, lease, times } from "./shorthands.js";

function anyRequest(log: LogWriter, dice: Dice): string {
  const keys = log.state.kv
    .values("", null)
    .filter(isActiveRequest)
    .map(({ key }) => key);
  return keys.length === 0 ? "none" : dice.one(...keys);
}

/** Actors wait for each other on locks of all modes. */
function deadlocks(log: LogWriter, dice: Dice): void {
  const ids = ["1", "2", "3", "4", "5", "6"];
  const name = () => dice.one("a", "b", "c", "d");
  batch(log, ...ids.map(lease));
  for (let entry = 0; entry < 150; entry++) {
    const id = dice.one(...ids);
    const lock = { ...acquire(name(), id), actor: dice.in(10) ? "" : "t" };
    const grant = { key: anyRequest(log, dice) };
    const to = anyRequest(log, dice);
    const request = dice.one<Command>(
      lock,
      { ...lock, mode: "shared" },
      { ...lock, name: dice.one("s", "t"), mode: "permit", permits: 2 },
      { ...lock, names: [...new Set([lock.name, name()])] },
    );
    const other = dice.one<Command[]>(
      [expire(id), lease(id)],
      [{ kind: "lock.release", grant }],
      [{ kind: "lock.handOver", grant, to }],
      [{ kind: "lock.yield", grant, to, graceMs: 2_000 }],
      [{ kind: "lock.break", grant, afterMs: dice.one(2_000, 4_000), why: "w" }],
      [{ kind: "lock.configure", name: name(), maxHoldMs: dice.one(0, 5_000, 9_000) }],
    );
    log.wait(dice.one(0, 0, 0, 1_000));
    batch(log, ...(dice.in(2) ? [request] : other));
  }
}

/** A job runs every second, so that its times often equal the clock and each other. */
function schedule(log: LogWriter, dice: Dice): void {
  const { job } = JOB;
  const of = new Subjects(dice, () => log.machine);
  of.name = () => job;
  const recipes = jobCommands(of);
  const recipe = (kind: keyof typeof recipes): Command => recipes[kind][1]();
  log.format = dice.one(
    ENTRY_FORMAT,
    ENTRY_FORMAT,
    ENTRY_FORMAT - 1,
    SINCE.delayedRuns,
    SINCE.requestedRuns,
  );
  batch(log, lease("1"), recipe("job.define"));
  // Long runs delay later runs.
  const pauses = dice.one([0, 0, 0, 0, 1_000], [0, 0, 1_000], [0, 1_000]);

  for (let entry = 0; entry < 200; entry++) {
    log.wait(dice.one(...pauses));
    if (dice.in(80)) log.stepWallClock(dice.one(-2_000, 3_000));
    const nowMs = log.wallMs;
    const { version = 0, throughMs = 0 } = of.job(job) ?? {};
    const firstMs = throughMs >= nowMs ? 0 : Math.max(throughMs + 1_000, nowMs - 3_000);
    const passed = {
      job,
      version,
      firstMs,
      previousMs: nowMs - 1_000,
      lastMs: nowMs,
      throughMs: nowMs,
    };
    const wrong = dice.maybe(15, () =>
      dice.one({ firstMs: throughMs }, { previousMs: nowMs }, { throughMs }),
    );
    const due: Command = {
      kind: "job.due",
      nowMs,
      jobs: [{ ...passed, ...wrong }],
      nextMs: [nowMs + 1_000],
    };
    const claim: Command = { kind: "job.claim", job, lease: "1", asksAgain: false, leaves: false };
    const grant = { key: anyRequest(log, dice) };
    const finish: Command = {
      kind: "slot.finish",
      grant,
      outcome: dice.one("done", "failed", "failed", "unused"),
    };
    const slot = nowMs + 1_000 * (1 - dice.below(6));
    const rare = dice.one<Command[]>(
      [expire("1"), lease("1")],
      [
        {
          kind: "slot.claim",
          job,
          slot,
          lease: "1",
          onAbandon: "reclaim",
          retry: dice.in(2),
          asJob: dice.in(2),
        },
      ],
      [recipe(dice.one("job.pause", "job.resume", "job.resume"))],
      [recipe(dice.one("job.define", "job.run", "job.stop"))],
      dice.in(4) ? [{ kind: "system.restore", quietMs: 1_000, keepsSequences: true }] : [due],
    );
    batch(
      log,
      ...dice.one([due], [due, claim], [claim], [finish], [finish], [recipe("job.request")], rare),
    );
  }
}

/** Transactions read and compare keys that exist. */
function transactions(log: LogWriter, dice: Dice): void {
  const of = new Subjects(dice, () => log.machine);
  const { span } = of;
  of.name = () => "a";
  of.lease = () => dice.one("1", "2");
  of.key = () => `a/${dice.below(8)}`;
  of.value = () => dice.one("", "x", "y");
  of.span = () => (dice.in(2) ? { from: "a/", to: "a0" } : span());
  batch(log, lease("1"), lease("2"));
  for (let entry = 0; entry < 100; entry++) {
    const put: Command = { kind: "kv.put", key: of.key(), value: of.value() };
    const compact: Command = { kind: "kv.compact", revision: of.recent() };
    batch(
      log,
      dice.in(20) ? compact : dice.one<Command>(put, put, acquire("a", of.lease())),
      keyCommand(of),
    );
  }
}

export const denseLogs = (): Scenario[] =>
  [deadlocks, ...times(8, () => schedule), transactions].flatMap((write, at) =>
    times(30, n => ({
      name: `${write.name}, seed ${100 * at + n}`,
      limits: {
        historyRevisions: 10,
        endedEntriesKept: 8,
        ...(n % 2 === 0 && { slotsPerJob: 4, maxRangeItems: 4, maxRangeBytes: 200 + n }),
      },
      hashInterval: 10,
      write: (log: LogWriter) => write(log, new Dice(100 * at + n)),
    })),
  );
