/**
 * Gives the nodes different election timeouts, makes some of them preferred leaders, and checks
 * each transfer to a preferred leader. All other invariants then show that safety needs neither.
 */
import { DEFAULT_ELECTION_TIMING } from "../../src/base/election-timing.js";
import { randomStream } from "../../src/base/random.js";
import type { SimCluster } from "./cluster.js";
import { sometimes } from "./coverage.js";
import type { SimNode } from "./node.js";
import type { Overrides } from "./script.js";

const ONE_IN = 10;
const TIMINGS = [
  DEFAULT_ELECTION_TIMING,
  { heartbeatIntervalMs: 100, electionTimeoutMs: 500 },
  { heartbeatIntervalMs: 40, electionTimeoutMs: 300 },
];
/** A run lasts only seconds. */
const LIMITS = { leaderOfferMs: 200, preferredAfterMs: 1_000 };
/** Allows for the drift of the leader's clock. */
const MIN_STEADY_MS = 0.9 * LIMITS.preferredAfterMs;

/** Calm runs allow no change of leader, and a requested scenario relies on the usual timing. */
export function variesLeaderSettings({ seed, truth }: SimCluster, overrides: Overrides): boolean {
  if (truth.isCalm || truth.isSlow) return false;
  const isDrawn = randomStream(seed, "leader settings").below(ONE_IN) === 0;
  return overrides.leaderSettings ?? (isDrawn && overrides.plan === undefined);
}

export function varyLeaderSettings(cluster: SimCluster): void {
  cluster.equip(node => {
    const random = randomStream(cluster.seed, `leader settings/${node.name}`);
    node.timing = TIMINGS[random.below(TIMINGS.length)] ?? DEFAULT_ELECTION_TIMING;
    node.preference = { isPreferred: random.below(2) === 0, limits: LIMITS };
    node.onInfo = message => {
      const [, name] = /preferred leader (\S+)$/.exec(message) ?? [];
      if (name !== undefined) checkTransfer(cluster, node, cluster.node(name));
    };
  });
}

function checkTransfer(cluster: SimCluster, from: SimNode, to: SimNode): void {
  const { nowMs, truth } = cluster;
  sometimes("leadership transferred to a preferred leader");
  if (from.preference.isPreferred || !to.preference.isPreferred)
    truth.fail(`${from.name} transfers leadership to ${to.name} against the preference`);
  if (nowMs - from.electedMs < MIN_STEADY_MS)
    truth.fail(`${from.name} transfers leadership to ${to.name} without a probation`);
}
