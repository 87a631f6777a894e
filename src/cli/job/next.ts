/** `job next EXPRESSION` prints the next times of a cron expression. It needs no cluster. */
import { Command, InvalidArgumentError } from "commander";
import { CronError, cronTimetable } from "../../cron/index.js";
import { type CommonOptions, complain, print, printJson, say } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { action, wholeNumber, withUsageCode } from "../program.js";
import { followZoneDir, whyRulesDiffer } from "./host-zone.js";
import { zoneOption } from "./options.js";
import { isoTime, nextTimes, zonedTime } from "./times.js";

interface NextOptions extends CommonOptions {
  readonly tz?: string;
  readonly from?: number;
  readonly count?: number;
}

const DEFAULT_COUNT = 5;
const MAX_COUNT = 10_000;

/** The offset is required, because a local time could be in this host's zone or in `--tz`. */
const INSTANT = /^(\d{4}-\d\d-(\d\d))(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)? ?(?:Z|[+-]\d\d:?\d\d))?$/;

function instant(text: string): number {
  const upper = text.trim().toUpperCase();
  const [, date = "", day] = INSTANT.exec(upper) ?? [];
  const ms = Date.parse(upper);
  // `Date` turns February 30 into a day in March.
  if (ms >= 0 && new Date(date).getUTCDate() === Number(day)) return ms;
  throw new InvalidArgumentError(
    "it must be a time with an offset, like 2027-03-27T12:00:00Z or 2027-03-27T13:00+01:00.",
  );
}

function count(text: string): number {
  const value = wholeNumber(text);
  if (value >= 1 && value <= MAX_COUNT) return value;
  throw new InvalidArgumentError(`it must be between 1 and ${MAX_COUNT}.`);
}

export function nextCommand(): Command {
  const next = withUsageCode(new Command("next"))
    .description("Print the next times of a cron expression. This needs no cluster.")
    .argument("<expression>", "the expression, in quotes")
    .addOption(zoneOption())
    .option("--from <time>", "print the times after this time (default: now)", instant)
    .option("--count <n>", `number of times (default ${DEFAULT_COUNT})`, count)
    .option("--json", "print an array of UTC times")
    .showHelpAfterError("(put the expression in quotes, as in holdfast job next '0 3 * * 1-5')");
  return action<NextOptions>(next, async ([expression = ""], options) => {
    const { tz = "UTC", from = Date.now(), count = DEFAULT_COUNT } = options;
    try {
      followZoneDir();
      const times = nextTimes(cronTimetable(expression, tz), from, count);
      const warning = whyRulesDiffer({ cron: expression, tz }, from, times.at(-1));
      if (warning !== "") say(warning);
      if (options.json === true) printJson(times.map(isoTime));
      else for (const ms of times) print(zonedTime(ms, tz));
      return EXIT.done;
    } catch (error) {
      if (!(error instanceof CronError)) throw error;
      return complain(error.message, options);
    }
  });
}
