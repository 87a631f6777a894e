/** Searches the names of locks, elections, sets, queues and jobs. */
import { jobOfLock, type ResultOf } from "holdfast-protocol";
import { editDistance } from "../../base/edit-distance.js";
import { partitionOfLock, type ReadonlyState } from "../../state/index.js";
import type { Sees } from "./findings/finding.js";
import type { Survey } from "./survey.js";

type Match = ResultOf<"diagnosis.find">["matches"][number];

/** The maximum number of names that are compared with an unknown name by edit distance. */
const MAX_COMPARED = 2_000;
const LONGEST_COMPARED = 64;
const MAX_SIMILAR = 5;

function* names({ others, locks, free }: Survey): Generator<Match> {
  yield* others;
  // Each run of a job has its own lock. List the job instead of those locks.
  for (const { kind, name } of locks) if (jobOfLock(name) === null) yield { kind, name };
  for (const name of free) if (jobOfLock(name) === null) yield { kind: "lock", name };
}

/** Returns the part of a name that the caller knows, in lowercase. */
const searched = (name: string, { namespace = "" }: Sees, length = name.length): string =>
  name.slice(namespace.length, namespace.length + length).toLowerCase();

/** Searches names and the descriptions of jobs. Names that begin with `text` come first. */
export function findNames(
  state: ReadonlyState,
  survey: Survey,
  text: string,
  limit: number,
  sees: Sees,
): Match[] {
  const wanted = text.toLowerCase();
  const first: Match[] = [];
  const later: Match[] = [];
  for (const { kind, name } of names(survey)) {
    const at = searched(name, sees).indexOf(wanted);
    const found = at === 0 ? first : later;
    const isMatch =
      at >= 0 ||
      (kind === "job" && state.descriptions.get(name)?.description.toLowerCase().includes(wanted));
    if (!isMatch || found.length >= limit) continue;
    // A set that matches stands for all of its partitions.
    const set = kind === "lock" ? partitionOfLock(state, name)?.set : undefined;
    if (set && searched(set.name, sees).includes(wanted) && sees({ kind, name: set.name }))
      continue;
    if (sees({ kind, name })) found.push({ kind, name });
    if (first.length >= limit) break;
  }
  return [...first, ...later].slice(0, limit);
}

/** Suggests existing names that are similar to an unknown name, closest first. */
export function similarNames(survey: Survey, wrong: string, sees: Sees): Match[] {
  const wanted = searched(wrong, sees, LONGEST_COMPARED);
  const best: { readonly match: Match; readonly far: number }[] = [];
  let bound = Math.max(2, Math.floor(wanted.length / 4));
  let compared = 0;
  for (const match of names(survey)) {
    const name = searched(match.name, sees, LONGEST_COMPARED);
    const isPart = wanted.length > 2 && (name.includes(wanted) || wanted.includes(name));
    const isAlike = compared < MAX_COMPARED && Math.abs(name.length - wanted.length) <= bound;
    // Names that the caller may not see must not count towards the limit on comparisons. Otherwise
    // the suggestions would depend on those hidden names.
    if (!(isPart || isAlike) || !sees(match)) continue;
    if (!isPart) compared++;
    const far = isPart ? 0 : editDistance(wanted, name, bound);
    if (far > bound) continue;
    const place = best.findLastIndex(
      one => one.far < far || (one.far === far && one.match.name.length <= match.name.length),
    );
    best.splice(place + 1, 0, { match, far });
    if (best.length > MAX_SIMILAR) best.pop();
    bound = best[MAX_SIMILAR - 1]?.far ?? bound;
  }
  return best.map(({ match }) => match);
}
