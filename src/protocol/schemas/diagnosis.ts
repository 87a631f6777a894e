/** A node's findings about locks, queues, jobs and members that need attention. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterName,
  bytes,
  CannotBeNotified,
  count,
  flag,
  Key,
  LastKnown,
  marked,
  prose,
  record,
  remark,
  Token,
  text,
} from "./fields.js";
import { Restore } from "./recovery.js";
import { RelatedKeys } from "./related-keys.js";

/** A lock's name for display. Only the fields in `BYTE_FIELDS` can carry arbitrary bytes. */
const lockName = (description: string) =>
  marked("name", Type.String({ "x-holdfast": "text", maxLength: LIMITS.nameBytes, description }));

/** The codes are stable, because alerts and scripts refer to them. New codes may be added. */
const Code = Type.Union(
  [
    Type.Literal("no-majority"),
    Type.Literal("commits-stalled"),
    Type.Literal("elections-repeated"),
    Type.Literal("member-away"),
    Type.Literal("member-behind"),
    Type.Literal("member-blocked"),
    Type.Literal("member-crowded"),
    Type.Literal("standby-away"),
    Type.Literal("standby-behind"),
    Type.Literal("certificate-ends"),
    Type.Literal("token-expires"),
    Type.Literal("backups-stopped"),
    Type.Literal("state-differs"),
    Type.Literal("data-missing"),
    Type.Literal("disk-full"),
    Type.Literal("snapshots-failing"),
    Type.Literal("disk-damaged"),
    Type.Literal("heap-full"),
    Type.Literal("state-full"),
    Type.Literal("jobs-full"),
    Type.Literal("queue-share-full"),
    Type.Literal("wait-graph-full"),
    Type.Literal("responses-full"),
    Type.Literal("partitions-full"),
    Type.Literal("table-full"),
    Type.Literal("client-memory-full"),
    Type.Literal("holder-silent"),
    Type.Literal("deadlock"),
    Type.Literal("wait-long"),
    Type.Literal("hold-long"),
    Type.Literal("no-holder"),
    Type.Literal("no-owner"),
    Type.Literal("partitions-failing"),
    Type.Literal("progress-stuck"),
    Type.Literal("queue-paused"),
    Type.Literal("queue-full"),
    Type.Literal("tenant-limited"),
    Type.Literal("tenant-delayed"),
    Type.Literal("tenant-paused"),
    Type.Literal("tenant-full"),
    Type.Literal("tenant-missing"),
    Type.Literal("no-worker"),
    Type.Literal("worker-stuck"),
    Type.Literal("worker-failing"),
    Type.Literal("backlog-old"),
    Type.Literal("dead-item-blocks"),
    Type.Literal("dead-items"),
    Type.Literal("run-failed"),
    Type.Literal("run-late"),
    Type.Literal("run-long"),
    Type.Literal("run-missed"),
    Type.Literal("run-skipped"),
    Type.Literal("run-unscheduled"),
    Type.Literal("zone-conflict"),
    Type.Literal("schedule-unknown"),
    Type.Literal("clock-wrong"),
    Type.Literal("zone-rules"),
    Type.Literal("definition-stale"),
    Type.Literal("host-lost"),
    Type.Literal("workers-differ"),
    Type.Literal("job-paused"),
    Type.Literal("cluster-restored"),
    Type.Literal("sequences-held"),
  ],
  { description: "The kind of finding. See docs/reference/findings.md." },
);
const Kind = Type.Union([
  Type.Literal("cluster"),
  Type.Literal("member"),
  Type.Literal("lock"),
  Type.Literal("election"),
  Type.Literal("queue"),
  Type.Literal("job"),
  Type.Literal("partitions"),
]);
const Subject = marked(
  "subject",
  bytes(
    "The name of the lock, election, queue, job, partition set or member, or the id of the cluster.",
  ),
);

const Severity = Type.Union(
  [Type.Literal("critical"), Type.Literal("warning"), Type.Literal("notice")],
  {
    description:
      "`critical` means that work has stopped or soon will. `warning` means that an operator should act. `notice` means that the condition may be temporary or intended.",
  },
);

const Muted = record(
  {
    severity: Severity,
    by: Type.Optional(text("Who muted the finding.")),
    why: remark("The reason for the mute."),
    endsInMs: count("The time until the mute expires."),
    allCodes: Type.Optional(flag("Whether the mute covers all findings about this name.")),
  },
  "Present if the finding is muted. A muted finding is reported as a notice, and this record contains its original severity.",
);
const Pending = record(
  {
    action: Type.Union([Type.Literal("yield"), Type.Literal("break")]),
    by: Type.Optional(text("Who requested the action.")),
    why: Type.Optional(remark("The reason for the request.")),
    endsInMs: count("The time until the lock is broken, or the time left to yield."),
  },
  "A yield request or a break that has not taken effect yet.",
);
const CycleStep = record({
  owner: remark("The client's owner, or its lease if it has no owner."),
  holds: Type.Optional(lockName("The lock that the client holds. Absent if it is hidden.")),
  waitsFor: Type.Optional(lockName("The lock that the client waits for. Absent if it is hidden.")),
  waitingMs: count("How long the client has been waiting."),
});

const Description = text("The description of the job, if it has one.");
const Zone = text("The time zone of the job, in which the sentences give their times.");
const Times = record({
  slot: count("The scheduled time, in milliseconds since 1970."),
  lastSlot: Type.Optional(count("The last time, if the record covers several consecutive times.")),
  state: Type.Union([
    Type.Literal("failed"),
    Type.Literal("abandoned"),
    Type.Literal("missed"),
    Type.Literal("skipped"),
    Type.Literal("running"),
  ]),
});

export const Finding = record(
  {
    code: Code,
    severity: Severity,
    kind: Kind,
    name: Subject,
    cause: prose("A description of the problem, which does not repeat the name."),
    summary: Type.Optional(prose("The problem in one short sentence.")),
    details: Type.Optional(prose("What `cause` says beyond the summary.")),
    description: Type.Optional(Description),
    tz: Type.Optional(Zone),
    times: Type.Optional(
      Type.Array(Times, {
        description: "The latest runs that the finding is about, latest first. At most 20.",
      }),
    ),
    sinceMs: Type.Optional(count("How long the condition has lasted, if known.")),
    waitingCount: count(
      "The number of requests, items or runs that are waiting because of the problem.",
    ),
    affectedCount: Type.Optional(
      count(
        "The size of a problem that can grow: the affected items or workers of a queue, the affected partitions of a set, or the waiting requests of a lock.",
      ),
    ),
    tenantCount: Type.Optional(
      count("The number of affected tenants, if the queue has tenants and any is affected.", 1),
    ),
    stalledTenantCount: Type.Optional(
      count(
        "With `tenant-limited`, the tenants whose claims do not finish or do not succeed. With `tenant-paused`, the tenants whose items have waited too long.",
      ),
    ),
    newestTenant: Type.Optional(
      text(
        "The tenant that got the problem last, or with `stalledTenantCount` the tenant that stalled last. With `backlog-old`, the only affected tenant.",
      ),
    ),
    waiters: Type.Optional(
      Type.Array(text("An owner."), { description: "The owners of the first waiting requests." }),
    ),
    advice: prose("The recommended action."),
    command: Type.Optional(
      marked("command", remark("A shell command that performs the action or shows more detail.")),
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
    force: Type.Optional(flag("Whether the offered break needs `force` to have any effect.")),
    pending: Type.Optional(Pending),
    cannotBeNotified: Type.Optional(CannotBeNotified),
    cycle: Type.Optional(
      Type.Array(CycleStep, {
        description:
          "The clients of a deadlock. Each waits for the next client, and the last waits for the first.",
      }),
    ),
    muted: Type.Optional(Muted),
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
  unreachable: Type.Optional(
    Type.Array(Type.String(), {
      description: "The ids of the members that this node cannot reach. Absent if there are none.",
    }),
  ),
  checkedMs: count("How long ago the locks, queues and jobs were checked."),
  isPartial: Type.Optional(
    flag(
      "True if there were too many locks, queues or jobs to check them all. The other findings are complete.",
    ),
  ),
  quietForMs: Type.Optional(count("After a restore, the time until the cluster grants locks.")),
  restore: Type.Optional(Restore),
  lastKnown: Type.Optional(LastKnown),
});

const DurationMs = (description: string) => count(description, 1, LIMITS.expectedMaxMs);
const expected = {
  holdMs: Type.Optional(
    DurationMs("The longest normal time for which the lock, or one item of the queue, is held."),
  ),
  permanent: Type.Optional(
    flag("For a lock: it should always have a holder, and its waiters are standbys."),
  ),
  waitMs: Type.Optional(
    DurationMs(
      "For a queue: the longest normal time for which an item waits for a worker, or for its retries.",
    ),
  ),
};
const Expected = record(expected, "What users have declared to be normal.");

const Use = record({
  kind: Kind,
  state: prose("A sentence that describes the current state."),
  expected: Type.Optional(Expected),
  usualMs: Type.Optional(
    count("How long the lock, or one item of the queue, is usually held at most, if known."),
  ),
});
const Match = record({ kind: Kind, name: Subject, description: Type.Optional(Description) });
export const DiagnosisExplainParams = record({
  name: marked(
    "name",
    bytes("A lock, election, work queue, job or partition set.", LIMITS.nameBytes, 1),
  ),
});
const Blocker = record({
  name: marked("name", bytes("The name of the lock.")),
  owner: Type.Optional(text("The owner of the lock's first holder.")),
  waitsFor: Type.Optional(
    record(
      {
        kind: Type.Union([Type.Literal("lock"), Type.Literal("job")]),
        name: marked("name", bytes("The name of the lock or job.")),
        waitingMs: count("How long the holder has waited."),
      },
      "What the holder is waiting for. Absent if the caller does not have permission to see it.",
    ),
  ),
});
export const DiagnosisExplainResult = record({
  name: Subject,
  answer: prose(
    "A short explanation of why there is no progress, or of the current state if nothing is wrong.",
  ),
  command: Type.Optional(marked("command", remark("The suggested next command."))),
  needsPerson: flag(
    "Whether an operator must act, which is the case if a finding is more severe than a notice.",
  ),
  uses: Type.Array(Use, {
    description:
      "The locks, elections, queues, jobs and sets with this name. Empty if none is known.",
  }),
  findings: Type.Array(Finding, {
    description: "The findings for this name and for the cluster, most severe first.",
  }),
  similar: Type.Array(Match, { description: "Similar names, if nothing has this name." }),
  blockers: Type.Optional(
    Type.Array(Blocker, {
      description:
        "Present if the lock has waiters and its first holder is itself waiting. The chain starts with this lock, and has up to five steps. It omits waits for elections, partitions and permanent locks.",
    }),
  ),
  relatedKeys: Type.Optional(RelatedKeys),
  lastKnown: Type.Optional(LastKnown),
});

export const DiagnosisFindParams = record({
  text: text("A substring of the name, or of a job's description. Case is ignored.", 1),
  limit: Type.Optional(count("The maximum number to return; default 20.", 1, 100)),
});
export const DiagnosisFindResult = record({
  matches: Type.Array(Match, {
    description: "The matches. Names that begin with the text come first.",
  }),
  hasRelatedKeys: Type.Optional(
    flag("True if the text is a name for which `lock.inspect` returns `relatedKeys`."),
  ),
  more: flag("Whether more results are available."),
});

export const DiagnosisExpectParams = record({
  kind: Type.Union([Type.Literal("lock"), Type.Literal("queue")], {
    description: "Use `lock` for semaphores and elections too.",
  }),
  name: marked("name", bytes("The name of the lock or queue.", LIMITS.nameBytes, 1)),
  ...expected,
});
export const DiagnosisExpectResult = record({});
const PageLimit = count("The maximum number to return; default 1000.", 1, LIMITS.rangeRecords);
export const DiagnosisExpectationsParams = record({
  kind: DiagnosisExpectParams.properties.kind,
  after: Type.Optional(AfterName),
  limit: Type.Optional(PageLimit),
});
export const DiagnosisExpectationsResult = record({
  expectations: Type.Array(record({ name: DiagnosisExpectParams.properties.name, ...expected })),
  more: flag("Whether more results are available."),
});

const muted = {
  kind: Kind,
  name: marked("subject", bytes("The `name` of the finding.", LIMITS.nameBytes)),
  code: Type.Optional(Code),
};
export const DiagnosisMuteParams = record({
  ...muted,
  forMs: count("How long the mute lasts.", 1, LIMITS.muteMaxMs),
  why: remark("The reason for the mute. It must not be blank."),
  by: Type.Optional(text("A human-readable name for the requester.")),
});
export const DiagnosisMuteResult = record({});
/** A position in the list of mutes contains a kind and a code besides the name. */
const MUTE_CURSOR_BYTES = LIMITS.nameBytes + 128;
export const DiagnosisMutesParams = record({
  after: Type.Optional(
    marked("plain", bytes("The `next` of the previous page.", MUTE_CURSOR_BYTES)),
  ),
  limit: Type.Optional(PageLimit),
});
export const DiagnosisMutesResult = record({
  mutes: Type.Array(
    record({
      ...muted,
      by: Type.Optional(text("Who muted the findings.")),
      why: remark("The reason for the mute."),
      endsInMs: count("The time until the mute expires."),
    }),
  ),
  next: Type.Optional(
    marked(
      "plain",
      bytes("The `after` of the next page. Absent on the last page.", MUTE_CURSOR_BYTES),
    ),
  ),
});
export const DiagnosisUnmuteParams = record(muted);
export const DiagnosisUnmuteResult = record({
  unmuted: count("The number of mutes that were removed."),
});

const PastFinding = record({
  code: Code,
  severity: Severity,
  kind: Kind,
  name: Subject,
  cause: prose("The last description of the problem at its highest severity."),
  summary: Type.Optional(prose("The first sentence of `cause`.")),
  description: Type.Optional(Description),
  tz: Type.Optional(Zone),
  startedWallMs: count("When the problem started, in milliseconds since 1970."),
  endedWallMs: count(
    "When the node noticed that the problem was gone, in milliseconds since 1970.",
  ),
  wasMuted: Type.Optional(flag("Whether the finding was muted for its whole duration.")),
});
export const DiagnosisHistoryParams = record({
  name: Type.Optional(marked("name", bytes("Only findings about this name.", LIMITS.nameBytes, 1))),
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, 1_000)),
});
export const DiagnosisHistoryResult = record({
  findings: Type.Array(PastFinding, { description: "The findings, most recently ended first." }),
  total: count("The total number of past findings that match and that the caller may see."),
  recordedMs: count(
    "How far back the history reaches. It is less than a day if all members started recently.",
  ),
});
