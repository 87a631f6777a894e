/**
 * Finds the exact value at which a command begins to be rejected, and records the command on both
 * sides of that value. Random values would almost never distinguish `<` from `<=`.
 */
import type { Command } from "../../../src/state/index.js";
import type { Step } from "../driver.js";
import type { LogWriter } from "./log-writer.js";

/** A number, or the length of a string or list, somewhere in a value. */
interface Dimension {
  readonly path: string;
  readonly size: number;
  readonly maxSize: number;
  resized(size: number): unknown;
}

/** Fields whose value is one of a few words. */
const CHOICES = /\.(kind|op|target|outcome|mode|onAbandon|overlap|cause|sortBy|form|subject)$/;

function* dimensionsOf(value: unknown, path: string): Generator<Dimension> {
  if (typeof value === "number")
    yield { path, size: value, maxSize: 2 ** 50, resized: size => size };
  if (typeof value === "string" && !CHOICES.test(path)) {
    const resized = (size: number) => value.slice(0, size).padEnd(size, "a");
    yield { path, size: value.length, maxSize: 20_000, resized };
  }
  if (typeof value !== "object" || value === null) return;

  const isList = Array.isArray(value);
  if (isList && value.length > 0) {
    const resized = (length: number) => Array.from({ length }, (_, at) => value[at] ?? value[0]);
    yield { path, size: value.length, maxSize: 1_100, resized };
  }
  for (const [name, field] of Object.entries(value))
    for (const inner of dimensionsOf(field, `${path}.${isList ? (field.op ?? "") : name}`)) {
      const resized = (size: number) =>
        Object.assign(isList ? [] : {}, value, { [name]: inner.resized(size) });
      yield { ...inner, resized };
    }
}

/** Returns the last accepted and the first rejected size, or null if there is no such boundary. */
function bisect(from: number, to: number, isAccepted: (size: number) => boolean) {
  if (isAccepted(to) || !isAccepted(from)) return null;
  let [accepted, rejected] = [from, to];
  while (Math.abs(accepted - rejected) > 1) {
    const middle = Math.floor((accepted + rejected) / 2);
    if (isAccepted(middle)) accepted = middle;
    else rejected = middle;
  }
  return { accepted, rejected };
}

/** Tests the first bounded field that is not in `tested`. Adds the fields that it has examined. */
export function testFieldBounds(log: LogWriter, command: Command, tested: Set<string>): void {
  const kind = command.kind === "access.change" ? command.change.kind : command.kind;
  const untested = [...dimensionsOf(command, kind)].filter(({ path }) => !tested.has(path));
  for (const { path, size, maxSize, resized } of untested) {
    if (!log.accepts({ command })) return;
    tested.add(path);
    const stepOf = (size: number) => ({ command: resized(size) as Command });
    const bounds = [maxSize, 0].flatMap(
      to => bisect(size, to, at => log.accepts(stepOf(at))) ?? [],
    );
    for (const { rejected } of bounds) log.apply(stepOf(rejected));
    for (const { accepted } of bounds) log.apply(stepOf(accepted));
    if (bounds.length > 0) return;
  }
}

/** Applies a step when the state lacks one byte for it, and again when it just fits. */
export function testRoom(log: LogWriter, step: Step): void {
  const limit = (maxStateBytes: number): Step => ({
    command: { kind: "system.configure", maxStateBytes },
  });
  const before = log.machine.limits.maxStateBytes;
  const bound = bisect(2 ** 17, 1, bytes => log.accepts(limit(bytes), step));
  if (bound === null) {
    log.apply(step);
    return;
  }

  log.apply(limit(bound.rejected), step, limit(before));
  log.apply(limit(bound.accepted), step, limit(before));
}
