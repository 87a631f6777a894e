/**
 * Lets a new leader renew leases while it still applies a large command of an earlier term. The
 * leader reads the entries that it has not applied yet, up to its own first entry, and looks for
 * the commands that a renewal would contradict. The safety argument is in
 * docs/internals/adr/0016-large-commands-are-applied-in-slices.md.
 */
import { logIndex, type Term } from "../../base/ids.js";
import type { Bytes } from "../../base/ports.js";
import type { ReplicatedLog } from "../../log/port/index.js";
import { type Command, ENTRY_FORMAT, type EndReason, EntryReader } from "../../state/index.js";
import type { NodeTime } from "../time.js";

/** The time budget for reading entries after one slice. An entry is always read to its end. */
const READ_MS = 5;
/** If the entries name more leases than this, the leader renews no lease before it serves. */
const MAX_WITHHELD = 200_000;

/** What the entries of earlier terms mean for renewals in `term`. */
export interface Inheritance {
  readonly term: Term;
  /** The leases that must not be renewed, each with the provisional reply. */
  readonly withheld: ReadonlyMap<string, EndReason>;
  /** The cluster time at which this leader will begin to serve. */
  readonly clusterMs: number;
}

interface Findings extends Inheritance {
  readonly withheld: Map<string, EndReason>;
  clusterMs: number;
  /** The last entry that has been read. */
  readIndex: number;
  /** No lease is renewed until this entry has been applied. */
  blockingIndex: number;
  /** True once the leader's own first entry has been found among the committed entries. */
  isComplete: boolean;
}

interface Machine {
  readonly finishedIndex: number;
  readonly clusterTimeMs: number;
}

export class InheritedEntries {
  readonly #log: Pick<ReplicatedLog, "committedEntry">;
  readonly #time: NodeTime;
  readonly #bytes: Bytes;
  #findings: Findings | null = null;

  constructor(log: Pick<ReplicatedLog, "committedEntry">, time: NodeTime, bytes: Bytes) {
    this.#log = log;
    this.#time = time;
    this.#bytes = bytes;
  }

  /** Returns null unless leases may be renewed in `term` with the entries applied so far. */
  of(term: Term, finishedIndex: number): Inheritance | null {
    const found = this.#findings;
    if (found === null || found.term !== term || !found.isComplete) return null;
    return found.blockingIndex <= finishedIndex ? found : null;
  }

  forget(): void {
    this.#findings = null;
  }

  /**
   * Reads some more entries. This node must lead in `term`, and `paused` must be the payload of the
   * half-applied entry, which the log may have dropped already.
   */
  readMore(term: Term, machine: Machine, paused: Uint8Array): void {
    if (this.#findings?.term !== term) this.#findings = noFindings(term);
    const found = this.#findings;
    if (found.isComplete) return;
    const reader = new EntryReader(this.#bytes);
    const endMs = this.#time.nowMs() + READ_MS;
    found.clusterMs = Math.max(found.clusterMs, machine.clusterTimeMs);
    if (found.readIndex <= machine.finishedIndex) {
      found.readIndex = machine.finishedIndex + 1;
      examine(found, reader, paused);
    }
    while (found.withheld.size <= MAX_WITHHELD) {
      const entry = this.#log.committedEntry(logIndex(found.readIndex + 1));
      if (entry === null) return;
      found.isComplete = entry.term === term;
      if (found.isComplete) return;
      found.readIndex++;
      examine(found, reader, entry.payload);
      if (this.#time.nowMs() >= endMs) return;
    }
  }
}

const noFindings = (term: Term): Findings => ({
  term,
  withheld: new Map(),
  clusterMs: 0,
  readIndex: 0,
  blockingIndex: 0,
  isComplete: false,
});

/** Examines the entry at `readIndex`. The state machine also ignores what cannot be decoded. */
function examine(found: Findings, reader: EntryReader, payload: Uint8Array): void {
  if (payload.length === 0 || !reader.open(payload)) return;
  if (reader.format > ENTRY_FORMAT) {
    found.blockingIndex = Number.POSITIVE_INFINITY;
    return;
  }
  found.clusterMs = Math.max(found.clusterMs, reader.clusterTimeMs);
  while (reader.nextFrame()) {
    const kind = reader.peekKind();
    if (kind === "system.restore") found.blockingIndex = Number.POSITIVE_INFINITY;
    else if (reader.imposesDeadline())
      found.blockingIndex = Math.max(found.blockingIndex, found.readIndex);
    if (kind !== "lease.expire" && kind !== "lease.revoke" && kind !== "lease.grant") continue;
    reader.read();
    if (reader.command !== null) withhold(found.withheld, reader.command);
  }
}

function withhold(withheld: Map<string, EndReason>, command: Command): void {
  if (command.kind === "lease.expire")
    for (const lease of command.leases) withheld.set(lease, "expired");
  else if (command.kind === "lease.revoke") withheld.set(command.lease, "revoked");
  // The id may belong to a lease that ends first, and the new lease may have a shorter TTL.
  else if (command.kind === "lease.grant") withheld.set(command.lease, "expired");
}
