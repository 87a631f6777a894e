/** Formats the scheduled time of a run. */
import { isSlotTime } from "holdfast-protocol";
import { isoTime } from "../../../cron/index.js";

/** Returns text such as "2026-03-01T12:05:00Z", or null if the slot is not a timestamp. */
export const tickText = (slot: number): string | null => (isSlotTime(slot) ? isoTime(slot) : null);
