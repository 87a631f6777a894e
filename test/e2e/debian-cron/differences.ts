/** The known differences from Debian's cron, each with the words that state it in the guide. */

export interface Difference {
  /** The name of an entry in lines.ts. */
  readonly line: string;
  /** An aspect that probe.pl records, or `started`. */
  readonly aspect: string;
  readonly cron: string | undefined;
  readonly holdfast: string | undefined;
}

/** The environment in which both daemons start. */
export const INHERITED: Readonly<Record<string, string>> = {
  PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  LANG: "C.UTF-8",
};

export const ONLY_UNDER_CRON = ["missing-home", "reboot", "backwards-range", "job-in-variable"];
export const ONLY_UNDER_HOLDFAST = [
  "dev-stdout-of-user",
  "empty-variable",
  "no-final-newline",
  "long-command",
];

type Explains = (difference: Difference) => boolean;

const startOf =
  (name: string): Explains =>
  ({ line, aspect, cron }) =>
    line === name && aspect === "started" && (cron === "yes") === ONLY_UNDER_CRON.includes(name);

const variableOf = (aspect: string): string => /^variable (.*)/.exec(aspect)?.[1] ?? "";

export const KNOWN: Readonly<Record<string, Explains>> = {
  "inherit the environment of `holdfast`": ({ aspect, cron, holdfast }) =>
    holdfast !== undefined &&
    holdfast === INHERITED[variableOf(aspect)] &&
    (cron === undefined || cron === "/usr/bin:/bin"),
  "`HOLDFAST_JOB`": ({ aspect }) => variableOf(aspect).startsWith("HOLDFAST_"),
  "`USER` is set": ({ aspect, cron }) => aspect === "variable USER" && cron === undefined,
  "`/etc/environment`": ({ aspect }) => aspect === "variable FROM_PAM",
  "`limits.conf`": ({ aspect, cron }) => aspect === "open files" && cron === "900",
  "Standard output and standard error are pipes": ({ aspect, cron, holdfast }) =>
    /^descriptor [12]$/.test(aspect) && cron === "file" && holdfast === "pipe",
  "Every user can open `/dev/stdout`": startOf("dev-stdout-of-user"),
  "the command starts in `/`": ({ line, cron, holdfast }) =>
    line === "user-without-home" && cron === "/var/spool/cron" && holdfast === "/",
  "a `HOME` that the file sets does not exist": startOf("missing-home"),
  "`@reboot`": startOf("reboot"),
  "`sat-sun`": startOf("backwards-range"),
  "A schedule and a command after `TZ`": startOf("job-in-variable"),
  "`NAME=` without a value": startOf("empty-variable"),
  "no final newline": startOf("no-final-newline"),
  "a command of 1,000 characters": startOf("long-command"),
  "carriage return": ({ line, cron, holdfast }) =>
    line === "windows-line-endings" && cron === "[a\r]" && holdfast === "[a]",
  "at the end of a quoted value": ({ line, cron, holdfast }) =>
    line === "quoted-trailing-space" && cron === "a" && holdfast === "a ",
  "White space at the end of a line": ({ line, cron, holdfast }) =>
    line === "input-with-trailing-space" && cron === "a  \n" && holdfast === "a\n",
};
