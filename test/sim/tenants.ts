/**
 * A workload: workers whose queue has many groups and a backlog, so that retried and returned items
 * compete with other items. retry-turns.ts checks the order of the claims.
 */
import { pick, type Workload } from "./work.js";
import { NAME, pushAndWork } from "./workers.js";

const GROUPS = ["", "", ...Array.from({ length: 10 }, (_, at) => `tenant${at}`)];
/** Limits the backlog, so that the run ends soon. */
const MAX_LEFT = 24;
const PUSHES = 4;

export const tenants: Workload = (me, work) =>
  pushAndWork(me, work, false, async () => {
    const queue = me.client.queue<string>(NAME);
    for (let left = PUSHES; left > 0 && me.cluster.truth.items.leftIn(NAME) < MAX_LEFT; left -= 1) {
      await queue.push(me.sized(`item:${me.name}:${work.nextNumber()}`), {
        group: pick(me, GROUPS),
      });
      work.count("item pushed");
    }
  });
