/** Generates random commands of all kinds from the examples. Most refer to existing state. */

import type { Command, CommandKind } from "../../../src/state/index.js";
import { accessCommands } from "../examples/access.js";
import { diagnosisCommands } from "../examples/diagnosis.js";
import type { Recipes } from "../examples/example.js";
import { jobCommands } from "../examples/job.js";
import { jobOutputCommands } from "../examples/job-output.js";
import { jobReportCommands } from "../examples/job-reports.js";
import { kvCommands } from "../examples/kv.js";
import { leaseCommands } from "../examples/lease.js";
import { lockCommands } from "../examples/lock.js";
import { partitionCommands } from "../examples/partition.js";
import { slotCommands } from "../examples/slot.js";
import { systemCommands } from "../examples/system.js";
import { queueCommands } from "../examples/work-queue.js";
import type { Subjects } from "./subjects.js";
export function commandsOf(of: Subjects, hasGroups: boolean): () => Command {
  const recipes: Recipes<CommandKind> = {
    ...kvCommands(of),
    ...leaseCommands(of),
    ...accessCommands(of),
    ...systemCommands(of),
    ...diagnosisCommands(of),
    ...lockCommands(of, hasGroups),
    ...slotCommands(of),
    ...jobCommands(of),
    ...jobOutputCommands(of),
    ...jobReportCommands(of),
    ...queueCommands(of),
    ...partitionCommands(of),
  };
  const all = Object.values(recipes) as (readonly [number, () => Command])[];
  const total = all.reduce((sum, [weight]) => sum + weight, 0);
  return () => {
    let at = of.dice.below(total);
    const chosen = all.find(([weight]) => {
      at -= weight;
      return at < 0;
    });
    if (chosen === undefined) throw new Error("the weights add up to the total");
    return chosen[1]();
  };
}
