/** `npm run bench -- partitions`: how soon a set is balanced and recovers; see ../README.md. */
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { measure, type TrialFigures } from "./trial.js";

export interface Partitions extends Measured {
  readonly trials: readonly TrialFigures[];
}

const { values: flags } = parseArgs({
  options: {
    sizes: { type: "string", default: "1024/100" },
    trials: { type: "string", default: "1" },
    "settle-ms": { type: "string", default: "5000" },
    "ttl-ms": { type: "string", default: "10000" },
    "measure-ms": { type: "string", default: "30000" },
    output: { type: "string" },
  },
});
const times = {
  settleMs: positive("settle-ms", flags["settle-ms"]),
  ttlMs: positive("ttl-ms", flags["ttl-ms"]),
  measureMs: positive("measure-ms", flags["measure-ms"]),
};
const settings = flags.sizes.split(",").map(size => {
  const [count = 0, workers = 0] = /^(\d+)\/(\d+)$/.exec(size)?.slice(1).map(Number) ?? [];
  if (count < 1 || workers < 2)
    throw new Error("--sizes takes partitions/workers, such as 1024/100, with at least 2 workers");
  return { count, workers, ...times };
});

const describe = ({ count, workers, aloneMs, balance, rest, kill }: TrialFigures): string =>
  [
    `The first worker ran all ${count} partitions after ${aloneMs} ms.`,
    `${workers} workers were balanced ${balance.afterSettlingMs} ms after the settling time, ` +
      `with ${balance.moves} moves (minimum ${balance.minimumMoves}).`,
    `In ${times.measureMs} ms of rest, there were ${rest.entries} log entries, ` +
      `${rest.revisions} revisions and ${rest.moves} moves.`,
    `The ${kill.owned} partitions of a killed worker ran again after ${kill.recoveryMs} ms ` +
      `(TTL ${times.ttlMs} ms), with ${kill.moves} moves.`,
  ].join("\n");

const about = measured(commandOf("partitions"), positive("trials", flags.trials));
const trials: TrialFigures[] = [];
for (let round = 0; round < about.rounds; round++)
  for (const setting of settings) {
    const figures = await measure(setting);
    trials.push(figures);
    console.log(`${describe(figures)}\n`);
  }
const result: Partitions = { ...about, trials };
console.log(`written to ${writeResult("partitions.json", result, flags.output)}`);
