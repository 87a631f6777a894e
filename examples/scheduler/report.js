/**
 * The work that one run of the scheduled job does. Replace it with your own.
 *
 * This example fetches the sales of five shops, which takes a second each, and stores the sum in
 * the cluster.
 */
import { setTimeout as pause } from "node:timers/promises";

const SHOPS = 5;
const shopMs = Number(process.env.SHOP_MS ?? 1_000);

/**
 * @param {import("holdfast/client").Client} hf
 * @param {import("holdfast/client").JobRun} run
 */
export async function report(hf, run) {
  const time = run.scheduledAt.toISOString();
  console.log(`${run.job} of ${time} begins (attempt ${run.attempt})`);
  let sold = 0;
  for (let shop = 1; shop <= SHOPS; shop += 1) {
    // This simulates a request to the shop. The signal is aborted if the run must stop.
    await pause(shopMs, undefined, { signal: run.signal });
    sold += shop;
    run.annotate(`${shop} of ${SHOPS} shops`); // Shown by `holdfast who`.
  }
  // A run may happen twice, so every attempt writes the same key. `heldBy` rejects the write if
  // this process was frozen and has lost the run in the meantime. For writes outside Holdfast, use
  // `run.token` instead (see docs/concepts/fencing.md).
  await hf.kv.put(`reports/${run.job}/${time}`, `${sold} sold`, { heldBy: run });
  await run.done(`${sold} sold`);
  console.log(`${run.job} of ${time} is done`);
}
