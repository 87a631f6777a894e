/**
 * Detects arguments that are not UTF-8. Node replaces invalid bytes with U+FFFD, so two different
 * names would become equal, and CMD would receive another argument than the one that was given.
 */
import { readFileSync } from "node:fs";

/**
 * Returns the last `count` arguments as byte strings, or null if their original bytes are unknown.
 * npx is a Node program too, and has already replaced the invalid bytes.
 */
function originalArguments(count: number): readonly string[] | null {
  const { npm_command: npmCommand, npm_lifecycle_script: program = "" } = process.env;
  if (npmCommand === "exec" && /^"?holdfast"?$/.test(program)) return null;
  try {
    return readFileSync("/proc/self/cmdline", "latin1")
      .split("\0")
      .slice(-count - 1, -1);
  } catch {
    return null;
  }
}

/** Returns an error message, or null. The message quotes nothing, because it may be a secret. */
export function encodingProblem(): string | null {
  const words = process.argv.slice(2);
  // Windows passes its arguments as UTF-16, so U+FFFD replaces no bytes there.
  if (process.platform === "win32" || !words.some(word => word.includes("\ufffd"))) return null;
  const originals = originalArguments(words.length);
  const at = words.findIndex(
    (word, at) =>
      word.includes("\ufffd") && Buffer.from(word).toString("latin1") !== originals?.[at],
  );
  if (at < 0) return null;
  const problem =
    originals === null ? "is not valid UTF-8, or contains U+FFFD" : "is not valid UTF-8";
  return (
    `argument ${at + 1} ${problem}; convert it with iconv, pass a value on standard input, ` +
    "or move CMD's arguments into a script"
  );
}
