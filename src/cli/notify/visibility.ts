/** Checks that the notifier's user may see the selected names. */
import { HoldfastError } from "holdfast-client";
import type { Announce } from "../held/messages.js";
import type { Subject } from "./events.js";
import type { Progress } from "./progress.js";
import type { Surveyor } from "./survey.js";

async function mayRead({ client, calls }: Surveyor, prefix: string): Promise<boolean> {
  try {
    await client.call("job.list", { prefix, runs: 0, limit: 1 }, calls);
    return true;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === "PERMISSION_DENIED") return false;
    throw error;
  }
}

const namesOf = (prefix: string): string =>
  prefix === "" ? "all names" : `all names that begin with ${prefix}`;

/** Every user may see the problems of these kinds. */
const PUBLIC_KINDS = ["cluster", "member"];

export class Visibility {
  readonly #announce: Announce;
  /** The prefixes that the user could read at the first check. */
  #readable: readonly string[] | null = null;

  constructor(announce: Announce) {
    this.#announce = announce;
  }

  /**
   * The first check warns of hidden names. Later checks reject if more names have become hidden,
   * because their problems would look resolved, and their jobs removed.
   */
  async check(surveyor: Surveyor): Promise<void> {
    const prefixes = this.#readable ?? surveyor.only;
    const hidden: string[] = [];
    for (const prefix of prefixes) if (!(await mayRead(surveyor, prefix))) hidden.push(prefix);
    for (const names of hidden.map(namesOf)) {
      if (this.#readable !== null)
        throw new Error(
          `the user has lost the read permission for ${names}; grant it again, or restart the notifier if the change is intended`,
        );
      const effect = "problems with the hidden locks, queues and jobs are not reported";
      const advice = "name the user's own prefixes with --only";
      const text = `the user lacks the read permission for ${names}, so ${effect}; ${advice}`;
      this.#announce("warning", text);
    }
    this.#readable ??= prefixes.filter(prefix => !hidden.includes(prefix));
  }

  /**
   * Removes the problems that this user may not see from a predecessor's progress, which may be
   * another team's. This notifier would otherwise send them, and then report them as resolved.
   */
  async dropHidden(surveyor: Surveyor, progress: Progress): Promise<void> {
    const isVisible = async ({ kind, name }: Subject): Promise<boolean> =>
      PUBLIC_KINDS.includes(kind) ||
      this.#readable?.some(prefix => name.startsWith(prefix)) === true ||
      mayRead(surveyor, `${name}/`);
    for (const [key, problem] of Object.entries(progress.problems))
      if (!(await isVisible(problem))) delete progress.problems[key];
    const sending = [];
    for (const event of progress.sending) if (await isVisible(event)) sending.push(event);
    progress.sending = sending;
  }
}
