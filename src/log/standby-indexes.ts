/** Reports how much of the log each standby has stored, which only the leader knows. */
import type { Raft } from "../raft/index.js";
import type { LogStatus } from "./port/index.js";

export function standbyIndexes(raft: Raft): Pick<LogStatus, "standbyIndexes"> {
  const { members } = raft.configuration;
  if (raft.role !== "leader" || !members.some(({ standby }) => standby)) return {};
  const standbys = raft
    .followers()
    .filter(({ id }) => members.some(member => member.id === id && member.standby));
  return { standbyIndexes: new Map(standbys.map(({ id, match }) => [id, match])) };
}
