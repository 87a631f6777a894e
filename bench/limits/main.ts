/**
 * `npm run bench -- limits`: multiplies the limits out, and checks that no input stops a node,
 * causes an election or costs a holder its lock. See README.md.
 */
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { workFolder } from "../processes.js";
import { measured, writeResult } from "../result-file.js";
import { HEAP_MIB, ProbedNode } from "./node.js";
import { type Row, Run } from "./run.js";
import { World } from "./world.js";

const { values: flags } = parseArgs({
  options: {
    percent: { type: "string", default: "100" },
    only: { type: "string", default: "" },
    "every-transport": { type: "boolean", default: false },
    output: { type: "string" },
  },
});

const line = (verdict: string, figures: readonly string[], rest: string): string =>
  `${verdict.padEnd(6)}${figures.map(figure => figure.padStart(9)).join("")}  ${rest}`;

function lineOf({ name, transport, verdict, one, flood, note }: Row): string {
  const { heapMib, residentMib } = flood ?? one;
  const keepAliveMs = Math.max(one.keepAliveMs, flood?.keepAliveMs ?? 0);
  const figures = [one.longestMs, flood?.longestMs, keepAliveMs, heapMib, residentMib];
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
  everyTransport: flags["every-transport"],
};
const run = measured(["npm run bench -- limits", ...process.argv.slice(2)].join(" "), 1);
const rows: Row[] = [];
const node = await ProbedNode.plan(workFolder());
console.log(`${percent} % of the limits, and a heap of ${HEAP_MIB} MiB`);
const columns = ["one ms", "flood ms", "renew ms", "heap MiB", "RSS MiB"];
console.log(line("", columns, "via     state: call, case"));
const counts = { ok: 0, FAILED: 0 };
for await (const row of new Run(new World(node, percent / 100), options).rows()) {
  counts[row.verdict] += 1;
  console.log(lineOf(row));
  rows.push(row);
  // The file is rewritten after each row, so that an interrupted run leaves its results.
  if (flags.output !== undefined) writeResult("", { ...run, percent, counts, rows }, flags.output);
}
await node.erase();
console.log(`The run took ${node.totalCpuSeconds().toFixed(0)} s of CPU time.`);
for (const row of rows) if (row.verdict === "FAILED") console.log(lineOf(row));
console.log(`${counts.ok} within the bound, ${counts.FAILED} failed`);
process.exitCode = counts.FAILED > 0 || rows.length === 0 ? 1 : 0;
