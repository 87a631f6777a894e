/** A host that shuts down is not reported as lost. */
import { expect, test } from "vitest";
import { MINUTE, RARELY, Rig } from "./rig.js";

test("a clean stop causes no finding", async () => {
  const rig = new Rig(3);
  const operator = await rig.operator();
  const { client } = rig.host({ owner: "web2" });
  const stop = new AbortController();
  const jobs = Array.from({ length: 20 }, (_, n) => `job${n}`);
  const stopped = jobs.map(job => {
    void operator.schedule(job, { cron: RARELY }).work(() => {});
    return client.schedule(job, { cron: RARELY }).work(() => {}, { signal: stop.signal });
  });
  await rig.advance(2_000);
  for (const job of jobs) await rig.until(operator.call("job.describe", { job, source: "app:1" }));
  stop.abort();
  await rig.until(Promise.all(stopped).then(() => client.close()));
  await rig.advance(4 * MINUTE);
  expect((await rig.until(operator.call("diagnosis.list", {}))).findings).toEqual([]);
});
