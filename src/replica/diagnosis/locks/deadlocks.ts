/**
 * Finds cycles of waits that have not moved for a minute.
 *
 * The state machine rejects a request that would close a cycle only if the requests name their
 * actors. Without actors, the cluster knows only leases, and one lease can serve many independent
 * tasks. A lease that waits for its own lock is therefore normal, and a cycle across leases counts
 * only after it has stood still.
 */
import { formatDuration } from "holdfast-protocol";
import {
  type ActiveRequest,
  expectationOf,
  isActiveRequest,
  type LockFacts,
  lockFacts,
  lockRequests,
  type ReadonlyState,
  usualOf,
} from "../../../state/index.js";
import type { Finding, Moment, Sees } from "../findings/finding.js";
import { nextStep } from "../findings/next-step.js";
import { ownerText, shownText } from "../findings/words.js";
import { isElection, named, subject, waitOf } from "./lock-findings.js";
import { clientOf } from "./own-wait.js";

const STILL_MS = 60_000;
/** The number of holders, and of waiters, that are examined for each lock. */
const MAX_REQUESTS = 64;
/** The number of requests in the whole graph. Each request takes up to 600 bytes of heap. */
const MAX_EDGES = 10_000;
const MAX_SHOWN_STEPS = 100;
const VERTICES_A_STEP = 500;

/** One client in a cycle, with its grant and its request for the next client's lock. */
interface Link {
  readonly holds: ActiveRequest;
  readonly waits: ActiveRequest;
}
export type Cycle = readonly Link[];

/** A lock, which points to its holders, or a client, which points to the locks that it awaits. */
class Vertex {
  readonly edges: { readonly to: Vertex; readonly request: ActiveRequest }[] = [];
  readonly sources: Vertex[] = [];
  /** How many more of its targets must be able to proceed before this vertex can. */
  blockers = 0;
  isVisited = false;

  point(to: Vertex, request: ActiveRequest): void {
    this.edges.push({ to, request });
    to.sources.push(this);
    this.blockers++;
  }
}

/** Whether the lock's waiters are standbys, which do other work while they wait. */
export const hasStandbys = (state: ReadonlyState, facts: LockFacts): boolean =>
  isElection(facts) || expectationOf(state, "lock", facts.name)?.permanent === true;

export class WaitCycles {
  readonly #locks: Vertex[] = [];
  readonly #clients = new Map<string, Vertex>();
  #edges = 0;

  /** True if no further lock may be added. Omitting a lock can hide a cycle, but not invent one. */
  get isFull(): boolean {
    return this.#edges >= MAX_EDGES;
  }

  /** Adds a lock if it has been neither granted nor free of waiters for a minute. */
  add(state: ReadonlyState, moment: Moment, facts: LockFacts): void {
    const { name, holderCount, waiterCount } = facts;
    if (waitOf(moment, facts) < STILL_MS || moment.nowMs - facts.lastGrantMs < STILL_MS) return;
    if (hasStandbys(state, facts)) return;
    const holders = lockRequests(state, name, 0, Math.min(holderCount, MAX_REQUESTS));
    const lock = new Vertex();
    for (const holder of holders) lock.point(this.#client(holder), holder);
    // One free permit is enough for a semaphore, whereas a writer needs all readers to leave.
    if (facts.holder?.request.mode === "permit")
      lock.blockers = holders.length === holderCount ? 1 : 0;
    const holding = new Set(holders.map(clientOf));
    for (const one of lockRequests(state, name, holderCount, Math.min(waiterCount, MAX_REQUESTS)))
      if (moment.nowMs - one.request.enteredMs >= STILL_MS && !holding.has(clientOf(one)))
        this.#client(one).point(lock, one);
    this.#locks.push(lock);
    this.#edges += lock.edges.length + lock.sources.length;
  }

  /** Returns cycles that have no lock in common. It takes linear time, in small steps. */
  *find(): Generator<void, Cycle[], undefined> {
    const proceeding = [...this.#locks, ...this.#clients.values()].filter(v => v.blockers === 0);
    for (const [at, vertex] of proceeding.entries()) {
      for (const source of vertex.sources) if (--source.blockers === 0) proceeding.push(source);
      if (at % VERTICES_A_STEP === VERTICES_A_STEP - 1) yield;
    }
    const cycles: Cycle[] = [];
    for (const [at, lock] of this.#locks.entries()) {
      const cycle = lock.blockers > 0 ? follow(lock) : [];
      if (cycle.length > 0) cycles.push(cycle);
      if (at % VERTICES_A_STEP === VERTICES_A_STEP - 1) yield;
    }
    return cycles;
  }

  #client(request: ActiveRequest): Vertex {
    const id = clientOf(request);
    const client = this.#clients.get(id) ?? new Vertex();
    this.#clients.set(id, client);
    return client;
  }
}

const blockedEdge = ({ edges }: Vertex) => edges.find(({ to }) => to.blockers > 0);

/** Follows blocked edges from a lock. Returns no links if the path leads into an earlier path. */
function follow(start: Vertex): Cycle {
  const path: Vertex[] = [];
  const links: Link[] = [];
  let lock = start;
  while (!lock.isVisited) {
    lock.isVisited = true;
    const holder = blockedEdge(lock);
    const awaited = holder === undefined ? undefined : blockedEdge(holder.to);
    if (holder === undefined || awaited === undefined) return [];
    path.push(lock);
    links.push({ holds: holder.request, waits: awaited.request });
    lock = awaited.to;
  }
  const first = path.indexOf(lock);
  return first < 0 ? [] : links.slice(first);
}

/** Returns the cycle with its current records, or null if any of its requests has moved on. */
function current(state: ReadonlyState, cycle: Cycle): Cycle | null {
  const links: Link[] = [];
  for (const link of cycle) {
    const [holds, waits] = [state.kv.get(link.holds.key), state.kv.get(link.waits.key)];
    if (!isActiveRequest(holds) || !isActiveRequest(waits) || waits.request.granted) return null;
    links.push({ holds, waits });
  }
  return links;
}

/** Whether a holder may be working in one task while another of its tasks waits. */
function mayBeWorking(state: ReadonlyState, { nowMs }: Moment, { holds }: Link): boolean {
  const { name, grantedMs, extra } = holds.request;
  const usual = usualOf(state, "hold", name);
  const normalMs = expectationOf(state, "lock", name)?.holdMs ?? 2 * (usual?.usualMs ?? 0);
  const isProgressing = extra.progressMs > 0 && nowMs - extra.progressMs < STILL_MS;
  return isProgressing || nowMs - grantedMs < normalMs;
}

const isBreaking = ({ holds }: Link): number => Number(holds.request.extra.asked?.breaks === true);

/**
 * Describes a cycle without the locks that the caller may not see. The finding is about the lock
 * that is being broken or else the lock that was granted last, whose holder has least to lose.
 */
export function deadlockFinding(
  state: ReadonlyState,
  moment: Moment,
  surveyed: Cycle,
  sees: Sees,
): Finding | null {
  const cycle = current(state, surveyed) ?? [];
  const factsOf = ({ holds }: Link) => ({ ...lockFacts(state, holds.request.name), holder: holds });
  const visible = cycle.filter(link => sees(named(factsOf(link))));
  const [victim] = visible.sort(
    (a, b) => isBreaking(b) - isBreaking(a) || b.holds.createRevision - a.holds.createRevision,
  );
  if (victim === undefined) return null;
  const names = new Set(visible.map(({ holds }) => holds.request.name));
  const at = cycle.indexOf(victim);
  const shown = [...cycle.slice(at), ...cycle.slice(0, at)].slice(0, MAX_SHOWN_STEPS);
  const closedMs = cycle.reduce((ms, { waits }) => Math.max(ms, waits.request.enteredMs), 0);
  const sinceMs = Math.max(0, moment.nowMs - closedMs);
  const { waits: _waits, who, ...about } = subject(moment, factsOf(victim));
  const isUncertain = cycle.some(link => mayBeWorking(state, moment, link));
  const clients = `${cycle.length} clients have been waiting for each other's locks for ${formatDuration(sinceMs)}`;
  const lock = shownText(moment.bytes, victim.holds.request.name);
  return {
    ...about,
    code: "deadlock",
    severity: isUncertain ? "notice" : "warning",
    cause: isUncertain
      ? `Possible deadlock: ${clients}, but a holder may still be working.`
      : `Deadlock: ${clients}.`,
    sinceMs,
    cycle: shown.map(link => stepOf(moment, link, names)),
    ...nextStep(moment, victim.holds, {
      step: "break",
      advice: `Break ${lock}, which ${who} holds. To prevent deadlocks, acquire locks in one order or in one request. If the waiters are only standbys, use holdfast expect --permanent instead.`,
      reason: "deadlock",
    }),
  };
}

function stepOf({ bytes, nowMs }: Moment, { holds, waits }: Link, visible: ReadonlySet<string>) {
  const [held, awaited] = [holds.request.name, waits.request.name];
  // The owner is taken from a request that the caller could also see with `lock.inspect`.
  const known = visible.has(held) ? holds : visible.has(awaited) ? waits : null;
  return {
    owner: known === null ? "another client" : ownerText(bytes, known.request.owner, known.lease),
    ...(visible.has(held) ? { holds: held } : {}),
    ...(visible.has(awaited) ? { waitsFor: awaited } : {}),
    waitingMs: Math.max(0, nowMs - waits.request.enteredMs),
  };
}
