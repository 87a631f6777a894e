/** Estimates how long an API takes to encode a result, for the time budget of the outbox. */

/** The rates of etcd's JSON gateway, which has the slowest encoding. */
const VALUE_MS = 0.000_5;
const BYTE_MS = 0.000_005;

export function encodingMs(value: unknown): number {
  if (typeof value === "string") return VALUE_MS + value.length * BYTE_MS;
  if (typeof value !== "object" || value === null) return VALUE_MS;
  let ms = VALUE_MS;
  for (const item of Array.isArray(value) ? value : Object.values(value)) ms += encodingMs(item);
  return ms;
}
