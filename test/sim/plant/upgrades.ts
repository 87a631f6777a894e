/** Bugs in the choice of the log format, which end a rollback or misreport its end. */
import { parseDisaster } from "../disaster/plan.js";
import type { Bug } from "./bug.js";

const FORMAT = "dist/replica/kernel/proposals/entry-format.js";
const UPGRADE = "dist/replica/features/members/upgrade.js";

const QUIET = { calm: false, plan: "none", single: false, workloads: ["register"] } as const;
/** Graceful stops move the leader, and let most attempts finish. */
const FINALIZED = { ...QUIET, upgrade: "finalized", faults: ["stop"], workMs: 8_000 } as const;

export const UPGRADE_BUGS: readonly Bug[] = [
  {
    name: "upgrade: a leader opens the newest format unasked",
    file: FORMAT,
    find: "this.#isChoosing = this.isLogEmpty;",
    replace: "this.#isChoosing = this.applied < this.newest;",
    withinSeeds: 5,
    why: "the restart of the last member ends the rollback",
    by: /unasked/,
    overrides: { ...QUIET, upgrade: "pending" },
  },
  {
    name: "upgrade: a leader keeps a format below the base format",
    file: FORMAT,
    find: "Math.max(this.applied, this.#opened, BASE_ENTRY_FORMAT)",
    replace: "Math.max(this.applied, this.#opened)",
    withinSeeds: 5,
    why: "the cluster keeps faults that the previous release has fixed",
    by: /the upgraded leader/,
    overrides: { ...QUIET, upgrade: "pending" },
  },
  {
    name: "upgrade: a new cluster does not open the newest format",
    file: FORMAT,
    find: "this.#isChoosing = this.isLogEmpty;",
    replace: "",
    withinSeeds: 1,
    why: "a new cluster has to be finalized",
    by: /a new cluster/,
    overrides: { ...QUIET, upgrade: "none", calm: true, operator: false },
  },
  {
    name: "upgrade: a member's reply is ignored",
    file: FORMAT,
    find: 'from.count("entry format")',
    replace: 'Math.max(13, from.count("entry format"))',
    withinSeeds: 20,
    why: "a member with the previous release exits",
    by: /without the consent/,
    overrides: FINALIZED,
  },
  {
    name: "upgrade: the leader does not ask learners",
    file: FORMAT,
    find: "(replies.get(id) ?? 0) < format",
    replace:
      '(replies.get(id) ?? 0) < format && this.#ports.log.members().some(one => one.id === id && one.role !== "learner")',
    withinSeeds: 20,
    why: "a standby with the previous release exits",
    by: /without the consent/,
    overrides: { ...FINALIZED, operator: true },
  },
  {
    name: "upgrade: a silent member counts as upgraded",
    file: FORMAT,
    find: "replies.get(id) ?? 0",
    replace: "replies.get(id) ?? format",
    withinSeeds: 20,
    why: "a member that was down cannot start again",
    by: /without the consent/,
    overrides: { ...FINALIZED, faults: ["kill"] },
  },
  {
    name: "upgrade: a leader forgets the format that it has opened",
    file: FORMAT,
    find: "this.#opened = format;",
    replace: "",
    withinSeeds: 10,
    why: "entries of the previous format follow until the first new entry is applied",
    by: /returns from format/,
    overrides: FINALIZED,
  },
  {
    name: "upgrade: finalize succeeds before its entry is committed",
    file: UPGRADE,
    find: "            awaitEntry(call);",
    replace: "call.succeed({ format: formats.newest, oldestRelease: '', wasPending: true });",
    withinSeeds: 1,
    why: "a new leader may still drop the entry",
    by: /finalize reports format/,
    overrides: FINALIZED,
  },
  {
    name: "upgrade: an unknown outcome is reported as a failure",
    file: UPGRADE,
    find: 'outcomeUnknown("the leader has not confirmed the new log format; check holdfast upgrade status")',
    replace: "LEADER_NOT_READY",
    withinSeeds: 20,
    why: "the administrator relies on a rollback that has ended",
    by: /has opened the format, and fails|unasked/,
    overrides: FINALIZED,
  },
  ...["restore", "force"].map(first => ({
    name: `upgrade: a recovery by ${first} opens the newest format`,
    file: "dist/server/offline/restore-entry.js",
    find: "builder.begin(0, wallMs, format);",
    replace: "builder.begin(0, wallMs, 13);",
    withinSeeds: 1,
    why: "a recovery ends the rollback",
    by: /recovered cluster has format/,
    overrides: { disaster: parseDisaster(`first=${first},format=previous,tenants=off`) },
  })),
];
