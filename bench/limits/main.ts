/**
 * `npm run bench -- limits`: multiplies the limits out, and checks that no input blocks a node or
 * makes it run out of memory. See README.md.
 */
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { workFolder } from "../processes.js";
import { measured, writeResult } from "../result-file.js";
import { HEAP_MIB, ProbedNode } from "./node.js";
import { type Row, Run } from "./run.js";
import { slowness } from "./verdict.js";
import { World } from "./world.js";

const { values: flags } = parseArgs({
  options: {
    percent: { type: "string", default: "100" },
    only: { type: "string", default: "" },
    attempts: { type: "string", default: "3" },
    "every-transport": { type: "boolean", default: false },
    profile: { type: "boolean", default: false },
    output: { type: "string" },
  },
});

const line = (verdict: string, figures: readonly string[], rest: string): string =>
  `${verdict.padEnd(6)}${figures.map(figure => figure.padStart(9)).join("")}  ${rest}`;

function lineOf({ name, transport, verdict, one, flood, note }: Row): string {
  const { heapMib, residentMib } = flood ?? one;
  const figures = [one.longestMs, flood?.longestMs, heapMib, residentMib];
  const rest = `${transport.padEnd(8)}${name}${note === "" ? "" : ` (${note})`}`;
  return line(
    verdict,
    figures.map(figure => figure?.toFixed(0) ?? ""),
    rest,
  );
}

const percent = positive("percent", flags.percent);
const options = {
  only: new RegExp(flags.only),
  attempts: positive("attempts", flags.attempts),
  everyTransport: flags["every-transport"],
  profile: flags.profile,
};
const run = measured(["npm run bench -- limits", ...process.argv.slice(2)].join(" "), 1);
const rows: Row[] = [];
const node = await ProbedNode.plan(workFolder());
console.log(
  `${percent} % of the limits, a heap of ${HEAP_MIB} MiB, and a machine that takes ` +
    `${slowness().toFixed(1)} times as long as the reference`,
);
console.log(line("", ["one ms", "flood ms", "heap MiB", "RSS MiB"], "via     state: call, case"));
const counts = { ok: 0, gc: 0, FAILED: 0 };
for await (const row of new Run(new World(node, percent / 100), options).rows()) {
  counts[row.verdict] += 1;
  console.log(lineOf(row));
  if (row.explanation && (row.verdict !== "ok" || flags.profile)) {
    const { withoutGcMs, functions } = row.explanation;
    console.log(`        ${withoutGcMs.toFixed(0)} ms without garbage collection: ${functions}`);
  }
  rows.push(row);
  // The file is rewritten after each row, so that an interrupted run leaves its results.
  if (flags.output !== undefined) writeResult("", { ...run, percent, counts, rows }, flags.output);
}
await node.erase();
console.log(`The run took ${node.totalCpuSeconds().toFixed(0)} s of CPU time.`);
console.log(
  `${counts.ok} within the bound, ${counts.gc} above it because of garbage collection, ` +
    `${counts.FAILED} failed`,
);
process.exitCode = counts.FAILED > 0 || rows.length === 0 ? 1 : 0;
