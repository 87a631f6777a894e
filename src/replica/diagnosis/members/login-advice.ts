/**
 * Adds to the advice about a missing worker that the cluster keeps rejecting logins. A rejected
 * client is anonymous, so the sentence names nobody, and every caller may read it.
 */
import { REPEATED_REJECTIONS } from "../../features/access/rejected-logins.js";
import type { Finding, FindingCode } from "../findings/finding.js";
import type { ClusterView } from "./member-findings.js";

const MISSING_WORKER: readonly FindingCode[] = ["no-worker", "no-owner", "no-holder"];
/** Keep this short, because notifications shorten long advice, which may end with a command. */
const ADVICE =
  "The cluster keeps rejecting logins or tokens, so check the workers' credentials first.";

export function withLoginAdvice(
  findings: readonly Finding[],
  { members }: Pick<ClusterView, "members">,
): readonly Finding[] {
  const rejected = members.reduce((sum, { report }) => sum + (report?.rejectedLogins ?? 0), 0);
  if (rejected < REPEATED_REJECTIONS) return findings;
  return findings.map(one =>
    MISSING_WORKER.includes(one.code) ? { ...one, advice: `${ADVICE} ${one.advice}` } : one,
  );
}
