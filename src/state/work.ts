/**
 * How much work log entries may hold. All nodes apply the same entry at the same time and answer
 * nobody meanwhile, not even keep-alives. So one entry must not take much longer than 10 ms.
 *
 * The node that receives a command estimates its work and writes it before the command; the leader
 * begins a new entry where the estimates would exceed `ENTRY_WORK`. What a command really does is
 * counted while the entry is applied: beyond `MAX_WORK`, later commands of the entry are refused.
 * That happens only if the estimates were far off. See
 * docs/internals/adr/0010-work-budget-of-a-log-entry.md.
 */

/**
 * What steps of a command cost, in units of one record that a range read looks at: about 0.25 µs.
 * Like `MAX_WORK` and `FREE_WORK` these are part of the entry format, since every node must refuse
 * the same commands.
 */
export const WORK = { record: 1, change: 20, move: 50, endedKey: 40, yieldRequest: 12 } as const;

/**
 * What the leader puts into one entry; a command that exceeds it alone has an entry of its own.
 */
export const ENTRY_WORK = 40_000;

/** A command that begins below it is done to its end. */
export const MAX_WORK = 60_000;

/** A command that needs no more than this is never refused because of others in its entry. */
export const FREE_WORK = 100;

/** How many keys or items a command can change with `FREE_WORK`. */
export const FREE_CHANGES = Math.floor(FREE_WORK / WORK.change);
