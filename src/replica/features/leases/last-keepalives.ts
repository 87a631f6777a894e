/**
 * Reports when each lease was last renewed. Only the leader has the lease timers, so other nodes
 * ask the leader. The result is for display only. Requests are therefore not retried, and the time
 * is reported as unknown if the reply is late.
 */
import type { Reader, Writer } from "../../../base/codec.js";
import type { Clock } from "../../../base/ports.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import { holdingsOf, type StateMachine } from "../../../state/index.js";
import type { Method } from "../../kernel/rpc/method.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { RPC } from "../../kernel/rpc/wire.js";
import type { LastKeepAlive, LeaseClock } from "./lease-clock.js";

/** The maximum number of leases in one request. */
const MAX_LEASES = 1_000;
/** The maximum number of silent leases in one reply. */
export const MAX_SILENT = MAX_LEASES;
/** The number of leases that are visited in one event-loop iteration. */
const SLICE = 20_000;
const LEASE_BYTES = 16;
/**
 * Callers keep their pages until the leader replies, which takes seconds if the leader hangs. While
 * this many rows are waiting, further callers with a page get no report.
 */
const MAX_WAITING_ROWS = 100_000;

/** A lease whose client has been silent for half of the TTL, or longer. */
export interface SilentLease extends LastKeepAlive {
  readonly lease: string;
}

type KeepAliveReport = readonly (LastKeepAlive | null)[] | null;

function writeLastKeepAlive(
  to: Writer,
  { ttlMs, remainingMs, silentMs, isKnown }: LastKeepAlive,
): void {
  to.count(ttlMs);
  to.count(remainingMs);
  to.count(silentMs);
  to.boolean(isKnown);
}

function readLastKeepAlive(from: Reader): LastKeepAlive {
  return {
    ttlMs: from.count("ttlMs"),
    remainingMs: from.count("remainingMs"),
    silentMs: from.count("silentMs"),
    isKnown: from.boolean("isKnown"),
  };
}

/** The reply lists the leases in request order, with null for a lease that has ended. */
const LAST_KEEP_ALIVES: Method<readonly string[], KeepAliveReport> = {
  code: RPC.lastKeepAlives,
  isUrgent: false,
  writeRequest: (to, leases) => {
    to.count(leases.length);
    for (const lease of leases) to.string(lease);
  },
  readRequest: from => {
    const leases: string[] = [];
    for (let left = from.items("leases", MAX_LEASES); left > 0; left--)
      leases.push(from.string("lease", LEASE_BYTES));
    return leases;
  },
  writeReply: (to, lastKeepAlives) => {
    to.boolean(lastKeepAlives !== null);
    to.count(lastKeepAlives?.length ?? 0);
    for (const lastKeepAlive of lastKeepAlives ?? []) {
      to.boolean(lastKeepAlive !== null);
      if (lastKeepAlive !== null) writeLastKeepAlive(to, lastKeepAlive);
    }
  },
  readReply: from => {
    const serves = from.boolean("serves");
    const lastKeepAlives: (LastKeepAlive | null)[] = [];
    for (let left = from.items("signs", MAX_LEASES); left > 0; left--)
      lastKeepAlives.push(from.boolean("lives") ? readLastKeepAlive(from) : null);
    return serves ? lastKeepAlives : null;
  },
};

type Silent = readonly SilentLease[] | null;

const SILENT: Method<"silent", Silent> = {
  code: RPC.silentLeases,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "silent",
  writeReply: (to, leases) => {
    to.boolean(leases !== null);
    to.count(leases?.length ?? 0);
    for (const one of leases ?? []) {
      to.string(one.lease);
      writeLastKeepAlive(to, one);
    }
  },
  readReply: from => {
    const serves = from.boolean("serves");
    const leases: SilentLease[] = [];
    for (let left = from.items("leases", MAX_LEASES); left > 0; left--)
      leases.push({ lease: from.string("lease", LEASE_BYTES), ...readLastKeepAlive(from) });
    return serves ? leases : null;
  },
};

export interface LastKeepAlivesParts {
  readonly rpc: PeerRpc;
  readonly log: Pick<ReplicatedLog, "leadership">;
  readonly clock: Clock;
  readonly leases: LeaseClock;
  readonly core: { readonly machine: Pick<StateMachine, "state"> };
}

export class LastKeepAlives {
  readonly #parts: LastKeepAlivesParts;
  /** The callbacks waiting for the current scan of all leases, or null if no scan is running. */
  #asking: ((leases: Silent) => void)[] | null = null;
  #waitingRows = 0;

  constructor(parts: LastKeepAlivesParts) {
    this.#parts = parts;
    const { rpc, leases } = parts;
    rpc.serve(LAST_KEEP_ALIVES, (asked, respond) =>
      respond(this.#serves ? asked.map(lease => leases.lastKeepAlive(lease) ?? null) : null),
    );
    rpc.serve(SILENT, (_, respond) => this.#findSilent(respond));
  }

  /** Whether this node serves as the leader. */
  get #serves(): boolean {
    return this.#parts.log.leadership().serving;
  }

  /** Whether this leader has yet to hear from the lease's client. Only the leader may ask. */
  isUnproven(lease: string): boolean {
    return this.#parts.leases.isUnproven(lease);
  }

  /**
   * Passes the known last keep-alive of each lease to `done`. Calls `done` once, possibly
   * synchronously. `rows` is the length of the page that the caller keeps until then.
   */
  of(
    leases: readonly string[],
    done: (lastKeepAlives: ReadonlyMap<string, LastKeepAlive>) => void,
    rows = leases.length,
  ): void {
    const asked = [...new Set(leases)].filter(lease => lease !== "").slice(0, MAX_LEASES);
    const found = new Map<string, LastKeepAlive>();
    const answered = (lastKeepAlives: KeepAliveReport): void => {
      this.#waitingRows -= rows;
      asked.forEach((lease, at) => {
        const lastKeepAlive = lastKeepAlives?.[at] ?? null;
        if (lastKeepAlive !== null) found.set(lease, lastKeepAlive);
      });
      done(found);
    };
    const hasRoom = rows === 0 || this.#waitingRows < MAX_WAITING_ROWS;
    this.#waitingRows += rows;
    const isSent =
      hasRoom &&
      asked.length > 0 &&
      this.#parts.rpc.callLeader<readonly string[], KeepAliveReport>(
        LAST_KEEP_ALIVES,
        asked,
        answered,
      );
    if (!isSent) answered(null);
  }

  /** Reports silent leases that have lock requests or items, or null if no leader has answered. */
  silent(done: (leases: Silent) => void): void {
    const { rpc } = this.#parts;
    const isSent = rpc.callLeader<"silent", Silent>(SILENT, "silent", done);
    if (!isSent) done(null);
  }

  #findSilent(respond: (leases: Silent) => void): void {
    if (!this.#serves) {
      respond(null);
      return;
    }
    if (this.#asking !== null) {
      this.#asking.push(respond);
      return;
    }
    this.#asking = [respond];
    this.#walk(this.#parts.leases.lastKeepAlives(), []);
  }

  #walk(all: ReturnType<LeaseClock["lastKeepAlives"]>, silent: SilentLease[]): void {
    for (let visited = 0; visited < SLICE && silent.length < MAX_LEASES; visited++) {
      const next = all.next();
      if (next.done === true) {
        this.#answer(silent);
        return;
      }
      const [lease, lastKeepAlive] = next.value;
      if (lastKeepAlive.silentMs < lastKeepAlive.ttlMs / 2) continue;
      // Nobody renews the lease of a key with a TTL, and such leases must not fill the reply.
      if (holdingsOf(this.#parts.core.machine.state, lease, 1).length > 0)
        silent.push({ lease, ...lastKeepAlive });
    }
    if (silent.length >= MAX_LEASES) this.#answer(silent);
    else this.#parts.clock.after(0, () => this.#walk(all, silent));
  }

  #answer(silent: readonly SilentLease[]): void {
    const asking = this.#asking ?? [];
    this.#asking = null;
    const isServing = this.#serves;
    for (const respond of asking) respond(isServing ? silent : null);
  }
}
