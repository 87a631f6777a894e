/** The decisions of a notifier, on observations that the tests make up. */
import { expect, test } from "vitest";
import { MAX_TEXT_LENGTH, messageOf } from "../../../src/cli/notify/message.js";
import {
  composeMessage,
  type Found,
  hashOf,
  interrupt,
  type JobFacts,
  MAX_PROBLEMS,
  newProgress,
  type Observation,
  observe,
  type Rules,
} from "../../../src/cli/notify/progress.js";

const MINUTE = 60_000;
const found = (code: string, name: string, more: Partial<Found> = {}): Found => ({
  code,
  kind: code === "wait-long" ? "lock" : "job",
  name,
  severity: "warning",
  details: { cause: `${name} has ${code}.` },
  ...more,
});
const job = (failures: number, lastSuccessMs = 0, more: Partial<JobFacts> = {}) =>
  new Map([["report", { label: {}, isPaused: false, failures, lastSuccessMs, ...more }]]);

function begin(more: Partial<Rules> = {}) {
  const rules = { token: 7, settleMs: 5 * MINUTE, ...more };
  let progress = newProgress();
  let nowMs = 1_000 * MINUTE;
  /** Observes after a minute, and returns the events that are then delivered. */
  const look = (facts: Partial<Observation> = {}, isDelivered = true): string[] => {
    nowMs += MINUTE;
    const nothing = { findings: [], jobs: new Map(), isCutOff: false };
    const seen = { ...nothing, wallMs: nowMs, monotonicMs: nowMs, ...facts };
    observe(progress, seen, rules);
    composeMessage(progress, seen, rules);
    // Everything that matters must survive being stored.
    progress = JSON.parse(JSON.stringify(progress));
    const { sending } = progress;
    if (!isDelivered) return [];
    progress.sending = [];
    expect(messageOf(sending).text.length).toBeLessThanOrEqual(MAX_TEXT_LENGTH);
    return sending.map(({ event, code, ending }) => `${ending ?? event} ${code}`);
  };
  const looks = (count: number, facts?: Partial<Observation>): string[] =>
    Array.from({ length: count }, () => look(facts)).flat();
  look();
  return { look, looks, now: () => nowMs, progress: () => progress };
}

test("a problem ends only after five minutes of complete answers without it", () => {
  const { look, looks, progress } = begin();
  const findings = [found("wait-long", "deploy")];
  expect(looks(3, { findings })).toEqual(["began wait-long"]);
  expect([...looks(5), ...look({ findings }), ...looks(4)]).toEqual([]);
  interrupt(progress());
  expect(looks(5)).toEqual([]);
  expect(looks(9, { isCutOff: true })).toEqual(["began more-problems"]);
  expect(looks(5)).toEqual([]);
  expect(look().sort()).toEqual(["cleared more-problems", "cleared wait-long"]);
  expect(looks(6)).toEqual([]);
  expect(progress().problems).toEqual({});
});

test("a member's problems stay open while it is unreachable", () => {
  const { looks } = begin();
  const about = (code: string, name: string) => ({
    findings: [found(code, name, { kind: "member" })],
  });
  expect(looks(1, about("disk-full", "n3"))).toEqual(["began disk-full"]);
  expect(looks(20, about("member-away", "n3"))).toEqual(["began member-away"]);
  expect(looks(6, about("member-away", "n2")).slice(1).sort()).toEqual([
    "cleared disk-full",
    "cleared member-away",
  ]);
});

test("a success ends a job's problem only if the finding is gone and is about the runs", () => {
  const { look, now } = begin();
  const findings = [found("run-missed", "report"), found("definition-stale", "report")];
  look({ findings, jobs: job(0) });
  expect(look({ findings, jobs: job(0, now()) })).toEqual([]);
  expect(look({ jobs: job(0, now()) })).toEqual(["succeeded run-missed"]);
});

test("a success before the failure does not end the problem while the finding is late", () => {
  const { look, now } = begin();
  const failure = { atMs: now() + 2, details: {} };
  const jobs = job(1, now() + 1, { failure });
  expect([...look({ jobs }), ...look({ jobs: job(1, failure.atMs - 1) })]).toEqual([
    "began run-failed",
  ]);
});

test("a job that fails every minute, or every second minute, causes few events", () => {
  const always = begin();
  const minutes = Array.from({ length: 30 }, (_, at) => at + 1);
  expect(minutes.flatMap(at => always.look({ jobs: job(at) }))).toEqual(["began run-failed"]);
  const { look, now } = begin();
  let successMs = 0;
  const told = minutes.flatMap(at => {
    if (at % 2 === 0) successMs = now();
    return look({ jobs: job(Math.ceil(at / 2), successMs) });
  });
  expect(told.map(text => text.split(" ")[0]).join()).toBe("began,succeeded,began,succeeded,began");
});

test("a pause or a mute is not reported as a recovery, and a mute stops the reminders", () => {
  const { looks } = begin({ remindMs: 10 * MINUTE });
  const findings = [found("run-failed", "report")];
  const muted = [found("run-failed", "report", { isMuted: true })];
  expect(looks(20, { findings: muted, jobs: job(0) })).toEqual([]);
  expect(looks(11, { findings, jobs: job(0) })).toEqual([
    "began run-failed",
    "reminder run-failed",
  ]);
  expect(looks(20, { findings: muted, jobs: job(0) })).toEqual([]);
  expect(looks(6, { jobs: job(0, 0, { isPaused: true }) })).toEqual(["paused run-failed"]);
});

test("a warning that becomes critical is repeated once", () => {
  const { look, looks } = begin();
  look({ findings: [found("disk-full", "n1")] });
  const findings = [found("disk-full", "n1", { severity: "critical" })];
  expect(looks(3, { findings })).toEqual(["reminder disk-full"]);
});

test("the first totals, and those of a job that was hidden, report no earlier failure", () => {
  const { look, progress } = begin();
  Object.assign(progress(), newProgress());
  expect([look({ jobs: job(3) }), look(), look({ jobs: job(3) })].flat()).toEqual([]);
  // The job was forgotten and declared again.
  expect(look({ jobs: job(1) })).toEqual(["began run-failed"]);
});

test("a receiver that is down for days misses no problem, and a flapping one takes no room", () => {
  const { look, looks, progress, now } = begin({ settleMs: 0 });
  for (let minute = 0; minute < 3 * 24 * 60; minute++) {
    const findings = minute % 2 === 0 ? [found("wait-long", "deploy")] : [];
    const failure = { atMs: now() - 1, details: {} };
    look({ findings, jobs: minute < 2_000 ? job(0) : job(1, now(), { failure }) }, false);
  }
  expect(JSON.stringify(progress()).length).toBeLessThan(1_000);
  expect(looks(3, { jobs: job(1, now()) })).toEqual([
    ...["began wait-long", "cleared wait-long"],
    ...["began run-failed", "succeeded run-failed"],
  ]);
});

test("10,000 problems with long names fit into one key, and cannot hide a critical one", () => {
  const { look, looks, progress } = begin();
  const names = Array.from(
    { length: 10_000 },
    (_, at) => `${at}/${at < 700 ? "\u0001é".repeat(200) : ""}`,
  );
  const details = { cause: "x".repeat(1_400), advice: "y".repeat(400), summary: "z".repeat(400) };
  const findings = names.slice(0, 1_000).map(name => found("run-failed", name, { details }));
  const jobs = new Map(names.map(name => [name, job(1).get("report") as JobFacts]));
  look({ findings, jobs }, false);
  expect(Buffer.byteLength(JSON.stringify(progress()))).toBeLessThan(700_000);
  expect(JSON.stringify(progress().sending).length).toBeLessThan(64 * 1024);
  expect(progress().sending[0]?.cause).toContain("9500 were left out");
  const critical = found("disk-full", "n1", { severity: "critical" });
  const brief = findings.slice(0, MAX_PROBLEMS).map(one => ({ ...one, details: {} }));
  const told = [look(), look({ findings: [critical, ...brief] }), looks(4, { findings: brief })];
  expect(told[1]?.[0]).toBe("began disk-full");
  expect(told.flat().filter(text => text === "began run-failed")).toHaveLength(MAX_PROBLEMS);
});

test("a success that the finding has outlasted is not given as the reason for its end", () => {
  const findings = [found("run-failed", "report")];
  for (const isPaused of [true, false]) {
    const { look, looks, now } = begin();
    look({ findings, jobs: job(0) });
    const successMs = now();
    looks(isPaused ? 1 : 2, { findings, jobs: job(0, successMs) });
    expect(looks(6, { jobs: job(0, successMs, { isPaused }) })).toEqual([
      `${isPaused ? "paused" : "cleared"} run-failed`,
    ]);
  }
});

test("a problem that disappears before its first message is reported as past, without advice", () => {
  const { look, progress } = begin();
  const first = found("wait-long", "first");
  const details = { cause: "It is stuck.", advice: "Break the lock.", command: "holdfast break" };
  look({ findings: [first] }, false);
  look({ findings: [first, found("wait-long", "second", { details })] });
  look({ findings: [first] }, false);
  expect(messageOf(progress().sending).text).toBe(
    "Past problem with lock `second`: It is stuck.\nThe problem began 60 s ago, and is no longer present.",
  );
});

const ofCluster = (name: string, code = "elections-repeated") =>
  found(code, name, { kind: "cluster" });

test("a problem of the cluster continues when a restore changes the cluster's ID", () => {
  const { looks } = begin();
  expect(looks(1, { findings: [ofCluster("old")] })).toEqual(["began elections-repeated"]);
  const findings = [ofCluster("new"), ofCluster("new", "state-full")];
  expect(looks(10, { findings })).toEqual(["began state-full"]);
  expect(looks(6)).toEqual(["cleared elections-repeated", "cleared state-full"]);
});

test("a problem that release 0.7.0 has stored under two cluster IDs stays open", () => {
  const { looks, progress, now } = begin();
  const code = "elections-repeated";
  for (const name of ["old", "new"])
    progress().problems[hashOf(`${code} cluster ${name}`)] = {
      id: name,
      code,
      kind: "cluster",
      name,
      severity: "warning",
      beganMs: now(),
      toldMs: now(),
      returns: 0,
      wasListed: true,
    };
  expect(looks(10, { findings: [ofCluster("new")] })).toEqual([]);
  expect(looks(6)).toEqual([`cleared ${code}`, `cleared ${code}`]);
});

test("a problem that ended before a restore begins again under the new ID", () => {
  const { looks, progress } = begin();
  looks(1, { findings: [ofCluster("old"), found("state-differs", "n1", { kind: "member" })] });
  looks(1, { findings: [ofCluster("old", "state-differs")] });
  expect(looks(6)).toHaveLength(3);
  expect(looks(1, { findings: [ofCluster("new")] })).toEqual(["began elections-repeated"]);
  expect(Object.values(progress().problems)).toContainEqual(
    expect.objectContaining({ name: "new", returns: 0 }),
  );
});

test("a member's problem does not continue a problem of the cluster", () => {
  const { look } = begin();
  look({ findings: [ofCluster("id", "state-differs")] });
  const ofMember = found("state-differs", "n1", { kind: "member" });
  expect(look({ findings: [ofMember] })).toEqual(["began state-differs"]);
});

test("a small lag is reported only if it lasts, and then stays open", () => {
  const { look, looks, progress } = begin();
  const lag = { findings: [found("member-behind", "n2", { kind: "member", mayBeRestart: true })] };
  expect([look(lag), look(), look(lag)].flat()).toEqual([]);
  interrupt(progress());
  expect(look(lag)).toEqual([]);
  expect(look(lag)).toEqual(["began member-behind"]);
  for (let round = 0; round < 10; round++) expect([look(), look(lag)].flat()).toEqual([]);
  expect(looks(6)).toEqual(["cleared member-behind"]);
  expect([look(lag), look()].flat()).toEqual([]);
});

test("a run that was reported while it was retried is reported again when it fails for good", () => {
  const { looks } = begin();
  const retried = [found("run-failed", "report", { isRetried: true })];
  expect(looks(3, { findings: retried, jobs: job(0) })).toEqual(["began run-failed"]);
  expect(looks(3, { findings: [found("run-failed", "report")], jobs: job(1) })).toHaveLength(1);
});

/** An undefined size stands for the answer of a node that reports no sizes. */
const sized = (affectedCount: number | undefined, more: Partial<Found> = {}) => ({
  findings: [
    found("wait-long", "a", {
      details: affectedCount === undefined ? {} : { affectedCount },
      ...more,
    }),
  ],
});
const lasting = (minutes: number, size: number): number[] => Array(minutes).fill(size);

test.for<[string, (number | undefined)[], number[]]>([
  ["grows steadily", [1, 9, 10, 10, 99, 100, 999], [10, 100]],
  ["begins without waiters", [0, 0, 9, 10], [10]],
  ["fluctuates", [1, 50, ...lasting(50, 1), 50, ...lasting(50, 1), 50], [50]],
  ["stays small for an hour", [500, ...lasting(61, 2), 19, 20], [20]],
  ["shrinks only a little", [500, ...lasting(61, 51), 510], []],
  ["was told without a size", [undefined, 50, 499, 500], [500]],
  ["sometimes has no size", [1, undefined, 10], [10]],
])("a problem that %s is repeated only for tenfold growth", ([, [first, ...sizes], repeated]) => {
  const { look } = begin();
  look(sized(first));
  expect(sizes.filter(size => look(sized(size)).length > 0)).toEqual(repeated);
});

test.for([
  [500, ["reminder wait-long"]],
  [2, []],
] as const)("after a mute, growth is judged by the remaining size of %i", ([size, events]) => {
  const { look, looks } = begin();
  look(sized(1));
  expect(looks(90, sized(500, { isMuted: true }))).toEqual([]);
  expect(looks(3, sized(size))).toEqual(events);
});

test("growth is measured from the last regular reminder that had a size", () => {
  const { look, looks } = begin({ remindMs: 10 * MINUTE });
  look(sized(1));
  expect([...looks(10, sized(9)), ...looks(10, sized(undefined))]).toHaveLength(2);
  expect([look(sized(89)), look(sized(90))]).toEqual([[], ["reminder wait-long"]]);
});

test.for([
  ["lock", 30, "Growing problem with lock `a`, up from 3 to 30 waiting requests:"],
  ["partitions", 30, "Growing problem with partitions `a`, up from 3 to 30 partitions:"],
  ["queue", 29, "Continuing problem with queue `a`:"],
] as const)("the heading of a reminder about a %s states any growth", ([kind, size, heading]) => {
  const { look, progress } = begin({ remindMs: MINUTE });
  look(sized(3, { kind }));
  look(sized(size, { kind }), false);
  expect(messageOf(progress().sending).text).toContain(heading);
});

test("a growing number of failing workers is not called a number of items", () => {
  const { look, progress } = begin();
  const more = { kind: "queue", code: "worker-failing" } as const;
  look(sized(1, more));
  look(sized(10, more), false);
  expect(messageOf(progress().sending).text).toContain("up from 1 to 10 workers:");
});

const spread = (affectedCount: number, tenantCount?: number, code = "dead-items") =>
  sized(undefined, {
    kind: "queue",
    code,
    details: { affectedCount, ...(tenantCount === undefined ? {} : { tenantCount }) },
  });

test.for<[string, (number | undefined)[], number[]]>([
  ["grow steadily", [1, 2, 3, 19, 20, 199, 200, 1_000], [2, 20, 200]],
  ["come and go for days", lasting(20, 0).flatMap(() => [...lasting(180, 1), 2]), [2]],
  ["rise again after an hour", [3, 4, ...lasting(59, 5), 6, ...lasting(1_439, 7), 8], [4, 6, 8]],
  ["stay fewer for a day", [1, 2, ...lasting(1_441, 1), 2], [2, 2]],
  ["are absent at first", [undefined, 10], [10]],
  ["fluctuate", [50, ...lasting(50, 1), 50], []],
  ["stay few for an hour", [50, ...lasting(61, 2), 19, 20], [20]],
])("affected tenants that %s cause few reminders", ([, counts, repeated]) => {
  const { look } = begin();
  const told = counts.filter(count => look(spread(500, count)).length > 0);
  expect(told).toEqual([counts[0], ...repeated]);
});

test("stored progress without a number of tenants is measured from the next observation", () => {
  const { look, progress } = begin();
  look(spread(500, 1));
  for (const problem of Object.values(progress().problems)) {
    delete problem.tenantBaseline;
    delete problem.peaks;
  }
  expect([20, 20, 21].map(count => look(spread(500, count)).length)).toEqual([0, 0, 1]);
});

test.for([
  ["dead-items", 10, 1, "1 to 10 items"],
  ["dead-items", 20, 10, "1 to 20 items and from 1 to 10 tenants"],
  ["tenant-limited", 10, 10, "1 to 10 tenants"],
  ["tenant-paused", 10, 10, "1 to 10 tenants"],
  ["tenant-full", 10, 10, "1 to 10 tenants"],
] as const)("a reminder about %s with size %i names its units", ([code, size, tenants, text]) => {
  const { look, progress } = begin();
  look(spread(1, 1, code));
  look(spread(size, tenants, code), false);
  expect(messageOf(progress().sending).text).toContain(`queue \`a\`, up from ${text}:`);
});

const stalled = (code: string, tenantCount: number, stalledTenantCount: number) =>
  sized(undefined, { kind: "queue", code, details: { tenantCount, stalledTenantCount } });

test("tenants with harmless waits hide neither the first nor the second stalled tenant", () => {
  const { look } = begin();
  const told = [0, 1, 0, 1, 2, 3].map(count => look(stalled("tenant-limited", 50, count)).length);
  expect(told).toEqual([1, 1, 0, 0, 1, 0]);
});

test("a stalled tenant that has recovered does not hide the next stalled tenant", () => {
  const { look } = begin();
  for (const count of [0, 1, ...lasting(61, 0)]) look(stalled("tenant-limited", 50, count));
  expect(look(stalled("tenant-limited", 50, 1))).toHaveLength(1);
});

test.for<[string, string[], number[]]>([
  ["replace each other", [..."aab", ..."c".repeat(61)], [0, 2, 62]],
  ["take turns for days", [..."ab".repeat(1_500)], [0, 1]],
  ["are always new", Array.from({ length: 2_000 }, (_, n) => `t${n}`), [0, 1, 61, 1_501]],
  [
    "change after a calm day",
    [..."a", ..."b".repeat(1_600), "c", ..."d".repeat(61)],
    [0, 1, 1_601, 1_661],
  ],
])("single tenants that %s cause few messages", ([, names, minutes]) => {
  const { look } = begin();
  const told = names.flatMap((newestTenant, minute) => {
    const details = { tenantCount: 1, newestTenant };
    const events = look(sized(undefined, { kind: "queue", code: "tenant-delayed", details }));
    return events.length > 0 ? [minute] : [];
  });
  expect(told).toEqual(minutes);
});
