/** Selects the logs that cover the most rules within a budget of replay time. */
import type { Instrumented } from "./instrument.js";
import type { Log } from "./recording.js";

export interface Measured {
  readonly log: Log;
  /** The counters of the outcomes that the log reaches. */
  readonly outcomes: readonly number[];
  /** An estimate of the replay time that does not depend on the machine, in executed probes. */
  readonly cost: number;
}

const COST_PER_LINE = 60;
const COST_PER_BYTE = 2;
const COST_PER_RELOAD = 5_000;

export function measure(code: Instrumented, log: Log, fields: ReadonlySet<string>): Measured {
  code.counters.fill(0);
  code.replayLog(log, fields, 1);

  const outcomes: number[] = [];
  let cost = log.lines.length * COST_PER_LINE + JSON.stringify(log).length * COST_PER_BYTE;
  cost += log.lines.filter(line => "states" in line).length * COST_PER_RELOAD;
  code.counters.forEach((count, outcome) => {
    if (count > 0) outcomes.push(outcome);
    cost += count;
  });
  return { log, outcomes, cost };
}

/** A changed rule does not show every time it is reached, so further logs also have some value. */
const worthAfter = (logs: number): number => (logs === 0 ? 30 : 1 / logs ** 1.5);

/** `fixed` lists the logs that are recorded in any case. */
export function select(
  candidates: readonly Measured[],
  fixed: readonly Measured[],
  budget: number,
): Measured[] {
  const reached: number[] = [];
  const count = ({ outcomes }: Measured) => {
    for (const outcome of outcomes) reached[outcome] = (reached[outcome] ?? 0) + 1;
  };
  fixed.forEach(count);

  const worthOf = ({ outcomes, cost }: Measured) =>
    outcomes.reduce((sum, outcome) => sum + worthAfter(reached[outcome] ?? 0), 0) / cost;
  const ranking = candidates.map(candidate => ({ candidate, worth: Number.MAX_VALUE }));
  const selected = new Set<Measured>();
  let remaining = budget;

  // A log's worth only falls, so only the best log needs to be evaluated again.
  for (let best = ranking.pop(); best !== undefined; best = ranking.pop()) {
    const { candidate } = best;
    if (candidate.cost > remaining) continue;
    const worth = worthOf(candidate);
    const place = ranking.findIndex(other => other.worth > worth);
    if (place >= 0) {
      ranking.splice(place, 0, { candidate, worth });
      continue;
    }

    selected.add(candidate);
    remaining -= candidate.cost;
    count(candidate);
  }
  return candidates.filter(candidate => selected.has(candidate));
}
