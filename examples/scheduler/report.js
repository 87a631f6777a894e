/**
 * What one run of the scheduler's job does. Put your own work here.
 *
 * This one asks five shops what they sold, a second each, and writes the sum into the cluster.
 */
import { setTimeout as pause } from "node:timers/promises";

const SHOPS = 5;
const shopMs = Number(process.env.SHOP_MS ?? 1_000);

/**
 * @param {object} run
 * @param {import("holdfast/client").Client} run.hf
 * @param {string} run.job
 * @param {number} run.tick What the run is for, in milliseconds since 1970.
 * @param {import("holdfast/client").Claim} run.claim
 * @param {AbortSignal} run.signal Fires when the run is lost: stop at once.
 * @returns {Promise<string>} A note that `holdfast runs` shows.
 */
export async function report({ hf, job, tick, claim, signal }) {
  if (!(shopMs > 0)) throw new Error(`SHOP_MS must be a number: ${process.env.SHOP_MS}`);
  let sold = 0;
  for (let shop = 1; shop <= SHOPS; shop += 1) {
    await pause(shopMs, undefined, { signal }); // in place of a request to the shop
    sold += shop;
    claim.annotate(`${shop} of ${SHOPS} shops`); // `holdfast who` shows it
  }
  // A run may happen twice, so the result has its tick in its name: the second run writes the same.
  // `heldBy` refuses the write of a process that was frozen here and has lost the run meanwhile.
  // Outside Holdfast use `claim.token` for that, see docs/concepts/fencing.md.
  const name = `reports/${job}/${new Date(tick).toISOString()}`;
  await hf.kv.put(name, `${sold} sold`, { heldBy: claim });
  return `${sold} sold`;
}
