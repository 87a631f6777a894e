/** Chooses the name that distinguishes a crontab's jobs from those of other applications. */
import { basename, resolve } from "node:path";
import { CrontabError } from "./parse.js";

/**
 * The file names that say nothing about the application. Besides cron's own names, these are those
 * of /etc/crontabs/root, /dev/stdin, and /dev/fd/63 from a shell's process substitution.
 */
const COMMON_NAME = /^(?:\.?cron(?:tab)?s?(?:\.d|\.txt)?|root|stdin|\d+)$/i;
/** `app.crontab` and its near spellings. The manual and the systemd unit of 0.12.0 used that name. */
const PLACEHOLDER = /^(?:cron(?:tab)?[._-])?app(?:lication)?(?:[._-]?cron(?:tab)?s?)?(?:\.txt)?$/i;

/** Returns the value of `--name`, or else the file's name. Throws a `CrontabError`. */
export function crontabNameOf(path: string, given: string | undefined): string {
  if (given !== undefined) return given;
  const name = basename(resolve(path));
  if (!COMMON_NAME.test(name) && !PLACEHOLDER.test(name)) return name;
  throw new CrontabError(
    `every application with a file named "${name}" would share these jobs; pass --name with the ` +
      `application's name, or --name ${name} if the cluster already runs this crontab's jobs`,
  );
}
