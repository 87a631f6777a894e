/** A rule that no recorded log reaches could change unnoticed. See "Recorded logs" in README.md. */
import { expect, test } from "vitest";
import { bundleReplay, instrument } from "../state/recorded/instrument.js";
import { RELEASES, readRecording, recordingFiles } from "../state/recorded/recording.js";
import { unreachedFunctions } from "../state/recorded/unreached.js";

/** Functions or whole classes that no log can reach, by reason. */
const UNREACHABLE: Readonly<Record<string, readonly string[]>> = {
  "runs only after a bug": ["Skipping.failure"],
  "is a marker that is never called": ["onlyNodes", "flags.read"],
  "only completes an interface": ["PlannedChanges.delay", "RepeatedTexts"],
  "estimates work before a command is in the log": ["Counted"],
  "serves only reads, but shares its name with a member that commands use": [
    "DeathOrder.ofQueue",
    "DeathOrder.scanBackward",
    "EntryReader.next",
    "IdQueue.at",
    "IdQueue.ids",
    "KeyspaceStream",
    "LeaseKeys.requests",
    "LevelOrder.has",
    "LockQueues.count",
    "LockQueues.firstKey",
    "ObservedTenant.lastLimit",
    "Permissions.has",
    "QueueObservations.lowAdvancedMs",
    "QueueObservations.waitingSinceMs",
    "ReadyItems.has",
    "RetryCounts.ofQueue",
    "Revocations.of",
    "StateMachine.range",
    "TimedHolds.has",
    "WorkQueues.claims",
  ],
};

const isExcused = (name: string): boolean =>
  Object.values(UNREACHABLE)
    .flat()
    .some(excused => `${name}.`.startsWith(`${excused}.`));

test("the recorded logs reach every function that applies commands", async () => {
  const code = instrument(await bundleReplay());
  const missed = () =>
    unreachedFunctions(code)
      .filter(({ name }) => !isExcused(name))
      .map(({ file, name }) => `${file}: ${name}`);
  expect(missed(), "before the replay").toContainEqual(expect.stringMatching(/applyQueueClaim$/));

  for (const file of recordingFiles()) {
    const { fields, logs } = readRecording(new URL(file, RELEASES));
    for (const log of logs) code.replayLog(log, new Set(fields), 1);
  }
  expect(missed()).toEqual([]);
});
