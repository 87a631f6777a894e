/** The metrics of standbys. */
import type { Coordinator } from "../replica/coordinator/index.js";
import { type Family, gauge } from "./family.js";

export function standbyMetrics(coordinator: Coordinator): Family[] {
  const standbys = coordinator.standbyMetrics();
  return [
    gauge("holdfast_is_standby", "1 if this node is a standby.", Number(coordinator.isStandby)),
    gauge(
      "holdfast_standby_connected",
      "1 if the standby is connected to this node.",
      standbys.map(({ name, isConnected }) => ({
        labels: { member: name },
        value: Number(isConnected),
      })),
    ),
    gauge(
      "holdfast_standby_lag_seconds",
      "On the leader, the age of the oldest committed log entry that the standby has not stored.",
      standbys.flatMap(({ name, behindMs }) =>
        behindMs === null ? [] : [{ labels: { member: name }, value: behindMs / 1_000 }],
      ),
    ),
  ];
}
