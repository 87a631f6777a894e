/**
 * Derives the names of a crontab's jobs. Hosts exclude each other only if they derive the same
 * name, so **this scheme must never change between releases**.
 */
import { createHash } from "node:crypto";

const MAX_WORDS = 3;
const MAX_LABEL_LENGTH = 40;
const HASH_LENGTH = 8;
const UNKNOWN_PROGRAM = "job";

/**
 * Returns the program and its first plain arguments. The label stops before options, URLs and
 * quoted text, because those may contain secrets and every operator can see a job's name.
 */
function labelOf(command: string): string {
  const words = command.split(/\s+/);
  if (words[0] === "cd") words.splice(0, words.findIndex(word => /(&&|;)$/.test(word)) + 1);
  const label: string[] = [];
  for (const word of words) {
    if (label.length === 0 && /^\w+=[^"'\\$`]*$/.test(word)) continue;
    const [, baseName] = /^(?:[\w.~$-]*\/)*(\w[\w.:-]*)$/.exec(word) ?? [];
    if (baseName === undefined || label.length === MAX_WORDS) break;
    label.push(baseName);
  }
  return label.join("-").slice(0, MAX_LABEL_LENGTH) || UNKNOWN_PROGRAM;
}

const DERIVED = new RegExp(`^[^/]+-[0-9a-f]{${HASH_LENGTH}}(-\\d+)?$`);

/** Returns whether `job` has the form of a name that was derived for the crontab `prefix`. */
export const isDerivedName = (job: string, prefix: string): boolean =>
  job.startsWith(`${prefix}/`) && DERIVED.test(job.slice(prefix.length + 1));

const NUMBERED = new RegExp(`(-[0-9a-f]{${HASH_LENGTH}})-\\d{1,${HASH_LENGTH - 1}}$`);

/** Returns a derived name without the number that distinguishes the lines of one command. */
export const unnumbered = (job: string): string => job.replace(NUMBERED, "$1");

/**
 * Returns the part of a derived name that stays equal if only directories or options change, or
 * null if the name does not show the program.
 */
export function programOf(job: string, prefix: string): string | null {
  if (!isDerivedName(job, prefix)) return null;
  const label = unnumbered(job).slice(prefix.length + 1, -HASH_LENGTH - 1);
  return label === UNKNOWN_PROGRAM ? null : label;
}

export class JobNames {
  readonly #prefix: string;
  readonly #counts = new Map<string, number>();

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /**
   * Returns the name of the file's next job. A line with a `given` name is counted too, so that
   * naming a line does not renumber the lines that repeat its command.
   */
  assign(command: string, user: string | undefined, given: string | undefined): string {
    const hash = createHash("sha256").update(`${user ?? ""}\n${command}`);
    const name = `${this.#prefix}/${labelOf(command)}-${hash.digest("hex").slice(0, HASH_LENGTH)}`;
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    return given ?? (count === 1 ? name : `${name}-${count}`);
  }
}
