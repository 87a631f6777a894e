/** A job keeps the output of a few attempts, in space that nothing else needs. */
import { expect, test } from "vitest";
import { type CommandResult, nextDeadlineMs, outputOf } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const LEASE = "a";
const LIMIT = 400_000;

class World extends Driver {
  #slot = 0;

  constructor() {
    super({ maxStateBytes: LIMIT, historyRevisions: 1 });
    this.do({ kind: "lease.grant", lease: LEASE, ttlMs: 60_000 });
  }

  claim(job: string): { key: string; token: number } {
    const slot = ++this.#slot;
    const result = this.do({ kind: "slot.claim", job, slot, onAbandon: "close", lease: LEASE });
    if (result.kind !== "granted") throw new Error(JSON.stringify(result));
    return result.grant;
  }

  attach(key: string, text: string): CommandResult {
    const texts = { command: "", text, note: "" };
    return this.do({ kind: "job.attach", grant: { key }, ...texts, isTruncated: false });
  }

  run(job: string, outcome: "done" | "failed" | "unused", text: string): number {
    const { key, token } = this.claim(job);
    this.attach(key, text);
    this.do({ kind: "slot.finish", grant: { key }, outcome });
    return token;
  }

  /** Returns the first character of each output. */
  kept(job: string): string {
    const { kept } = this.machine.state.outputs.get(job);
    return kept.map(({ text }) => text[0]).join("");
  }

  put(key: string, bytes: number): string {
    return this.do({ kind: "kv.put", key, value: "v".repeat(bytes) }).kind;
  }
}

test("a job keeps its last three failures and its latest success, until it is forgotten", () => {
  const s = new World();
  for (const text of "abcd") s.run("j", "failed", text);
  for (const text of "xyz") s.run("j", "done", text);
  s.run("j", "unused", "u");
  expect(s.kept("j")).toBe("bcdz");
  s.do({ kind: "slot.forget", job: "j" });
  expect(s.machine.state.outputs.bytes).toBe(0);
});

test("output is accepted only while the claim is held", () => {
  const s = new World();
  const { key } = s.claim("j");
  s.do({ kind: "slot.finish", grant: { key }, outcome: "failed" });
  expect(s.attach(key, "late")).toMatchObject({ code: "NOT_HELD" });
  expect(s.kept("j")).toBe("");
});

test("the job with the most output gives way, beginning with its success", () => {
  const s = new World();
  s.run("small", "done", "s");
  for (const text of "ab") s.run("large", "failed", text.repeat(16_000));
  s.run("large", "done", "x".repeat(16_000));
  s.run("other", "failed", "o".repeat(16_000));
  expect(["small", "large", "other"].map(job => s.kept(job))).toEqual(["s", "ab", "o"]);
});

test("output gives way before the records of runs, and never causes STATE_FULL", () => {
  const s = new World();
  const tokens = [..."abc"].map(text => s.run("j", "failed", text.repeat(16_000)));
  expect(s.put("k", 0.7 * LIMIT)).toBe("put");
  expect(nextDeadlineMs(s.machine.state)).toBe(s.nowMs);
  s.apply();
  expect([s.kept("j"), s.machine.state.slots.job("j")?.closed]).toEqual(["c", 3]);
  expect(s.put("more", 0.28 * LIMIT)).toBe("put");
  expect(s.attach(s.claim("j").key, "x".repeat(16_000))).toEqual({
    kind: "jobStored",
    stored: false,
  });
  const copy = restored(s.machine, 1_000);
  expect(copy.hash()).toBe(s.machine.hash());
  for (const token of tokens)
    expect(outputOf(copy.state, "j", { token, state: "failed" })).toBe("dropped");
});

test("older runs give way to a small share of output when the history is full", () => {
  const s = new World();
  const { state } = s.machine;
  const closed = (): number => state.slots.job("j")?.closed ?? 0;
  s.put("k", 0.6 * LIMIT);
  for (let run = 0; run < 300; run++) s.run("j", "done", "x");
  const before = closed();
  expect(before).toBeLessThan(300);
  s.run("j", "failed", "f".repeat(8_000));
  s.apply();
  expect(s.kept("j")).toBe("xf");
  expect(closed()).toBeLessThan(before - 10);
  s.put("more", 0.25 * LIMIT);
  s.apply();
  expect(s.machine.counters().stateBytes).toBeGreaterThan(0.95 * LIMIT);
  expect(s.kept("j")).toBe("xf");
});
