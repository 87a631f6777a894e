/** Describes the workers of a job, with what they have reported. */
import type { ResultOf } from "holdfast-protocol";
import {
  isSameDefinition,
  type Job,
  type ReadonlyState,
  reportedWorkers,
} from "../../../state/index.js";
import { given } from "../../kernel/results/given.js";
import { shownDefinition } from "./definition.js";

/** The fingerprints stay hidden, because a short secret could be guessed from its hash. */
export function shownWorkers(state: ReadonlyState, job: Job): ResultOf<"job.get">["workers"] {
  const variants = state.reports.of(job.name);
  return reportedWorkers(state, job).map(({ lease, owner, variant }) => {
    const declared = variant && {
      variant: variants.indexOf(variant),
      ...(isSameDefinition(variant.definition, job.definition)
        ? {}
        : { definition: shownDefinition(variant.definition) }),
    };
    return { lease, ...given({ owner: owner || undefined, declared }) };
  });
}
