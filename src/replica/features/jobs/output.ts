/** Describes one run of a job with the commands and output of its attempts. */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import { lastEndedSlot, type Output, outputOf, type ReadonlyState } from "../../../state/index.js";
import { given } from "../../kernel/results/given.js";
import { describedAs, jobRuns, type StatusCore } from "./status.js";

type Result = ResultOf<"job.output">;
type Run = NonNullable<Result["run"]>;
type Recorded = ReturnType<typeof jobRuns>["runs"][number];
type Attempt = Recorded["attempts"][number];

const MAX_ATTEMPTS = 20;
/** Manual runs can lie between the start of a gap and a time that the gap covers. */
const SEARCHED_RECORDS = 32;

export function jobOutput(core: StatusCore, params: ParamsOf<"job.output">): Result {
  const { state } = core.machine;
  const { job, failed = false } = params;
  const { kept } = state.outputs.get(job);
  const slot = params.slot ?? lastEndedSlot(state, job, failed);
  const latest = (): Recorded | undefined =>
    failed ? undefined : jobRuns(core, job, undefined, 1).runs[0];
  const record = slot === undefined ? latest() : recordAt(core, job, slot);
  return {
    job,
    ...describedAs(state, job),
    ...given({ run: record && withOutput(state, job, record) }),
    kept: kept.map(({ slot, token, state }) => ({ slot, token, state })),
  };
}

/** A whole second also selects a manual run within that second, because users omit the rest. */
function recordAt(core: StatusCore, job: string, slot: number): Recorded | undefined {
  const before = Math.min(slot + (slot % 1000 === 0 ? 1000 : 1), Number.MAX_SAFE_INTEGER);
  const { runs } = jobRuns(core, job, before, SEARCHED_RECORDS);
  return (
    runs.find(run => run.slot === slot) ??
    fromOutput(core.machine.state.outputs.get(job).kept.filter(one => one.slot === slot)) ??
    runs.find(run => (run.lastSlot ?? run.slot) >= slot)
  );
}

/** A frequent job can lose the record of a run before it has had three further failures. */
function fromOutput(outputs: readonly Output[]): Recorded | undefined {
  const last = outputs.at(-1);
  const attempts = outputs.map(({ state, token, owner, endedWallMs }) => ({
    state,
    token,
    ...given({ owner: owner || undefined, endedAtMs: endedWallMs || undefined }),
  }));
  return last && { slot: last.slot, state: last.state, attempts };
}

function withOutput(state: ReadonlyState, job: string, record: Recorded): Run {
  const shown = ({ progress: _, ...attempt }: Attempt): Run["attempts"][number] => {
    const found = outputOf(state, job, attempt);
    if (typeof found === "string") return { ...attempt, missing: found };
    const { command, text, isTruncated } = found;
    const optional = given({ command: command || undefined, truncated: isTruncated || undefined });
    return { ...attempt, output: text, ...optional };
  };
  return {
    slot: record.slot,
    state: record.state,
    ...given({ lastSlot: record.lastSlot, note: record.note }),
    attempts: record.attempts.slice(-MAX_ATTEMPTS).map(shown),
  };
}
