/** Reports the members whose states differ at the same log index. */
import { formatNodeId } from "../../../base/ids.js";
import type { LogMember } from "../../../log/port/index.js";
import { command, type Finding, type Moment, quotedCommand } from "../findings/finding.js";
import { shownText } from "../findings/words.js";
import type { Compared, Differences, Outvoted } from "./state-comparison.js";

const COMMON = { code: "state-differs", severity: "critical", waitingCount: 0 } as const;
const EFFECT =
  "Responses depend on the member that a client asks, and a lock can have two holders.";

const nameOf = ({ name, id }: LogMember): string => name || formatNodeId(id);

function namesOf({ bytes }: Moment, members: readonly LogMember[]): string {
  const names = members.map(member => shownText(bytes, bytes.utf8Encode(nameOf(member))));
  return [names.slice(0, -1).join(", "), ...names.slice(-1)].filter(Boolean).join(" and ");
}

export function differenceFindings(
  moment: Moment,
  clusterId: string,
  { outvoted, undecided }: Differences,
): Finding[] {
  const found = outvoted.map(one => aboutMember(moment, one));
  return undecided.length === 0 ? found : [...found, aboutCluster(moment, clusterId, undecided)];
}

export const differenceWarning = ({ members: [a, b], index }: Compared): string =>
  `the states of the members ${nameOf(a)} and ${nameOf(b)} differ at log index ${index}; ` +
  "run holdfast why to see which member to replace";

function aboutMember(moment: Moment, { member, majority, index }: Outvoted): Finding {
  const name = moment.bytes.utf8Encode(nameOf(member));
  const others = namesOf(moment, majority);
  return {
    ...COMMON,
    kind: "member",
    name,
    cause: `The member's state at log index ${index} differs from the state of the majority (${others}). ${EFFECT}`,
    // A member that leads would pass its state to its replacement, so it must stop first.
    advice:
      `The majority may lack writes that this member has, so first read "A member's state differs" in the troubleshooting guide. ` +
      `Make sure that ${others} ${majority.length === 1 ? "is" : "are"} running, stop this member, and keep its data directory. ` +
      `Then run ${quotedCommand(moment, "member", "remove", name)}, and add the member again with an empty data directory.`,
    ...command(moment, "status"),
  };
}

function aboutCluster(moment: Moment, clusterId: string, pairs: readonly Compared[]): Finding {
  const members = [...new Set(pairs.flatMap(pair => pair.members))];
  const index = Math.max(...pairs.map(pair => pair.index));
  return {
    ...COMMON,
    kind: "cluster",
    name: clusterId,
    cause:
      `The states of ${namesOf(moment, members)} are not all equal at log index ${index}, ` +
      `and no majority of the voters has confirmed one of these states. ${EFFECT}`,
    advice:
      "Start the voters that are down, so that the next comparison can name a member. " +
      "If it names none, save a backup from each member, and choose the voter whose state to keep. " +
      "Make that voter the leader with holdfast move-leader. " +
      "Then remove all other members while they are running, and add them again with empty data directories.",
    ...command(moment, "status"),
  };
}
