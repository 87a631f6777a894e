/**
 * Compares the grants of clients with the order of the lock queues. Two clocks can reveal a
 * violation. The cluster's: each grant made a write that only it allowed, so it was held at that
 * revision; and the watch of the queues has the revisions at which requests entered and left. The
 * machine's: a lock was certainly held from the response to the call of its release.
 */
import type { Entry } from "../harness/entries.js";
import type { Call, Op } from "../harness/history.js";

/** One grant, as its client recorded it. Times are the machine's. */
export interface Tenure {
  readonly who: string;
  readonly kind: "exclusive" | "shared" | "permit" | "leader";
  readonly names: readonly string[];
  readonly permits?: number;
  /** Of its first name. */
  readonly key: string;
  readonly token: number;
  readonly askedMs: number;
  readonly grantedMs: number;
  /** Of the write made under the grant. */
  readonly workRevision: number;
  /** Until when its holder could prove it, at least. */
  readonly heldUntilMs: number;
  readonly releaseMs: number;
  readonly releasedMs: number;
  readonly heldToTheEnd: boolean;
  /** The holders shown just before the request. */
  readonly saw?: {
    readonly callMs: number;
    readonly returnMs: number;
    readonly candidate: string | null;
    readonly token?: number;
  };
}

/** A grant with its position in a queue. */
interface Placed {
  readonly entry: Entry;
  readonly tenure: Tenure;
  readonly untilMs: number;
}

type Lines = ReadonlyMap<string, readonly Entry[]>;

/** All violations of strict FIFO order, and of the rules for sharing a lock, in words. */
export function breaches(lines: Lines, tenures: readonly Tenure[]): string[] {
  const tenuresOf = new Map<string, Tenure>();
  for (const tenure of tenures) for (const key of keysOf(tenure)) tenuresOf.set(key, tenure);
  const found: string[] = [];
  for (const [name, entries] of lines) {
    const placed: Placed[] = [];
    for (const entry of entries) {
      const tenure = tenuresOf.get(entry.key);
      tenuresOf.delete(entry.key);
      if (tenure === undefined) found.push(`${entry.key} entered, and nobody was granted it`);
      else placed.push({ entry, tenure, untilMs: Math.min(tenure.releaseMs, tenure.heldUntilMs) });
    }
    for (const [at, one] of placed.entries())
      for (const breach of breachesOf(one, placed.slice(0, at), placed))
        found.push(`${name}: ${told(one)} ${breach}`);
  }
  for (const key of tenuresOf.keys()) found.push(`${key} was granted, and never entered`);
  return found;
}

/** The number is the same in all its queues: it entered them in one write. */
function keysOf({ key, names }: Tenure): string[] {
  const digits = key.slice(key.lastIndexOf("/"));
  return names.map(name => name + digits);
}

function* breachesOf(one: Placed, ahead: readonly Placed[], all: readonly Placed[]) {
  const { entry, tenure } = one;
  const { workRevision, grantedMs } = tenure;
  const room = tenure.permits ?? 1;
  if (workRevision <= entry.number || workRevision >= entry.endRevision)
    yield `worked at ${workRevision}, where it did not stand in line`;
  const others = ahead.filter(other => excludes(other, one));
  const standing = others.filter(({ entry: other }) => other.endRevision > workRevision);
  if (standing.length >= room)
    yield `worked at ${workRevision}, before ${list(standing)} ahead of it had gone`;
  const later = others.filter(({ untilMs }) => untilMs > grantedMs);
  if (later.length >= room) yield `was granted before ${list(later)} ahead of it had gone`;
  const beside = all.filter(
    other => other !== one && excludes(other, one) && holdsAt(other, grantedMs),
  );
  if (beside.length >= room) yield `was granted while ${list(beside)} held`;
  yield* badToken(one, ahead);
}

const holdsAt = ({ tenure, untilMs }: Placed, atMs: number): boolean =>
  tenure.grantedMs < atMs && atMs < untilMs;

const excludes = ({ tenure: a }: Placed, { tenure: b }: Placed): boolean =>
  a.kind !== "shared" || b.kind !== "shared";

/** The request's own position; for a reader, that of the first reader of its group. */
function* badToken({ entry, tenure }: Placed, ahead: readonly Placed[]) {
  const { token, kind, grantedMs } = tenure;
  if (kind !== "shared") {
    if (token !== entry.number) yield `has the token ${token}`;
    return;
  }
  const opened = token === entry.number || ahead.some(isReaderAt(token));
  if (!opened) yield `has the token ${token}, which is no reader's place`;
  for (const other of ahead) {
    const { kind: otherKind, token: otherToken } = other.tenure;
    if (otherKind !== "shared" && otherToken >= token)
      yield `has the token ${token}, and ${told(other)} before it a higher one`;
    if (otherKind === "shared" && holdsAt(other, grantedMs) && otherToken !== token)
      yield `has the token ${token}, and ${told(other)}, who reads beside it, ${otherToken}`;
  }
}

const isReaderAt = (number: number) => (other: Placed) =>
  other.tenure.kind === "shared" && other.entry.number === number;

const told = ({ entry, tenure }: Placed): string =>
  `${tenure.kind} ${entry.number} (${tenure.who})`;
const list = (some: readonly Placed[]): string => some.map(told).join(", ");

/** The grants of exclusive locks and elections, as calls with responses. */
export function callsOf(tenures: readonly Tenure[], isShared: (name: string) => boolean): Call[] {
  const calls = tenures.flatMap(tenure =>
    tenure.kind === "shared" || tenure.kind === "permit"
      ? []
      : tenure.names.filter(name => !isShared(name)).flatMap((name, i) => callsAt(tenure, name, i)),
  );
  return calls.sort((a, b) => a.call - b.call);
}

/** A request for several names counts as one request of a separate process for each name. */
function callsAt(tenure: Tenure, key: string, at: number): Call[] {
  const { who, token, askedMs, grantedMs, releaseMs, releasedMs, heldToTheEnd } = tenure;
  const process = `${who}/${at}`;
  const call = (begunMs: number, endMs: number, op: Op, result: Call["result"]): Call => ({
    process,
    call: begunMs,
    return: endMs,
    op,
    result,
  });
  const leased = { mayExpire: true, heldUntil: tenure.heldUntilMs } as const;
  if (tenure.kind !== "leader")
    return [
      call(askedMs, grantedMs, { kind: "acquire", key, holder: who, ...leased }, { token }),
      call(releaseMs, releasedMs, { kind: "release", key, token }, { released: heldToTheEnd }),
    ];
  const { saw } = tenure;
  const asked = { kind: "lead", key, candidate: who, value: who, ...leased } as const;
  return [
    ...(saw === undefined
      ? []
      : [call(saw.callMs, saw.returnMs, { kind: "leader", key }, seen(saw))]),
    call(askedMs, grantedMs, asked, { token }),
    call(releaseMs, releasedMs, { kind: "resign", key, token }, { resigned: heldToTheEnd }),
  ];
}

function seen({ candidate, token }: NonNullable<Tenure["saw"]>): Call["result"] {
  if (candidate === null || token === undefined) return { candidate: null };
  return { candidate, value: candidate, token };
}
