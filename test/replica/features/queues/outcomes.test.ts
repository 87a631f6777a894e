/** In every situation of `outcomes.tsv`, a queue does as well as under the better of two releases. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { ENTRY_FORMAT, PREVIOUS_BASE_FORMAT } from "../../../../src/state/index.js";
import { startTestCluster } from "../../../../src/testing/cluster.js";
import { variations } from "../../../effort.js";
import { writeFormat } from "../../older-format.js";
import { type Outcome, outcomeOf } from "./outcome-run.js";

const rows = readFileSync(new URL("outcomes.tsv", import.meta.url), "utf8")
  .split(/\r?\n/)
  .filter(line => line !== "" && !line.startsWith("#"))
  .map(line => line.split("\t"));

function recorded(text: string): Outcome {
  const [dead, waitS, named, checks] = text.split(" ");
  return { dead: Number(dead), waitS: Number(waitS), named: named!, checks: Number(checks) };
}

function boundsOf(cause: string, before: Outcome, last: Outcome) {
  // The node cannot tell this from "bad items, busy peers", where good items must not stall.
  const other = cause === "broken host, busy peers" ? last : before;
  // For 15 s, the node cannot tell this from "broken host".
  const delayS = cause === "bad after long items" ? 15 : 1;
  return {
    dead: 1.2 * Math.min(other.dead, last.dead) + 5,
    waitS: 1.2 * Math.min(other.waitS, last.waitS) + delayS,
    checks: Math.max(last.checks - 10, 25),
  };
}

// The formats differ only in the retries of groups.
const cells = rows.flatMap(row =>
  (row[3] === "yes" ? [PREVIOUS_BASE_FORMAT, ENTRY_FORMAT] : [ENTRY_FORMAT]).map(format => [
    String(format),
    ...row,
  ]),
);

test.each(variations(cells, 7))(
  "format %s, %s: %s attempts, handlers of %s s, groups: %s, concurrency %s",
  async (format, cause, attempts, handlerS, groups, concurrency, before, last, named, newer) => {
    if (Number(format) < ENTRY_FORMAT) writeFormat(Number(format));
    const t = await startTestCluster({ nodes: 1 });
    onTestFinished(() => t.close());
    const outcome = await outcomeOf(t, {
      cause,
      attempts: Number(attempts),
      handlerMs: Number(handlerS) * 1000,
      hasGroups: groups === "yes",
      concurrency: Number(concurrency),
    });
    const bounds = boundsOf(cause, recorded(before), recorded(newer ?? last));
    expect.soft(outcome.dead, "dead items").toBeLessThanOrEqual(bounds.dead);
    expect.soft(outcome.waitS, "mean wait").toBeLessThanOrEqual(bounds.waitS);
    expect.soft(outcome.named || "-", "named workers").toBe(named);
    if (named !== "-") expect(outcome.checks, "checks").toBeGreaterThanOrEqual(bounds.checks);
  },
);
