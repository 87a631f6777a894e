/** Converts the definitions of jobs between the form that clients see and the stored form. */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import { CronError, checkZone, parseCron } from "../../../cron/index.js";
import type { JobDefinition } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { given } from "../../kernel/results/given.js";

/** Spellings are normalized, so that two hosts that mean the same schedule do not disagree. */
export function storedDefinition(params: ParamsOf<"job.define">): JobDefinition | Failure {
  const { everyMs = 0, lateMs = 0, maxRunMs = 0 } = params;
  const { overlap = "skip", onAbandon = "reclaim", retries = 0, external = false } = params;
  let parameter = "cron";
  try {
    const cron = params.cron === undefined ? "" : parseCron(params.cron).text;
    parameter = "tz";
    const tz = checkZone(params.tz ?? "UTC");
    const settings = { lateMs, overlap, onAbandon, retries, maxRunMs, isExternal: external };
    return { cron, everyMs, tz, ...settings };
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
    return { code: "INVALID_PARAMETER", message: error.message, details: { parameter } };
  }
}

export function shownDefinition(
  definition: JobDefinition,
): NonNullable<ResultOf<"job.get">["definition"]> {
  const { cron, everyMs, tz, lateMs, overlap, onAbandon, retries, maxRunMs } = definition;
  return {
    ...given({ cron: cron || undefined, everyMs: everyMs || undefined }),
    tz,
    overlap,
    onAbandon,
    retries,
    ...given({
      lateMs: lateMs || undefined,
      maxRunMs: maxRunMs || undefined,
      external: definition.isExternal || undefined,
    }),
  };
}
