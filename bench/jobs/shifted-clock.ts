/**
 * Preloaded into the processes of `job-kills --year`. It adds the number of milliseconds in the
 * file `CLOCK_SHIFT_FILE` to `Date.now`, so that the benchmark can move all wall clocks at once.
 */
import { readFileSync } from "node:fs";

const READ_EVERY_MS = 5;
const realNow = Date.now;
let shiftMs = 0;
let readAtMs = 0;

Date.now = (): number => {
  const nowMs = realNow();
  if (nowMs - readAtMs >= READ_EVERY_MS) {
    shiftMs = Number(readFileSync(process.env.CLOCK_SHIFT_FILE ?? "", "utf8"));
    readAtMs = nowMs;
  }
  return nowMs + shiftMs;
};
