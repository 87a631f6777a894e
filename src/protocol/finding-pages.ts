/** The places in the manual that explain the findings. */

/**
 * The anchors that differ from the finding's code, keyed by the code, or by the kind and the code.
 * These findings have a section of their own, or mean something else for one kind of subject.
 */
const ANCHORS: Readonly<Record<string, string>> = {
  "run-failed": "failed-and-missed-runs",
  "run-missed": "failed-and-missed-runs",
  "definition-stale": "workers-that-disagree-with-the-definition",
  "workers-differ": "workers-that-disagree-with-the-definition",
  "job no-worker": "other-findings-no-worker",
  "partitions holder-silent": "partition-sets-holder-silent",
  "partitions wait-long": "partition-sets-wait-long",
};

/** Returns the address of a finding's explanation, relative to a node's client URL. */
export const findingPage = ({ kind, code }: { kind: string; code: string }): string =>
  `docs/reference/findings.html#${ANCHORS[`${kind} ${code}`] ?? ANCHORS[code] ?? code}`;
