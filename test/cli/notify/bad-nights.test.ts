/** The messages about a job that fails before a long outage. A night takes five minutes here. */
import { expect, test } from "vitest";
import { MINUTE, Rig } from "./rig.js";

const NIGHT = 5 * MINUTE;

test("the messages tell of a failure, three nights without a cluster, and the recovery", async () => {
  const rig = new Rig(1);
  const operator = await rig.operator();
  for (let count = 0; count < 2; count++) rig.start();
  let isFixed = false;
  const done: number[] = [];
  void operator.schedule("report", { cron: "*/5 * * * *", late: MINUTE }).work(
    async ({ scheduledAt }) => {
      if (!isFixed) throw new Error("the disk is full");
      done.push(scheduledAt.getTime());
    },
    { onError() {} },
  );
  await rig.advance(NIGHT, () => rig.received.length === 1);
  await rig.advance(10_000);
  rig.nodes[0]?.kill();
  await rig.advance(3 * NIGHT + MINUTE);
  rig.nodes[0]?.start();
  await rig.advance(MINUTE);
  rig.sender?.host.process.end();
  isFixed = true;
  await rig.until(operator.call("job.request", { job: "report", fromMs: 0 }));
  await rig.advance(2 * MINUTE);
  expect(done).toHaveLength(4);
  expect(rig.received.map(({ text }) => text)).toEqual(
    [
      /^Problem with job `report`: .*failed.*the disk is full.*\nFix the cause.*\n`holdfast job run report --at \S+`$/,
      /^Critical problem: The cluster has been unreachable from notifier1 for 6\d s\./,
      /^Critical problem: .* from notifier2 for 10 min\. This standby/,
      /^Resolved: the cluster is available again, after 16 min\.\n\nProblem with job `report`: .*missed.*\n.*\n`holdfast job run report --at \S+`$/,
      /^Resolved: job `report` has succeeded, which ends `run-failed` and `run-missed` after 17 min\.$/,
    ].map(pattern => expect.stringMatching(pattern)),
  );
});
