/**
 * A setup file for vitest. It saves the entries that each test applies to a new state machine in
 * the folder `CAPTURE_LOGS`. Tests build rare situations that random commands do not reach.
 */
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach } from "vitest";
import { type StateLimits, StateMachine } from "../../../src/state/index.js";

export interface Capture {
  readonly name: string;
  readonly limits: StateLimits;
  /** The payloads in Latin-1. */
  readonly entries: string[];
}

const MAX_ENTRIES = 3_000;
const MAX_BYTES = 500_000;
const MAX_MACHINES_PER_TEST = 4;

const captures = new Map<StateMachine, Omit<Capture, "name"> & { bytes: number }>();
const { apply } = StateMachine.prototype;

StateMachine.prototype.apply = function (index, payload, out) {
  if (this.finishedIndex === 0 && captures.size < MAX_MACHINES_PER_TEST)
    captures.set(this, { limits: this.limits, entries: [], bytes: 0 });
  const capture = captures.get(this);
  if (capture !== undefined && index <= MAX_ENTRIES) {
    capture.bytes += payload.length;
    while (capture.bytes <= MAX_BYTES && capture.entries.length < index - 1)
      capture.entries.push("");
    if (capture.bytes <= MAX_BYTES) capture.entries.push(Buffer.from(payload).toString("latin1"));
  }
  return apply.call(this, index, payload, out);
};

afterEach(({ task }) => {
  for (const { limits, entries } of captures.values()) {
    // The members of a cluster apply the same log, and therefore write the same file.
    const file = createHash("sha256").update(entries.join()).digest("hex");
    const capture: Capture = { name: `${task.file.name}: ${task.name}`, limits, entries };
    writeFileSync(join(String(process.env.CAPTURE_LOGS), file), JSON.stringify(capture));
  }
  captures.clear();
});

afterAll(() => {
  StateMachine.prototype.apply = apply;
});
