/** Logs the names that begin with a byte order mark, which is nearly always a mistake. */

import type { FastifyBaseLogger } from "fastify";

/** Other parameters can be secrets, such as a password. */
const NAMES = new Set([
  "name",
  "names",
  "key",
  "keys",
  "prefix",
  "job",
  "queue",
  "group",
  "tenant",
  "dedupeKey",
  "sequence",
]);
/** Limits both the log and the memory, because any client can send new names. */
const MAX_NAMES = 20;
const SHOWN_CHARACTERS = 200;
/** The keys of a lock's requests would repeat its name with every grant. */
const REVISION = /\/\d{20}$/;

export type OnMarkedName = (parameter: string, name: string) => void;

export function markedNameLog(logger: Pick<FastifyBaseLogger, "warn">): OnMarkedName {
  const logged = new Set<string>();
  return (parameter, text) => {
    if (logged.size >= MAX_NAMES || !NAMES.has(parameter)) return;
    const shown = text
      .replace(REVISION, "")
      .replace(/^\ufeff+/, "")
      .slice(0, SHOWN_CHARACTERS);
    // The copy does not keep the whole text in memory.
    const name = Buffer.from(shown).toString();
    if (logged.has(name)) return;
    logged.add(name);
    logger.warn(
      { parameter, text: name },
      "a client used a name that begins with a byte order mark (U+FEFF), as the first line of a " +
        "file can; clients may treat it as two different names, so remove the mark in the program",
    );
  };
}
