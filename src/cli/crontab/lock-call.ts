/** Reads a call of `holdfast lock` from the words of a crontab line. */
import { prefixOf } from "../frame/endpoints.js";
import { baseName } from "../job/shell-words.js";
import { lockCommand } from "../lock/command.js";

export interface ClusterLock {
  /** The full name, in which a variable with an unknown value stands for itself. */
  readonly name: string;
  /** A semaphore with a single permit counts as exclusive. */
  readonly mode: "exclusive" | "shared" | "semaphore";
}

interface LockCall {
  readonly locks: readonly ClusterLock[];
  /** The position of the `--` that precedes CMD. */
  readonly dashesAt: number;
}

/** Includes the common options, which may also precede the word `lock`. */
const OPTIONS_WITH_VALUE: ReadonlySet<string | undefined> = new Set(
  lockCommand([]).options.flatMap(({ required, long, short }) => (required ? [long, short] : [])),
);

/** A variable with an unknown value is assumed to contain the inherited endpoints. */
const known = (endpoints: string | undefined): string | undefined =>
  endpoints?.startsWith("$") && prefixOf(endpoints) === "" ? undefined : endpoints;

/**
 * Returns null unless the words from `start` on are `holdfast lock NAME… --`, with any options.
 * `assigned` is the value that the crontab or the line gives HOLDFAST_ENDPOINTS.
 */
export function readLockCall(
  words: readonly string[],
  start: number,
  assigned?: string,
): LockCall | null {
  // The program can also be holdfast.cjs, holdfast@VERSION or $HOLDFAST.
  if (!/holdfast/i.test(baseName(words[start] ?? ""))) return null;
  const dashesAt = words.indexOf("--", start);
  const operands: string[] = [];
  const options = new Map<string, string | undefined>();
  for (let at = start + 1; at < dashesAt; at += 1) {
    const word = words[at] ?? "";
    const [flag = "", value] = word.split("=");
    if (!word.startsWith("-")) operands.push(word);
    else if (!OPTIONS_WITH_VALUE.has(word)) options.set(flag, value);
    else {
      at += 1;
      options.set(flag, words[at]);
    }
  }
  const [subcommand, ...names] = operands;
  if (subcommand !== "lock") return null;
  const isSemaphore = Number(options.get("--permits") ?? 1) !== 1;
  const mode = isSemaphore ? "semaphore" : options.has("--shared") ? "shared" : "exclusive";
  const prefix = prefixOf(
    known(options.get("--endpoints")) ?? known(assigned) ?? process.env.HOLDFAST_ENDPOINTS,
  );
  return { locks: names.map(name => ({ name: prefix + name, mode })), dashesAt };
}
