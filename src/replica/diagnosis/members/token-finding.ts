/** Reports the API tokens that are about to expire although clients still use them. */
import { formatDuration, plural } from "holdfast-protocol";
import type { Access, ApiToken } from "../../../state/index.js";
import { warningPeriodMs } from "../../features/access/expiring-tokens.js";
import { type Finding, type Moment, type Sees, stated } from "../findings/finding.js";
import { shownText } from "../findings/words.js";
import type { ClusterView } from "./member-findings.js";

/** The last two days of a warning period of two weeks. */
const CRITICAL_PART = 1 / 7;
const MAX_NAMED = 3;
/** A program probably renews a token whose lifetime is shorter than this. */
const SHORT_LIVED_MS = 7 * 86_400_000;

/**
 * Leaves out the short-lived tokens that have a successor. An open connection keeps its old token
 * until that token is rejected, so the use of the old token says nothing about the rotation.
 */
function withoutRotated(access: Access, tokens: readonly ApiToken[]): ApiToken[] {
  const newest = new Map<number, ApiToken | undefined>();
  return tokens.filter(({ user, ttlMs, endsMs }) => {
    if (ttlMs >= SHORT_LIVED_MS) return true;
    if (!newest.has(user))
      newest.set(
        user,
        access.tokensOf(user).findLast(one => one.passwordId === 0),
      );
    return endsMs >= (newest.get(user)?.endsMs ?? 0);
  });
}

/**
 * Names only the tokens of the users that `sees` accepts. The warning itself is for every caller,
 * because a notifier is rarely an administrator.
 */
export function tokenFindings(
  { bytes, nowMs }: Moment,
  cluster: ClusterView,
  access: Access,
  sees: Sees = () => false,
): Finding[] {
  if (access.mode !== "on") return [];
  const ids = new Set(cluster.members.flatMap(({ report }) => report?.expiringTokens ?? []));
  const used = [...ids].flatMap(id => access.token(id) ?? []);
  const tokens = withoutRotated(access, used).sort((a, b) => a.endsMs - b.endsMs);
  if (tokens.length === 0) return [];
  const leftMs = ({ endsMs }: ApiToken): number => Math.max(0, endsMs - nowMs);
  const [summary = "", ...details] = tokens.slice(0, MAX_NAMED).map(token => {
    const name = access.user(token.user)?.name ?? "";
    const which = sees({ kind: "user", name })
      ? `Token ${token.id} of the user ${shownText(bytes, name)}`
      : "A token";
    return `${which} is in use, and expires in ${formatDuration(leftMs(token))}.`;
  });
  if (tokens.length > MAX_NAMED)
    details.push(`${plural(tokens.length - MAX_NAMED, "more token")} will expire soon.`);
  details.push("A client with an expired token loses its locks and cannot run jobs.");
  const isCritical = tokens.some(token => leftMs(token) < warningPeriodMs(token) * CRITICAL_PART);
  return [
    {
      code: "token-expires",
      kind: "cluster",
      name: cluster.clusterId,
      waitingCount: 0,
      severity: isCritical ? "critical" : "warning",
      ...stated(summary, details.join(" ")),
      advice:
        "Create a new token for the user, and give it to all of the old token's clients. Then revoke the old token. Only the user and administrators see the token's ID in holdfast why.",
    },
  ];
}
