/** Random logs of queues, tenants and sequences. */
import { ENTRY_FORMAT } from "../../../src/state/index.js";
import { Dice } from "../random/dice.js";
import { QueueCommands } from "./queue-commands.js";
import type { Scenario } from "./scenario.js";

const ENTRIES = 500;

function queueLog(seed: number): Scenario {
  const mix = {
    tenants: seed % 4 !== 0,
    crashes: seed % 3 === 0,
    sequences: seed % 5 === 1,
    keys: seed % 9 > 2,
  };
  // Some logs stay in the previous format, and some leave it with a backlog.
  const upgradeAt = seed % 8 === 0 ? ENTRIES : seed % 7 < 2 ? 200 : 0;
  return {
    name: `queues ${seed}`,
    limits: { endedLeasesKept: 3, ...(seed % 11 < 2 && { maxStateBytes: 12_000 }) },
    write(log) {
      const dice = new Dice(seed);
      const commands = new QueueCommands(log, dice, mix);
      for (let entry = 0; entry < ENTRIES; entry++) {
        log.format = entry < upgradeAt ? ENTRY_FORMAT - 1 : ENTRY_FORMAT;
        if (dice.in(25)) log.waitForDeadline(dice.in(4) ? 4_000_000 : 60_000);
        else log.wait(dice.one(0, 0, 0, 100, 300, 1_000));
        if (dice.in(100)) log.stepWallClock(dice.one(-1_000, 1_000));
        log.send(commands.next());
      }
    },
  };
}

export const QUEUE_LOGS = Array.from({ length: 48 }, (_, n) => queueLog(n + 1));
