/**
 * Determines whether a result has changed in a way that matters to a viewer. Growing durations and
 * lease renewals happen all the time, so they do not count as changes.
 */

/** Fields that hold a duration relative to an event. Their values change constantly. */
const PASSING = new Set([
  "sinceMs",
  "waitingMs",
  "oldestMs",
  "ageMs",
  "heldMs",
  "progressMs",
  "remainingMs",
  "aliveMs",
  "dueInMs",
  "endsInMs",
  "shutForMs",
  "graceMs",
  "checkedMs",
  "recordedMs",
  "quietForMs",
  // The revision of the whole keyspace changes with every write.
  "revision",
  "clusterTimeMs",
  "commitIndex",
  "appliedIndex",
]);
/** Fields that hold sentences from the diagnosis. The sentences contain durations. */
const SENTENCES = new Set(["cause", "summary", "details", "advice", "state", "answer"]);
const DURATION = /\d+ (?:ms|s|min|h|d)\b/g;

/**
 * Returns a version for the result, and the result's approximate size as JSON. Two results that
 * look the same to a viewer get equal versions.
 */
export function resultVersion(result: object): {
  readonly version: string;
  readonly bytes: number;
} {
  let high = 0x811c9dc5;
  let low = 0x1b873593;
  const text = JSON.stringify(result, (name, value: unknown) => {
    if (PASSING.has(name)) return undefined;
    return SENTENCES.has(name) && typeof value === "string" ? value.replace(DURATION, "") : value;
  });
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    high = Math.imul(high ^ unit, 0x01000193);
    low = Math.imul(low ^ unit, 0x85ebca6b);
  }
  const version = (high >>> 0).toString(16) + (low >>> 0).toString(16).padStart(8, "0");
  return { version, bytes: text.length };
}
