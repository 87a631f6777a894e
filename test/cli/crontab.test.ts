/** Crontab files are read as Debian's cron reads them, in the forms in which people save them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { accountOf } from "../../src/cli/crontab/accounts.js";
import { keepNames } from "../../src/cli/crontab/keep-names.js";
import { launchOf } from "../../src/cli/crontab/launch.js";
import {
  type CrontabJob,
  MAX_CRONTAB_BYTES,
  MAX_CRONTAB_JOBS,
  parseCrontab,
} from "../../src/cli/crontab/parse.js";
import { readCrontab } from "../../src/cli/crontab/read.js";

const OPTIONS = { name: "app", system: false, hostZone: () => "Asia/Tokyo" };
const parse = (text: string, system = false) => parseCrontab(text, { ...OPTIONS, system });
const names = (text: string): string[] => parse(text).jobs.map(({ job }) => job);
const only = (text: string, system = false) => parse(text, system).jobs[0] as CrontabJob;

const directory = mkdtempSync(join(tmpdir(), "holdfast-crontab-"));
afterAll(() => rmSync(directory, { recursive: true }));

function read(content: Uint8Array | string) {
  writeFileSync(join(directory, "file"), content);
  return readCrontab(join(directory, "file"), OPTIONS);
}

const SAMPLE = `# m h dom mon dow command
MAILTO=ops@example.com
  GREETING = " grüß dich "
*/5\t*  * * *\techo "$GREETING"  # the shell sees this

CRON_TZ='europe/berlin'
TZ=UTC
MAILTO=""
# holdfast: report overlap=wait MAX-RUN = 1h
# Finance needs this before 06:00.
0 3 * * MON-fri ./report.sh a=b
CRON_TZ=
@Daily cleanup
`;

test("variables, zones and comments apply to the lines below them", () => {
  const { jobs, warnings } = parse(SAMPLE);
  expect(jobs).toMatchObject([
    {
      line: 4,
      cron: "*/5 * * * *",
      tz: "Asia/Tokyo",
      command: expect.stringMatching(/sees this$/),
    },
    { job: "report", cron: "0 3 * * mon-fri", tz: "Europe/Berlin", command: "./report.sh a=b" },
    { line: 13, cron: "@daily", tz: "Asia/Tokyo" },
  ]);
  expect(jobs.map(job => job.settings)).toEqual([{}, { overlap: "wait", maxRun: 3_600_000 }, {}]);
  expect(jobs[0]?.environment).toEqual({ MAILTO: "ops@example.com", GREETING: " grüß dich " });
  expect(jobs[1]?.environment).toMatchObject({ TZ: "UTC", MAILTO: "" });
  expect(warnings).toEqual([
    expect.stringMatching(/^line 2: MAILTO has no effect without --mail/),
    expect.stringMatching(/^line 13: TZ=UTC applies only to the command, .* in Asia\/Tokyo/),
  ]);
});

test.each([
  ["a byte order mark", `\ufeff${SAMPLE}`],
  ["CRLF", SAMPLE.replaceAll("\n", "\r\n")],
  ["CR", SAMPLE.replaceAll("\n", "\r")],
  ["trailing spaces", SAMPLE.replaceAll("\n", " \n")],
  ["no final newline", SAMPLE.trimEnd()],
])("a file with %s has the same jobs", async (_, content) => {
  expect(await read(content)).toEqual(parse(SAMPLE));
});

test("a file that cannot be used is rejected with the cause", async () => {
  for (const encoding of ["latin1", "utf16le"] as const)
    await expect(read(Buffer.from(SAMPLE, encoding))).rejects.toThrow("save it as UTF-8");
  await expect(read("\n".repeat(MAX_CRONTAB_BYTES + 1))).rejects.toThrow("limit of 256 KiB");
  await expect(readCrontab(join(directory, "none"), OPTIONS)).rejects.toThrow("does not exist");
  expect(() => parse("@daily a\n".repeat(MAX_CRONTAB_JOBS + 1))).toThrow("line 1001: a crontab");
});

test.each([
  [String.raw`date +\%F`, "date +%F", ""],
  ["mail ops%Hello,%%bye", "mail ops", "Hello,\n\nbye\n"],
  ['echo "50%"', 'echo "50', '"\n'],
  [String.raw`a \n \\%b \% \\ c%`, "a \\n \\", "b % \\\\ c\n"],
  ["cat%", "cat", ""],
  [String.raw`cat%a\\%b`, "cat", "a\\%b\n"],
])("%s is split at its first unescaped percent sign", (text, command, input) => {
  expect(only(`@daily ${text}`)).toMatchObject({ command, input });
});

test.each([
  ["61 * * * * a", 'minute field, "61" is not a number'],
  ["0 3 * * ./a.sh", 'day of week field, "./a.sh" is not a value'],
  ["0 3 * * *", "the command is missing"],
  ["0 3 * * * # a", "the command is missing"],
  ["0 0 3 * * * a", "no field for seconds"],
  ["0 0 3 * * mon-fri a", "no field for seconds"],
  ["@reboot a", "@reboot is an event on one host"],
  ["export A=b", "expected a schedule and a command"],
  ['A="b" # c', "no comment may follow"],
  ["CRON_TZ=Mars/Base", 'invalid time zone "Mars/Base"'],
  ["# holdfast: a overlap=never", "overlap must be one of skip, wait, allow"],
  ["# holdfast: a late=10", "late must be a duration"],
  ["# holdfast: nightly report", '"report" is not a setting'],
  ["# holdfast: retries=1 retries=2", "retries is given twice"],
  ["TZ=Europe/Berlin */15 * * * * a", "put the zone in a CRON_TZ= line above the job"],
  ["CRON_TZ=UTC @daily a", "contains a schedule and a command"],
  ["TZ=UTC @reboot a", "contains a schedule and a command"],
  ['MAILTO="b" 0 3 * * 1-5 echo "c"', "put the variable on a line above the job"],
  ["PATH=/bin0 3 * * * a", "contains a schedule and a command"],
  ["\u200b0 3 * * * a", "a zero-width space (U+200B) at column 1"],
  ["0 3\u2060 * * * a", "an invisible character (U+2060) at column 4"],
])("the line %j rejects the file", (line, cause) => {
  expect(() => parse(`@daily ok\n${line}`)).toThrow(/^line 2: /);
  expect(() => parse(`@daily ok\n${line}`)).toThrow(cause);
});

test.each([
  ["  @daily a\u00a0-x", "a non-breaking space (U+00A0) at column 11"],
  ["\u200bCRON_TZ=UTC", "a zero-width space (U+200B) at column 1"],
  ["# nightly\u20280 3 * * * a", "the comment continues after a line separator"],
  ["@daily a && \\\n  B=c d", "a crontab has no continuation lines"],
  ["@daily a.sh*/5 * * * * b.sh", "the command contains another schedule"],
  ["TASK=0 3 * * * backup", "contains a schedule and a command"],
  ["LOGNAME=other", "cannot set LOGNAME"],
  ["0 0 3 * * 5L a", "no field for seconds"],
  ["0 0 3 * * mon,FRI#2 a", "no field for seconds"],
])("the text %j causes a warning", (text, cause) => {
  expect(parse(text).warnings).toEqual([expect.stringContaining(cause)]);
});

test.each([
  "WHEN=*/5 * * * *",
  "SPRING_CRON=0 0 3 * * *",
  "SPRING_CRON=0 0 3 * * MON-FRI",
  "SPRING_CRON=0 0 3 * * FRIL",
  "0 3 L * * a\n0 3 * * 5#2 b\n0 3 * * friL 7zl\n0 3 * * * sunl",
  "QUARTZ=0 0 3 * * ? 2030",
  "PORTS=1 2 3 4 5 6 7",
  'LINE="0 3 * * * a"',
  "TO=ops@daily b",
  "@daily holdfast once a --cron '0 3 * * *' -- b",
  "TZ=Asia/Tokyo\n@daily a",
  "TZ=UTC\nCRON_TZ=Europe/Berlin\n@daily a",
  "# a\u00a0comment \\\n\ufeff@daily a",
])("the text %j causes no warning", text => {
  expect(parse(text).warnings).toEqual([]);
});

test("the error for a continued line names the backslash", () => {
  expect(() => parse("@daily a \\\n  --all")).toThrow(/^line 2: .*line 1 ends with a backslash/);
});

test("a zero-width space does not turn a directive into an ordinary comment", () => {
  expect(names("# \u200bholdfast: report\n@daily a")).toEqual(["report"]);
});

test("a command gets HOME and LOGNAME even if holdfast has neither, and the file sets LOGNAME", () => {
  const { env } = launchOf(only("LOGNAME=other\n@daily a"), null, {}).options;
  expect(env).toMatchObject({ HOME: userInfo().homedir, LOGNAME: userInfo().username });
});

describe("the name of a job", () => {
  test("never changes between releases, because hosts exclude each other by name", () => {
    expect(names("0 3 * * * cd /srv && ENV=prod /usr/bin/php artisan mail:send --all")).toEqual([
      "app/php-artisan-mail:send-a4dda6d8",
    ]);
  });

  test("depends on the command but not on the time, and repeats are numbered", () => {
    const [first, second, other] = names("@daily a -x\n@hourly a -x\n@daily a -y");
    expect(second).toBe(`${first}-2`);
    expect(other).not.toBe(first);
    expect(names("# holdfast: named\n1 1 * * * a -x\n2 2 * * * a -x")).toEqual(["named", second]);
  });

  test.each(["KEY=secret a", "KEY='x secret' a", "curl https://x/secret", "a -p secret"])(
    "does not reveal the secret in %s",
    command => expect(names(`@daily ${command}`).join()).not.toContain("secret"),
  );

  test("does not pass from a line that is commented out to the next line", () => {
    const disabled = "# holdfast: old\n#0 3 * * * old.sh\n";
    expect(names(`${disabled}\n@daily a`)).toEqual(names("@daily a"));
    expect(names(`${disabled}# holdfast: new\n@daily a\n@daily b`)[0]).toBe("new");
    expect(names("#0 3 * * * old.sh\n@daily a")).toEqual(names("@daily a"));
  });

  test.each([
    "# holdfast: payroll private=yes\n# 0 3 * * * old\n",
    "# holdfast: on-abandon=close\n\n# 0 3 * * * old\n",
    "# holdfast: payroll\n# 0 2 * * * older\n# 0 3 * * * old\n# Moved to 4.\nA=b\n",
  ])("is not dropped silently if the old line stays as a comment in %j", above => {
    expect(() => parse(`${above}0 4 * * * new`)).toThrow(
      `line ${above.split("\n").length}: the "# holdfast:" comment on line 1 precedes a job`,
    );
  });

  test("is unique in the file", () => {
    const twice = "# holdfast: a\n@daily x\n# holdfast: a\n@daily y";
    expect(() => parse(twice)).toThrow("line 4: the job on line 2 already has the name a");
    expect(() => parse("# holdfast: a\n# holdfast: b\n@daily x")).toThrow("line 2: line 1 already");
  });
});

describe("the lines of a repeated command", () => {
  const [first = "", second = "", third = ""] = names("@daily a\n".repeat(3));
  const linesOf = (text: string) =>
    parse(text).jobs.map(job => ({ ...job, schedule: { cron: job.cron, tz: job.tz } }));
  const kept = (text: string, before: string, removed = ""): string[] => {
    const stored = linesOf(before).map(line => ({ ...line, isRemoved: line.job === removed }));
    return keepNames(linesOf(text), stored).map(({ job }) => job);
  };
  const BOTH = "@daily a\n@hourly a";

  test("are numbered in file order if they have no jobs yet", () => {
    expect(kept(BOTH, "")).toEqual([first, second]);
    expect(kept(`# holdfast: named\n${BOTH}`, "")).toEqual(["named", second]);
  });

  test("keep their jobs when a line is deleted, moved or inserted", () => {
    expect(kept("@hourly a", BOTH)).toEqual([second]);
    expect(kept("@hourly a\n@daily a", BOTH)).toEqual([second, first]);
    expect(kept(`@weekly a\n${BOTH}`, BOTH)).toEqual([third, first, second]);
    expect(kept("CRON_TZ=UTC\n@daily a", "@daily a\nCRON_TZ=UTC\n@daily a")).toEqual([second]);
  });

  test("keep their jobs when a time is edited after a deletion", () => {
    expect(kept("@weekly a", BOTH, first)).toEqual([second]);
  });

  test("never take a name that a comment has chosen", () => {
    const text = `@hourly a\n# holdfast: ${second}\n@daily b`;
    expect(kept(text, BOTH)).toEqual([first, second]);
  });

  test("cause one warning, unless they are named", () => {
    expect(parse(`${BOTH}\n@weekly a`).warnings).toEqual([
      expect.stringMatching(/^line 2: the command repeats line 1; .*# holdfast: NAME/),
    ]);
    expect(parse(`# holdfast: named\n${BOTH}`).warnings).toEqual([]);
  });
});

describe("a system crontab", () => {
  test("has a user before each command", () => {
    expect(only("@daily www-data a b", true)).toMatchObject({ user: "www-data", command: "a b" });
    expect(() => parse("@daily /bin/a b", true)).toThrow("a user name and a command must follow");
    expect(parse("@daily root a").warnings).toEqual([expect.stringContaining("add --system")]);
  });

  test("needs users that exist", async () => {
    expect(await accountOf(userInfo().username)).toMatchObject({ isOther: false, wrapper: [] });
    await expect(accountOf("no-such-user")).rejects.toThrow("no-such-user does not exist");
  });

  test("gives another user's command that user's home, and no cluster credentials", () => {
    const ids = { uid: 33, gid: 33 };
    const account = { name: "web", home: directory, isOther: true, ids, wrapper: [] };
    const inherited = { HOME: "/root", LANG: "C", HOLDFAST_PASSWORD: "x", SHELL: "/bin/zsh" };
    const env = { HOME: directory, USER: "web", LOGNAME: "web", LANG: "C", SHELL: "/bin/sh" };
    expect(launchOf(only("@daily web a", true), account, inherited)).toEqual({
      command: ["/bin/sh", "-c", "a"],
      input: "",
      isIsolated: true,
      options: { ...ids, cwd: directory, env },
    });
  });
});
