/** The finding about jobs whose times depend on whose rules for their time zone are used. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { comingYear, type ZoneRules } from "../../../src/cron/index.js";
import type { ReadHealth } from "../../../src/replica/index.js";
import { FIRST_WALL_MS } from "../../../src/testing/virtual-loop.js";
import { Cluster } from "../cluster.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const tz = "America/Vancouver";

const OLD: ZoneRules = () => -8 * HOUR_MS;
/** Rules that are one hour ahead of `OLD` between two times, given in days from now. */
const ahead =
  (fromDays: number, untilDays = 1_000): ZoneRules =>
  ms => {
    const days = (ms - FIRST_WALL_MS) / DAY_MS;
    return (days >= fromDays && days < untilDays ? -7 : -8) * HOUR_MS;
  };
const NEW = ahead(-10);

interface Member {
  readonly builtIn?: ZoneRules;
  readonly file?: ZoneRules;
  /** The rules that the node has read because of `--zone-dir`. */
  readonly loaded?: ZoneRules;
  readonly filesRelease?: string;
}

const healthOf =
  (member: Member): ReadHealth =>
  (zones, wallMs) => {
    const { builtIn = OLD, file, loaded, filesRelease = "2026b" } = member;
    const offsets = {
      used: comingYear(loaded ?? builtIn, wallMs),
      builtIn: comingYear(builtIn, wallMs),
      file: file === undefined ? null : comingYear(file, wallMs),
    };
    const report = { usesFiles: loaded !== undefined, builtInRelease: "2025c", filesRelease };
    return { zoneRules: { ...report, zones: new Map(zones.has(tz) ? [[tz, offsets]] : []) } };
  };

type Schedule = Omit<ParamsOf<"job.define">, "job">;

/** Node 1 is the leader. */
function clusterOf(members: readonly Member[], schedule: Schedule = { cron: "0 9 * * *", tz }) {
  const s = new Cluster(3, {}, {}, (zones, wallMs, node) =>
    healthOf(members[node - 1] ?? members[0] ?? {})(zones, wallMs),
  );
  s.loop.advance(2_000);
  s.result(s.client(3).call("job.define", { job: "shop", ...schedule }));
  return s;
}

const diagnosed = (members: readonly Member[], schedule?: Schedule): string[] =>
  findingsIn(clusterOf(members, schedule));

function findingsIn(s: Cluster): string[] {
  s.loop.advance(2_000);
  const { findings } = s.result(s.client(3).call("diagnosis.list", {}));
  const explained = s.result(s.client(3).call("diagnosis.explain", { name: "shop" }));
  expect(explained.findings).toEqual(findings);
  return findings.map(
    ({ code, severity, cause, advice }) => `${code} ${severity}: ${cause} ${advice}`,
  );
}

const FIXED = { file: NEW, loaded: NEW };

test.each<[string, readonly Member[], RegExp]>([
  [
    "newer zone files",
    [{ file: NEW }],
    /^zone-rules warning: .* 2023-11-15T17:00:00Z .* built into n1 \(2025c\), but at 2023-11-15T16:00:00Z .* zone files on n1 \(2026b\).* --zone-dir/,
  ],
  ["newer zone files on a follower", [{}, { file: NEW }], /warning: .* zone files on n2/],
  ["a change in three weeks", [{ file: ahead(21) }], /^zone-rules warning/],
  ["a change in three months", [{ file: ahead(90) }], /^zone-rules notice/],
  [
    "older zone files",
    [{ file: NEW, filesRelease: "2024a" }],
    /notice: .* which are newer\. Update the package tzdata on n1\.$/,
  ],
  [
    "another version of Node.js on one member",
    [{}, { builtIn: NEW }],
    /warning: .* built into n1.* built into n2.* can gain or lose a run/,
  ],
  [
    "a rollout of --zone-dir",
    [{ file: NEW }, FIXED],
    /warning: .* built into n1.* that n2 has loaded.* can gain or lose a run/,
  ],
  [
    "files that were updated after the start",
    [{ file: NEW, loaded: OLD }],
    /warning: .* n1 has loaded.* files on n1 .* restart the nodes one at a time/,
  ],
  [
    "loaded files that are older than the built-in rules",
    [{ ...FIXED, filesRelease: "2024a" }],
    /warning: .* n1 has loaded.* built into n1 .* Update the zone files/,
  ],
])("a job has a finding with %s", (_what, members, finding) => {
  expect(diagnosed(members)).toEqual([expect.stringMatching(finding)]);
});

test.each<[string, readonly Member[], Schedule?]>([
  ["equal rules", [{ file: OLD }]],
  ["--zone-dir on all members", [FIXED]],
  ["a difference in the past", [{ file: ahead(-10, -0.01) }]],
  ["a difference between two of its runs", [{ file: ahead(1, 1.1) }]],
  ["another zone", [{ file: NEW }], { cron: "0 9 * * *", tz: "Asia/Tokyo" }],
  ["an hourly schedule", [{ file: NEW }], { cron: "17 * * * *", tz }],
  ["a short interval", [{ file: NEW }], { everyMs: 600_000, tz }],
])("a job has no finding with %s", (_what, members, schedule) => {
  expect(diagnosed(members, schedule)).toEqual([]);
});

test("a finding stays when a member's reply is lost", () => {
  const s = clusterOf([{}, { builtIn: NEW }]);
  const before = findingsIn(s);
  s.logs.askFate = (_from, to) => (to === s.log(2) ? "lose" : "deliver");
  expect(before).toHaveLength(1);
  expect(findingsIn(s)).toEqual(before);
});

test.each<Schedule>([
  { cron: "* 0-22 * * *", tz },
  { cron: "* * * * 1-5", tz },
  { cron: "0 0 1 7 *", tz },
  { everyMs: DAY_MS, tz },
])("the schedule %j is affected by a difference of one hour", schedule => {
  expect(diagnosed([{ file: NEW }], schedule)).toHaveLength(1);
});
