/**
 * The codec of `queue.configure`. Each numeric setting has a flag bit, and each boolean setting has
 * a byte.
 */

import type { Mutable } from "../../base/mutable.js";
import { type Field, readString } from "../command/field.js";
import { SINCE } from "../formats.js";
import {
  COUNTED_SETTINGS,
  type QueueSettings,
  RATE_SETTINGS,
  SWITCHED_SETTINGS,
} from "./settings.js";

export interface QueueConfiguration {
  readonly name: string;
  readonly settings: Partial<QueueSettings>;
  /**
   * Who paused the queue (`by`) and why (`why`). These informational fields are used only with
   * `paused: true`. Since format 4.
   */
  readonly by?: string;
  readonly why?: string;
}

/**
 * A value of the `paused` byte. It means that the queue is paused, and that the fields `by` and
 * `why` are encoded next.
 */
const PAUSED_BY = 3;

/** The numeric settings, in the order of their flag bits. */
const NUMERIC = [...COUNTED_SETTINGS, ...RATE_SETTINGS];

export const queueSettings: Field<QueueConfiguration> = {
  write: (into, { name: queue, settings, by = "", why = "" }) => {
    into.string(queue);
    into.u8(
      NUMERIC.reduce(
        (bits, name, bit) => (settings[name] === undefined ? bits : bits | (1 << bit)),
        0,
      ),
    );
    for (const name of NUMERIC) {
      const value = settings[name];
      if (value !== undefined) into.count(value);
    }
    for (const name of SWITCHED_SETTINGS) {
      const value = settings[name];
      if (name === "paused" && value === true && (by !== "" || why !== "")) {
        into.u8(PAUSED_BY);
        into.string(by);
        into.string(why);
      } else into.u8(value === undefined ? 0 : value ? 2 : 1);
    }
  },
  read: (from, _name, { format }) => {
    const queue = readString(from, "name");
    const flags = from.u8("flags");
    if (flags >= 1 << (format >= SINCE.rateLimits ? NUMERIC : COUNTED_SETTINGS).length)
      throw from.error("flags", `${flags} has bits unknown to this format`);
    const settings: Partial<Mutable<QueueSettings>> = {};
    let said = {};
    NUMERIC.forEach((name, bit) => {
      if ((flags & (1 << bit)) !== 0) settings[name] = from.count(name);
    });
    for (const name of SWITCHED_SETTINGS) {
      const value = from.u8(name);
      const isReasoned =
        name === "paused" && value === PAUSED_BY && format >= SINCE.queuePauseReason;
      if (value > 2 && !isReasoned) throw from.error(name, "is unknown to this format");
      if (value > 0) settings[name] = value >= 2;
      if (isReasoned)
        said = {
          by: readString(from, "by"),
          why: readString(from, "why"),
        };
    }
    return { name: queue, settings, ...said };
  },
  newer: ({ settings, by, why }, format) => {
    if (format < SINCE.queuePauseReason && (by !== undefined || why !== undefined)) return "why";
    return format >= SINCE.rateLimits
      ? null
      : (RATE_SETTINGS.find(name => settings[name] !== undefined) ?? null);
  },
};
