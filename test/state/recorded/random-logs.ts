/** Random logs of all features, with small limits, full states, users, restores and upgrades. */
import { COMMANDS, ENTRY_FORMAT, newerOption, type StateLimits } from "../../../src/state/index.js";
import type { Step } from "../driver.js";
import { FIRST_CHANGES } from "../random/access-changes.js";
import { Dice } from "../random/dice.js";
import { testFieldBounds, testRoom } from "./boundaries.js";
import type { LogWriter } from "./log-writer.js";
import type { Scenario } from "./scenario.js";
import { THEMES, type Theme, Workload } from "./workload.js";

/** A short history makes the hashes cheap. */
const SHORT_HISTORY = { historyRevisions: 14, endedEntriesKept: 10, endedLeasesKept: 5 };

const SMALL_LIMITS: readonly Partial<StateLimits>[] = [
  { maxKeysPerCommand: 6, maxKeysPerLease: 4 },
  { maxMovesPerCommand: 2, recentPerLine: 2 },
  { maxEntangledEntries: 4, maxNamesPerAcquire: 2 },
  { requestWindowPerClient: 4, maxRequestClients: 3, maxIdempotencyKeys: 4 },
  { requestClientKeptMs: 5_000, idempotencyKeptMs: 5_000, maxKeptAnswerBytes: 300 },
  { endedLeaseKeptMs: 5_000, endedEntryKeptMs: 5_000, historyBytes: 2_000 },
  { maxRangeItems: 3, maxRangeBytes: 480 },
  { maxTxnOperations: 3, maxTxnCompares: 1, maxTxnDepth: 1 },
  { maxLeases: 6, maxLabels: 1, maxLabelNameBytes: 6 },
  { slotsPerJob: 3 },
];

function passTime(log: LogWriter, dice: Dice, isRound: boolean): void {
  if (dice.in(20)) log.waitForDeadline(100_000);
  else if (dice.in(50)) log.wait(dice.one(60_000, 60_000, 600_000, 86_400_000, 14 * 86_400_000));
  else log.wait(dice.one(0, 0, 0, 1_000, 1_000, isRound ? 0 : dice.one(1, 100, 999, 5_000)));
  if (dice.in(100)) log.stepWallClock(dice.one(-3_000, 3_000));
}

/** Nodes propose only commands that the current format supports. */
const isSupported = ({ command }: Step, format: number): boolean =>
  COMMANDS[command.kind].since <= format && newerOption(command, format) === null;

function mixedLog(theme: Theme, seed: number): Scenario {
  const dice = new Dice(seed);
  const limits = Object.assign(
    { ...SHORT_HISTORY },
    ...SMALL_LIMITS.filter(() => dice.in(4)),
    dice.maybe(3, () => ({ maxStateBytes: dice.one(4_000, 8_000, 16_000, 32_000) })),
  );
  const write = (log: LogWriter) => {
    const workload = new Workload(log, dice, theme);
    const isRound = !dice.in(3);
    log.format = dice.one(ENTRY_FORMAT, ENTRY_FORMAT - 1, 3 + dice.below(ENTRY_FORMAT - 2));
    if (theme === "access" || dice.in(5))
      for (const change of FIRST_CHANGES) log.send({ kind: "access.change", change });

    for (let entry = 0; entry < 200; entry++) {
      if (entry === 130) log.format = Math.max(ENTRY_FORMAT - dice.below(2), log.format);
      passTime(log, dice, isRound);
      const steps = Array.from({ length: dice.one(1, 1, 2) }, () => workload.step());
      const supported = steps.filter(step => isSupported(step, log.format));
      if (dice.in(entry < 150 ? 2_000 : 50))
        log.skip(supported, dice.below(supported.length + 1), dice.one("", "", ".unrecorded"));
      log.apply(...supported);
    }
  };
  return { name: `${theme}, seed ${seed}`, limits, hashInterval: 10, write };
}

function boundsLog(theme: Theme, seed: number, tested: Set<string>): Scenario {
  const write = (log: LogWriter) => {
    const workload = new Workload(log, new Dice(seed), theme);
    // Each attempt copies the state, so the log ends once a large value has been accepted.
    for (let entry = 0; entry < 60 && log.machine.counters().stateBytes < 40_000; entry++) {
      const command = workload.command();
      testFieldBounds(log, command, tested);
      log.send(command);
      log.wait(1_000);
    }
  };
  const limits = { ...SHORT_HISTORY, maxValueBytes: 5_000 };
  return { name: `bounds of ${theme}, seed ${seed}`, limits, hashInterval: 20, write };
}

function roomLog(theme: Theme, seed: number): Scenario {
  const write = (log: LogWriter) => {
    const workload = new Workload(log, new Dice(seed), theme);
    for (let entry = 0; entry < 40; entry++) {
      testRoom(log, { command: workload.command() });
      log.wait(1_000);
    }
  };
  return { name: `room for ${theme}, seed ${seed}`, limits: SHORT_HISTORY, write };
}

function forEachTheme(logs: number, make: (theme: Theme, seed: number) => Scenario): Scenario[] {
  return (Object.keys(THEMES) as Theme[]).flatMap((theme, at) =>
    Array.from({ length: logs }, (_, n) => make(theme, 1_000 * at + n)),
  );
}

export const mixedLogs = (): Scenario[] => forEachTheme(40, mixedLog);
export const roomLogs = (): Scenario[] => forEachTheme(6, roomLog);

export function boundsLogs(): Scenario[] {
  const tested = new Set<string>();
  return forEachTheme(16, (theme, seed) => boundsLog(theme, seed, tested));
}
