/**
 * The option `--at` of `once`. Unlike `job run`, it reads a time without an offset in the host's
 * zone, and a date as midnight in UTC. That meaning is released, so a difference causes a warning.
 */
import { InvalidArgumentError } from "commander";
import type { Client } from "holdfast-client";
import { argumentFor, isDate, spanOf, writtenTime } from "../job/times.js";
import { nullIfUnseen } from "./external.js";

/** Returns the text unchanged if it is a time. */
export function moment(text: string): string {
  if (Date.parse(text) >= 0) return text;
  throw new InvalidArgumentError("it must be a time like 2026-03-01T12:05:00Z.");
}

function isReadAlike(text: string, slot: number, zone: string): boolean {
  try {
    const time = writtenTime(text);
    if (time.offsetMs !== null) return true;
    const { fromMs, toMs } = spanOf(time, zone);
    return isDate(time) ? fromMs <= slot && slot <= toMs : fromMs === Date.parse(text);
  } catch {
    // The text has another format, or a clock change skips or repeats the time.
    return true;
  }
}

/** Returns a warning if `text` has selected `slot` but means another time in the job's zone. */
export function whyAtMisleads(text: string | undefined, slot: number, zone: string): string {
  if (text === undefined || isReadAlike(text, slot, zone)) return "";
  return (
    `--at "${text}" has no offset, and selects the run of ${argumentFor(slot, zone)}; ` +
    "for another run, write its scheduled time in that form"
  );
}

/**
 * Returns an error if `atMs` names a run of an earlier schedule. Rounding that time down to `slot`
 * would repeat other work, and leave the named run failed.
 */
export async function whyAtIsOffSchedule(
  client: Client,
  job: string,
  atMs: number,
  { slot, tz }: { readonly slot: number; readonly tz: string },
): Promise<string> {
  if (atMs === slot) return "";
  const found = await client
    .call("job.runs", { job, before: atMs + 1, limit: 1 })
    .catch(nullIfUnseen);
  if (found?.runs[0]?.slot !== atMs) return "";
  return (
    `the run of ${argumentFor(atMs, tz)} belongs to another schedule; to retry it, pass ` +
    "a --cron and a --tz that include its time, or run the command without holdfast"
  );
}
