/**
 * Checks the file to which the workers of `languages` append a line when they begin or finish some
 * work. Appends are atomic, so the order of the lines is the order of the events.
 */
export const LANGUAGES = ["typescript", "python", "go", "java"] as const;
export const KINDS = ["lock", "term", "item", "run"] as const;
export type Kind = (typeof KINDS)[number];

export interface Event {
  readonly isBegin: boolean;
  readonly kind: string;
  /** The token of the lock or term, the token that the item contains, or the run's time. */
  readonly id: number;
  readonly token: number;
  readonly language: string;
}

/** Ignores a last line that is still being written. */
export function parseEvents(text: string): Event[] {
  const lines = text.split("\n").slice(0, -1);
  return lines.map(line => {
    const [, edge, kind = "", id, token, language = ""] =
      /^(begin|end) (lock|term|item|run) (\d+) (\d+) (\w+)$/.exec(line) ?? [];
    if (edge === undefined) throw new Error(`invalid line in the log: ${line}`);
    return { isBegin: edge === "begin", kind, id: Number(id), token: Number(token), language };
  });
}

export function finished(events: readonly Event[], kind: Kind, language?: string): Event[] {
  const ends = events.filter(event => !event.isBegin && event.kind === kind);
  return ends.filter(event => language === undefined || event.language === language);
}

/** Names each kind of work of which a language has finished nothing. */
export function missingShares(events: readonly Event[]): string[] {
  return KINDS.flatMap(kind =>
    LANGUAGES.filter(language => finished(events, kind, language).length === 0).map(
      language => `${language} finished no ${kind}`,
    ),
  );
}

/**
 * All items are in one group, and the job's runs wait for each other. Each kind of work must
 * therefore be done one at a time, once, in order and with increasing tokens, just like the lock.
 */
function* disorder(events: readonly Event[]): Generator<string> {
  const describe = ({ kind, id, language }: Event): string => `${kind} ${id} in ${language}`;
  const open = new Map<string, Event>();
  const begun = new Set<number>();
  let previous: Event | undefined;
  for (const event of events) {
    const name = describe(event);
    if (!event.isBegin) {
      open.delete(name);
      continue;
    }
    for (const other of open.keys()) yield `${name} began during ${other}`;
    if (begun.has(event.id)) yield `${name} began a second time`;
    else if (previous !== undefined && event.id < previous.id)
      yield `${name} began after ${describe(previous)}`;
    if (previous !== undefined && event.token <= previous.token)
      yield `${name} has the token ${event.token}, which does not exceed ${previous.token}`;
    open.set(name, event);
    begun.add(event.id);
    previous = event;
  }
}

/** Returns the violations in the log of a fleet whose queue is empty. */
export function judge(events: readonly Event[]): string[] {
  const processed = new Set(finished(events, "item").map(({ id }) => id));
  const lost = finished(events, "lock").filter(({ id }) => !processed.has(id));
  return [
    ...KINDS.flatMap(kind => [...disorder(events.filter(event => event.kind === kind))]),
    ...lost.map(({ id, language }) => `item ${id}, which ${language} pushed, was not processed`),
    ...missingShares(events),
  ];
}
