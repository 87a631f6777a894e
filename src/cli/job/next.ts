/** `job next EXPRESSION` prints the next times of a cron expression. It needs no cluster. */
import { Command, InvalidArgumentError } from "commander";
import { HoldfastError } from "holdfast-client";
import { CronError, cronTimetable, cronWarnings, isoTime, whyAmbiguous } from "../../cron/index.js";
import { type CommonOptions, complain, print, printJson, say } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action, wholeNumber, withUsageCode } from "../frame/program.js";
import { followZoneDir, whyRulesDiffer } from "./host-zone.js";
import { zoneOption } from "./options.js";
import { isDate, nextTimes, spanOf, type WrittenTime, writtenTime, zonedTime } from "./times.js";

interface NextOptions extends CommonOptions {
  readonly tz?: string;
  readonly from?: WrittenTime;
  readonly count?: number;
}

const DEFAULT_COUNT = 5;
const MAX_COUNT = 10_000;

/** A date alone means midnight UTC, regardless of `--tz`. */
const startOf = (time: WrittenTime, zone: string): number =>
  spanOf(time, isDate(time) ? "UTC" : zone).fromMs;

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
    .option(
      "--from <time>",
      "print the times after this time in --tz, or after this date's 00:00 UTC (default: now)",
      writtenTime,
    )
    .option("--count <n>", `number of times (default ${DEFAULT_COUNT})`, count)
    .option("--json", "print an array of UTC times")
    .showHelpAfterError("(put the expression in quotes, as in holdfast job next '0 3 * * 1-5')");
  return action<NextOptions>(next, async ([expression = ""], options) => {
    const { tz = "UTC", count = DEFAULT_COUNT } = options;
    try {
      followZoneDir();
      const from = options.from === undefined ? Date.now() : startOf(options.from, tz);
      const times = nextTimes(cronTimetable(expression, tz), from, count);
      const ambiguity = whyAmbiguous(expression);
      if (ambiguity !== null) return complain(ambiguity, options);
      for (const warning of cronWarnings(expression)) say(warning);
      const warning = whyRulesDiffer({ cron: expression, tz }, from, times.at(-1));
      if (warning !== "") say(warning);
      if (options.json === true) printJson(times.map(isoTime));
      else for (const ms of times) print(zonedTime(ms, tz));
      return EXIT.done;
    } catch (error) {
      if (!(error instanceof CronError || error instanceof HoldfastError)) throw error;
      return complain(error.message, options);
    }
  });
}
