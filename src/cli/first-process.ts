/**
 * Linux discards a signal for process 1 of a container unless the process handles it. A command
 * that relies on the signal's default action would therefore run until it is killed.
 */

const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * Exits on SIGINT and SIGTERM while the command has no handler of its own. Call this function
 * before any other listener is added, so that the count still includes those added with `once`.
 */
export function exitOnUnhandledSignals(): void {
  for (const [signal, code] of Object.entries(EXIT_CODES))
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(code);
    });
}
