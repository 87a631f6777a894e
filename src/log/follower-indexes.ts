/** Reports how much of the log each other member has stored, which only the leader knows. */
import type { Raft } from "../raft/index.js";
import type { LogStatus } from "./port/index.js";

export function followerIndexes(raft: Raft): Pick<LogStatus, "followers" | "standbyIndexes"> {
  if (raft.role !== "leader") return {};
  const { members } = raft.configuration;
  const followers = raft.followers();
  if (!members.some(({ standby }) => standby)) return { followers };
  const standbys = followers.filter(({ id }) =>
    members.some(member => member.id === id && member.standby),
  );
  return { followers, standbyIndexes: new Map(standbys.map(({ id, match }) => [id, match])) };
}
