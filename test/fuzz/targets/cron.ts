/** The parsers of cron expressions and crontab files. */
import fc from "fast-check";
import { fileText, LIMITS } from "holdfast-protocol";
import { CrontabError, parseCrontab } from "../../../src/cli/crontab/parse.js";
import { CronError, cronTimetable, parseCron } from "../../../src/cron/index.js";
import { mutated } from "../mutator.js";
import { type FuzzTarget, hold } from "../target.js";

const FROM_MS = Date.UTC(2024, 2, 30);

const joined = (parts: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength }).map(all => all.join(""));

const field = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom("*", "*/7", "2", "1-5", "4,6", "29", "31", "1-7/3") },
  fc.constantFrom("L", "15,l", "5L", "sunL", "5#2", "0#5", "*/31"),
  joined(["*", "/", "-", ",", "0", "7", "60", "1e3", "9".repeat(400), "Feb", "sun", "L", "#"], 4),
);
const expression = fc.array(field, { minLength: 5, maxLength: 6 }).map(all => all.join(" "));

export const cronExpression: FuzzTarget<string> = {
  name: "cron-expression",
  promise: "an expression is rejected with a reason, or has times that both directions find",
  reaches: ["rejected", "accepted"],
  shortRuns: 300,
  samples: () => ({
    weekdays: "0 3 * * mon-fri",
    seconds: "*/20 30 2 29 2 *",
    relative: "0 3 15,L * 5L,mon#2",
  }),
  inputs: corpus =>
    fc.oneof(
      expression,
      mutated(
        corpus.map(text => Buffer.from(text)),
        1,
      ).map(bytes => Buffer.from(bytes).toString()),
    ),
  fuzz: text => {
    try {
      parseCron(text);
    } catch (error) {
      if (!(error instanceof CronError)) throw error;
      hold(error.message.length <= LIMITS.remarkBytes * 2, "the message is short");
      return "rejected";
    }
    const timetable = cronTimetable(parseCron(text).text, "Europe/Berlin");
    const nextMs = timetable.next(FROM_MS) ?? 0;
    hold(nextMs > FROM_MS, "an accepted expression has a next time");
    hold(timetable.latest(nextMs) === nextMs, "latest finds the next time");
    hold(timetable.latest(nextMs - 1) === timetable.latest(FROM_MS), "no time lies in between");
    return "accepted";
  },
};

const SAMPLE = `PATH = "/usr/bin:/bin"
CRON_TZ=Europe/Berlin
# holdfast: report overlap=wait max-run=1h
0 3 * * 1-5\tapp ./report.sh $(date +\\%F)
@daily root mail -s hello ops%line one%line two
`;

const CRONTAB_PARTS = [
  ...["\n", "\n", "\r\n", " ", "\t", "#", "=", "%", "\\", '"', "'", "a", "root ", "\0", "\ufeff"],
  ...["\n* * * * * ", "\n@daily ", "\n# holdfast: ", "retries=1", "CRON_TZ=", "UTC", "__proto__"],
];

export const crontab: FuzzTarget<Uint8Array> = {
  name: "crontab",
  promise: "a crontab is rejected with a line number, or has jobs that can be declared and started",
  reaches: ["rejected", "jobs", "empty"],
  shortRuns: 300,
  samples: () => ({ utf8: Buffer.from(SAMPLE), marked: Buffer.from(`\ufeff${SAMPLE}`) }),
  inputs: (corpus, size) =>
    fc.oneof(
      mutated(corpus, size),
      joined(CRONTAB_PARTS, 10 * size).map(text => Buffer.from(text)),
    ),
  fuzz: bytes => {
    let text: string;
    try {
      text = fileText("the file", bytes);
    } catch {
      return "undecodable";
    }
    try {
      const options = { name: "app", system: bytes.length % 2 === 0, hostZone: () => "UTC" };
      const { jobs } = parseCrontab(text, options);
      hold(new Set(jobs.map(({ job }) => job)).size === jobs.length, "the names are distinct");
      for (const { job, cron, tz, command, environment } of jobs) {
        hold(job !== "" && Buffer.byteLength(job) <= LIMITS.nameBytes, "the name is valid");
        hold(cronTimetable(cron, tz).next(FROM_MS) !== null, "the job has a next time");
        const words = [command, ...Object.entries(environment).flat()];
        hold(command.trim() !== "" && !words.join().includes("\0"), "the command can be started");
      }
      return jobs.length > 0 ? "jobs" : "empty";
    } catch (error) {
      if (!(error instanceof CrontabError)) throw error;
      hold(/^line \d+: /.test(error.message), "the message names the line");
      return "rejected";
    }
  },
};
