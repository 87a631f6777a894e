/** What needs a person: findings of a node about locks, queues, jobs and the cluster. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { bytes, count, flag, Key, LastKnown, record, remark, Token, text } from "./fields.js";

/** Stable: alerts and scripts refer to them. New ones may be added. */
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
  { description: "What was found. docs/operating/stuck-lock.md lists them." },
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
  "The name of the lock, election, queue, job or member; of a cluster, its id.",
);

export const Finding = record(
  {
    code: Code,
    severity: Type.Union(
      [Type.Literal("critical"), Type.Literal("warning"), Type.Literal("notice")],
      {
        description:
          "critical: work stands still, or soon will. warning: a person should act. notice: it may " +
          "pass by itself, or be intended.",
      },
    ),
    kind: Kind,
    name: Subject,
    cause: remark("What is wrong, in a sentence, without the name."),
    sinceMs: Type.Optional(count("For how long it has been so, as far as that is known.")),
    waitingCount: count("How many requests, items or runs wait because of it."),
    waiters: Type.Optional(
      Type.Array(text("An owner."), { description: "The first of those who wait." }),
    ),
    advice: remark("What to do, in a sentence."),
    command: Type.Optional(remark("A command for a shell that does it, or shows more.")),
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
            "What a program can offer: lock.break or lock.yield with `key`, queue.configure with " +
            "paused: false, queue.requeue with `itemId` if there is one.",
        },
      ),
    ),
    key: Type.Optional(Key),
    token: Type.Optional(Token),
    itemId: Type.Optional(count("The item that it is about.", 1)),
  },
  "Something that needs a person.",
);

const Cluster = record(
  {
    voters: count("How many members vote.", 1),
    reachable: count("How many of them this node reaches, itself included."),
    spare: count("How many more may stop before no lock can be taken."),
    hasLeader: flag("Whether a leader is known: without one nothing can change."),
  },
  "The cluster, as this node sees it.",
);

export const DiagnosisListParams = record({
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, 1_000)),
});
export const DiagnosisListResult = record({
  findings: Type.Array(Finding, { description: "The worst first." }),
  total: count("How many there are that the caller may see."),
  cluster: Cluster,
  checkedMs: count("How long ago the locks, queues and jobs were looked at."),
  isPartial: Type.Optional(
    flag("There are more locks, queues or jobs than are looked at; all else is complete."),
  ),
  lastKnown: Type.Optional(LastKnown),
});

const Use = record({
  kind: Kind,
  state: remark("Its state, in a sentence."),
});
const Match = record({ kind: Kind, name: Subject });
export const DiagnosisExplainParams = record({
  name: bytes("A lock, election, work queue or job.", LIMITS.nameBytes, 1),
});
export const DiagnosisExplainResult = record({
  name: Subject,
  answer: remark("Why it does not go on, or that it does: a sentence or two."),
  command: Type.Optional(remark("What to type next.")),
  needsPerson: flag("Whether somebody has to act: there is a finding that is no notice."),
  uses: Type.Array(Use, { description: "What is called so. Empty: nothing that is remembered." }),
  findings: Type.Array(Finding, { description: "Of this name and of the cluster, worst first." }),
  similar: Type.Array(Match, { description: "Similar names, if nothing is called so." }),
  lastKnown: Type.Optional(LastKnown),
});

export const DiagnosisFindParams = record({
  text: text("A part of a name, whatever its case.", 1),
  limit: Type.Optional(count("The maximum number to return; default 20.", 1, 100)),
});
export const DiagnosisFindResult = record({
  matches: Type.Array(Match, { description: "Names that begin with it come first." }),
  more: flag("Whether there are more."),
});
