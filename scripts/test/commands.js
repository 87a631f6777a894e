// Starts the programs that the test runner uses.
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/**
 * @typedef {object} RunOptions
 * @property {string} [cwd]
 * @property {NodeJS.ProcessEnv} [env] Variables in addition to this process's own.
 * @property {boolean} [isShown] Prints the output as it appears, instead of returning it.
 * @property {boolean} [isBackground] Uses only the CPU time that other processes leave.
 * @property {number} [timeoutMs]
 * @property {number} [silenceMs] Stops a program that prints nothing for this long. Unlike
 *   `timeoutMs`, this limit does not fail a slow machine. It cannot be combined with `isShown`.
 */

/**
 * Runs a program to its end. A program that cannot be started counts as a failure.
 * @param {readonly string[]} words
 * @param {RunOptions} [options]
 * @returns {Promise<{ ok: boolean, output: string }>}
 */
export function run(words, { cwd = ROOT, env, isShown, isBackground, timeoutMs, silenceMs } = {}) {
  const [command = "", ...args] = isBackground ? ["nice", "-n", "15", ...words] : words;
  const stream = isShown ? "inherit" : "pipe";
  const child = spawn(command, args, {
    cwd,
    env: { ...process.env, ...env },
    stdio: ["ignore", stream, stream],
    timeout: timeoutMs,
  });
  const watchdog = silenceMs === undefined ? null : setTimeout(() => child.kill(), silenceMs);
  watchdog?.unref();
  let output = "";
  for (const pipe of [child.stdout, child.stderr])
    pipe?.setEncoding("utf8").on("data", text => {
      output += text;
      watchdog?.refresh();
    });
  return new Promise(resolve => {
    child.once("error", error => resolve({ ok: false, output: String(error) }));
    child.once("close", status => resolve({ ok: status === 0, output }));
  });
}

/**
 * Like `run`, but returns only the output, and throws if the program fails.
 * @param {readonly string[]} words
 * @param {RunOptions} [options]
 */
export async function runOrThrow(words, options) {
  const { ok, output } = await run(words, options);
  if (!ok) throw new Error(`${words.join(" ")} failed:\n${output.trim().slice(-1_500)}`);
  return output;
}
