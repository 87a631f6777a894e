/**
 * The position of `namespace.clear` between two pages. A cursor contains only a relative name, so
 * no cursor can select anything outside the namespace of the request.
 */

export interface Position {
  /** An index into the list of stages. */
  stage: number;
  /** How many more names the stage may visit, or 0 if it has not begun. */
  quota: number;
  /** The first name that the stage has not finished, without the prefix. */
  from: string;
  /** Limits the work on the object `from`, or is 0 before that work. The stage defines the unit. */
  bound: number;
}

export const startOf = (stage: number): Position => ({ stage, quota: 0, from: "", bound: 0 });

export function formatCursor({ stage, quota, bound, from }: Position): string {
  const hex = from.replace(/./gs, byte => byte.charCodeAt(0).toString(16).padStart(2, "0"));
  return [stage, quota, bound, hex].join(".");
}

/** Returns null if the text is not a cursor. */
export function parseCursor(cursor: string, stages: number): Position | null {
  const match = /^(\d+)\.(\d+)\.(\d+)\.((?:[0-9a-f]{2})*)$/.exec(cursor);
  if (match === null) return null;
  const [stage = 0, quota = 0, bound = 0] = match.slice(1, 4).map(Number);
  if (stage >= stages || !Number.isSafeInteger(quota + bound)) return null;
  const from = (match[4] ?? "").replace(/../g, hex => String.fromCharCode(Number(`0x${hex}`)));
  return { stage, quota, bound, from };
}
