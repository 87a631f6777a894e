/**
 * The policy that divides partitions among workers, as pure functions. Only the resulting moves
 * enter the log, so the policy can change without a new log entry format. A plan changes only
 * `shares`, and leaves the partitions of the `excluded` workers where they are.
 */

/** A worker's lease with partitions. In a plan, these are the partitions that the worker gains. */
export interface Share {
  readonly lease: string;
  readonly partitions: readonly number[];
}

/** Whether the sizes of the shares differ by at most one. */
export function isEven(shares: readonly Share[]): boolean {
  const sizes = shares.map(({ partitions }) => partitions.length);
  return Math.max(...sizes) - Math.min(...sizes) <= 1;
}

/** Gives each unassigned partition to the worker with the smallest share, and moves no others. */
export function planUnassigned(
  count: number,
  shares: readonly Share[],
  excluded: readonly Share[] = [],
): Share[] {
  const free = unassigned(count, shares.concat(excluded));
  if (free.length === 0 || shares.length === 0) return [];
  const ranked = smallestFirst(shares).map(share => ({ share, gained: [] as number[] }));
  // Each round raises all shares of the lowest size by one.
  for (let size = ranked[0]?.share.partitions.length ?? 0; free.length > 0; size++)
    for (const { share, gained } of ranked) {
      const index = share.partitions.length > size ? undefined : free.pop();
      if (index === undefined) break;
      gained.push(index);
    }
  return ranked
    .filter(({ gained }) => gained.length > 0)
    .map(({ share, gained }) => ({ lease: share.lease, partitions: gained }));
}

/**
 * Makes the shares even with the fewest moves. A worker first gives up the partitions that it does
 * not hold yet, because moving those partitions interrupts no work.
 */
export function planEven(
  count: number,
  shares: readonly Share[],
  holds: (lease: string, index: number) => boolean,
  excluded: readonly Share[] = [],
): Share[] {
  const movable = excluded.reduce((rest, { partitions }) => rest - partitions.length, count);
  // The largest shares keep the remainder, which saves one move each.
  const firstLarger = shares.length - (movable % shares.length);
  const trimmed = smallestFirst(shares).map((share, rank) => {
    const { lease, partitions } = share;
    const size = Math.floor(movable / shares.length) + (rank >= firstLarger ? 1 : 0);
    if (partitions.length <= size) return share;
    const held: number[] = [];
    const awaited: number[] = [];
    for (const index of partitions) (holds(lease, index) ? held : awaited).push(index);
    return { lease, partitions: held.concat(awaited).slice(0, size) };
  });
  return planUnassigned(count, trimmed, excluded);
}

/**
 * Limits a plan to `limit` partitions that a worker must hand over, and keeps all moves of
 * unassigned partitions. Returns null if the plan is within the limit.
 */
export function firstWave(
  moves: readonly Share[],
  shares: readonly Share[],
  limit: number,
): Share[] | null {
  const assigned = new Set(shares.flatMap(({ partitions }) => partitions));
  let handOvers = 0;
  const wave = moves.map(({ lease, partitions }) => ({
    lease,
    partitions: partitions.filter(index => !assigned.has(index) || ++handOvers <= limit),
  }));
  return handOvers <= limit ? null : wave.filter(({ partitions }) => partitions.length > 0);
}

const smallestFirst = (shares: readonly Share[]): Share[] =>
  [...shares].sort((a, b) => a.partitions.length - b.partitions.length);

/** Returns the partitions that are in no share, in descending order. */
function unassigned(count: number, shares: readonly Share[]): number[] {
  const isAssigned = new Uint8Array(count);
  for (const { partitions } of shares) for (const index of partitions) isAssigned[index] = 1;
  const free: number[] = [];
  for (let index = count - 1; index >= 0; index--) if (isAssigned[index] === 0) free.push(index);
  return free;
}
