/** A node's findings about locks, queues, jobs and members that need attention. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { bytes, count, flag, Key, LastKnown, record, remark, Token, text } from "./fields.js";

/** The codes are stable, because alerts and scripts refer to them. New codes may be added. */
const Code = Type.Union(
  [
    Type.Literal("no-majority"),
    Type.Literal("member-away"),
    Type.Literal("member-behind"),
    Type.Literal("member-blocked"),
    Type.Literal("certificate-ends"),
    Type.Literal("disk-full"),
    Type.Literal("heap-full"),
    Type.Literal("holder-silent"),
    Type.Literal("wait-long"),
    Type.Literal("progress-stuck"),
    Type.Literal("queue-paused"),
    Type.Literal("no-worker"),
    Type.Literal("dead-item-blocks"),
    Type.Literal("dead-items"),
    Type.Literal("run-failed"),
    Type.Literal("run-late"),
  ],
  { description: "The kind of finding. See docs/operating/stuck-lock.md for the list." },
);
const Kind = Type.Union([
  Type.Literal("cluster"),
  Type.Literal("member"),
  Type.Literal("lock"),
  Type.Literal("election"),
  Type.Literal("queue"),
  Type.Literal("job"),
]);
const Subject = bytes(
  "The name of the lock, election, queue, job or member, or the id of the cluster.",
);

export const Finding = record(
  {
    code: Code,
    severity: Type.Union(
      [Type.Literal("critical"), Type.Literal("warning"), Type.Literal("notice")],
      {
        description:
          "`critical` means that work has stopped or soon will. `warning` means that an operator should act. `notice` means that the condition may be temporary or intended.",
      },
    ),
    kind: Kind,
    name: Subject,
    cause: remark("A description of the problem, which does not repeat the name."),
    sinceMs: Type.Optional(count("How long the condition has lasted, if known.")),
    waitingCount: count(
      "The number of requests, items or runs that are waiting because of the problem.",
    ),
    waiters: Type.Optional(
      Type.Array(text("An owner."), { description: "The owners of the first waiting requests." }),
    ),
    advice: remark("The recommended action."),
    command: Type.Optional(
      remark("A shell command that performs the action or shows more detail."),
    ),
    action: Type.Optional(
      Type.Union(
        [
          Type.Literal("break"),
          Type.Literal("yield"),
          Type.Literal("resume"),
          Type.Literal("requeue"),
        ],
        {
          description:
            "The action that a tool can offer: lock.break or lock.yield with `key`, queue.configure with `paused: false`, or queue.requeue with `itemId` if present.",
        },
      ),
    ),
    key: Type.Optional(Key),
    token: Type.Optional(Token),
    itemId: Type.Optional(count("The id of the affected item.", 1)),
  },
  "A problem that needs attention.",
);

const Cluster = record(
  {
    voters: count("The number of voting members.", 1),
    reachable: count("The number of voters that this node can reach, including itself."),
    spare: count("How many more voters can fail without the cluster losing its majority."),
    hasLeader: flag("Whether a leader is known. Writes require a leader."),
  },
  "The cluster, as this node sees it.",
);

export const DiagnosisListParams = record({
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, 1_000)),
});
export const DiagnosisListResult = record({
  findings: Type.Array(Finding, { description: "The findings, most severe first." }),
  total: count("The total number of findings that the caller may see."),
  cluster: Cluster,
  checkedMs: count("How long ago the locks, queues and jobs were checked."),
  isPartial: Type.Optional(
    flag(
      "True if there were too many locks, queues or jobs to check them all. The other findings are complete.",
    ),
  ),
  lastKnown: Type.Optional(LastKnown),
});

const Use = record({
  kind: Kind,
  state: remark("A sentence that describes the current state."),
});
const Match = record({ kind: Kind, name: Subject });
export const DiagnosisExplainParams = record({
  name: bytes("A lock, election, work queue or job.", LIMITS.nameBytes, 1),
});
export const DiagnosisExplainResult = record({
  name: Subject,
  answer: remark(
    "A short explanation of why there is no progress, or of the current state if nothing is wrong.",
  ),
  command: Type.Optional(remark("The suggested next command.")),
  needsPerson: flag(
    "Whether an operator must act, which is the case if a finding is more severe than a notice.",
  ),
  uses: Type.Array(Use, {
    description: "The locks, elections, queues and jobs with this name. Empty if none is known.",
  }),
  findings: Type.Array(Finding, {
    description: "The findings for this name and for the cluster, most severe first.",
  }),
  similar: Type.Array(Match, { description: "Similar names, if nothing has this name." }),
  lastKnown: Type.Optional(LastKnown),
});

export const DiagnosisFindParams = record({
  text: text("A substring of the name. Case is ignored.", 1),
  limit: Type.Optional(count("The maximum number to return; default 20.", 1, 100)),
});
export const DiagnosisFindResult = record({
  matches: Type.Array(Match, {
    description: "The matches. Names that begin with the text come first.",
  }),
  more: flag("Whether more results are available."),
});
