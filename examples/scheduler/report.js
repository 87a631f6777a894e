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
 * @param {object} run
 * @param {import("holdfast/client").Client} run.hf
 * @param {string} run.job
 * @param {number} run.tick The scheduled time of the run, in Unix milliseconds.
 * @param {import("holdfast/client").Claim} run.claim
 * @param {AbortSignal} run.signal Aborted if the run is lost. Stop immediately then.
 * @returns {Promise<string>} A note that `holdfast runs` shows.
 */
export async function report({ hf, job, tick, claim, signal }) {
  if (!(shopMs > 0)) throw new Error(`SHOP_MS must be a number: ${process.env.SHOP_MS}`);
  let sold = 0;
  for (let shop = 1; shop <= SHOPS; shop += 1) {
    await pause(shopMs, undefined, { signal }); // Simulates a request to the shop.
    sold += shop;
    claim.annotate(`${shop} of ${SHOPS} shops`); // Shown by `holdfast who`.
  }
  // A run may happen twice, so the key contains the tick and a second run writes the same key.
  // `heldBy` rejects the write if this process was frozen and has lost the run in the meantime. For
  // writes outside Holdfast, use `claim.token` instead (see docs/concepts/fencing.md).
  const name = `reports/${job}/${new Date(tick).toISOString()}`;
  await hf.kv.put(name, `${sold} sold`, { heldBy: claim });
  return `${sold} sold`;
}
