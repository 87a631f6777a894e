/**
 * The kernel holds what the features are built on: the state machine, the log, proposals, reads and
 * the clocks. `ReplicaCore` extends the kernel with the features' parts.
 *
 * Pass the kernel itself to a part. A copy made by spreading would keep a replaced machine.
 */
import { AssertionError } from "../../base/assert.js";
import type { Writer } from "../../base/codec.js";
import type { Term } from "../../base/ids.js";
import type { Mutable } from "../../base/mutable.js";
import type { Bytes, Random, Secrets } from "../../base/ports.js";
import type { Leadership, ReplicatedLog } from "../../log/port/index.js";
import {
  BASE_ENTRY_FORMAT,
  type Command,
  checkBoundary,
  checkPermission,
  encodeCommand,
  estimateWork,
  hasStoredResponse,
  isInsideForGood,
  leasesEndedBy,
  mayReachOutside,
  newerOption,
  type Origin,
  type RequestIdentity,
  SINCE,
  type StateMachine,
  type Target,
  targetsOf,
} from "../../state/index.js";
import type { Caller, Failure } from "../coordinator/index.js";
import type { Audit } from "../features/access/audit.js";
import type { Rechecks } from "../features/access/rechecks.js";
import type { SnapshotPace } from "../host/snapshots/pace.js";
import type { Outbox } from "./calls/outbox.js";
import type { Distance } from "./clock/distance.js";
import type { ClusterTime, NodeTime } from "./clock/time.js";
import type { TrustedClock } from "./clock/trusted-clock.js";
import type { ClusterId } from "./cluster-id.js";
import type { Gate } from "./gate/gate.js";
import { isMarkedWith, markedLeaseId, plainLeaseId } from "./lease-ids.js";
import type { ReplicaLimits } from "./limits.js";
import { UNKNOWN } from "./permissions/caller.js";
import { type EntryFormat, FORMAT_AGREEMENT_MS } from "./proposals/entry-format.js";
import { HeldWrites } from "./proposals/held-writes.js";
import { callerOf, type Proposer, type ProposingCall } from "./proposals/proposal.js";
import type { Proposals } from "./proposals/proposals.js";
import type { Reads } from "./reads/reads.js";
import {
  invalid,
  leaderNotUpgraded,
  loading,
  notFinalized,
  unavailable,
} from "./results/failure.js";
import { failureOf } from "./results/refusals.js";
import type { PeerRpc } from "./rpc/peer-rpc.js";

/** The lifecycle state of this node, which replica.ts and shutdown.ts maintain. */
export interface Life {
  phase: "starting" | "running" | "stopping";
  readonly counters: () => Readonly<Record<string, number>>;
}

/** The parts that assembly.ts creates before the kernel. Each becomes a field of the kernel. */
export class KernelParts {
  readonly boot: number;
  readonly version: string;
  readonly log: ReplicatedLog;
  readonly limits: ReplicaLimits;
  /** See `ReplicaOptions`. */
  readonly giveWayNeedsEvidence: boolean;
  readonly random: Random;
  readonly bytes: Bytes;
  readonly scratch: Writer;
  readonly time: NodeTime;
  readonly clusterTime: ClusterTime;
  readonly wall: TrustedClock;
  readonly outbox: Outbox;
  readonly gate: Gate;
  readonly clusterId: ClusterId;
  readonly formats: EntryFormat;
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly distance: Distance;
  readonly rpc: PeerRpc;
  readonly secrets: Secrets;
  readonly audit: Audit;
  readonly rechecks: Rechecks;
  readonly snapshotPace: SnapshotPace;
  readonly life: Life;
  readonly onObserverError: ((message: string) => void) | undefined;

  constructor(parts: KernelParts) {
    this.boot = parts.boot;
    this.version = parts.version;
    this.log = parts.log;
    this.limits = parts.limits;
    this.giveWayNeedsEvidence = parts.giveWayNeedsEvidence;
    this.random = parts.random;
    this.bytes = parts.bytes;
    this.scratch = parts.scratch;
    this.time = parts.time;
    this.clusterTime = parts.clusterTime;
    this.wall = parts.wall;
    this.outbox = parts.outbox;
    this.gate = parts.gate;
    this.clusterId = parts.clusterId;
    this.formats = parts.formats;
    this.proposals = parts.proposals;
    this.reads = parts.reads;
    this.distance = parts.distance;
    this.rpc = parts.rpc;
    this.secrets = parts.secrets;
    this.audit = parts.audit;
    this.rechecks = parts.rechecks;
    this.snapshotPace = parts.snapshotPace;
    this.life = parts.life;
    this.onObserverError = parts.onObserverError;
  }
}

const invalidCommand = (kind: string, why: string): Failure => ({
  code: "INTERNAL",
  message: `${kind} cannot be written to the log (${why}); this is a bug in Holdfast, please report it`,
});

const foreignLease = (): Failure =>
  invalid(
    "lease",
    "this would end a lease that was not created with the same path, which is unsafe until the " +
      "upgrade is finalized; use the full name and endpoints that have no path",
  );

export class Kernel extends KernelParts {
  /** Installing a snapshot replaces the machine, so never keep a reference to it. */
  machine: StateMachine;
  readonly heldWrites: HeldWrites = new HeldWrites(this.reads);
  #formatAwaitedUntilMs: number | null = null;
  /**
   * The lease that the command being applied has just created, or to which the command has just
   * granted a lock. The field is "" between commands. The field is not set if the response comes
   * from the deduplication table, because the lease's TTL has then been running since the original
   * request.
   */
  justGranted = "";
  /** How long this node took to apply the command that it is answering. */
  commandMs = 0;
  /** The time of the last exception in any `Observer`. */
  observerFailedMs = Number.NEGATIVE_INFINITY;
  /** When this node lost its leader, or started without a leader. Null while a leader is known. */
  #leaderLostMs: number | null = null;

  constructor(parts: KernelParts, machine: StateMachine) {
    super(parts);
    this.machine = machine;
  }

  /**
   * True until the log has started and a new member has received the state, which may take hours.
   * The node does not know its users during that time, so it must not serve clients.
   */
  get starting(): boolean {
    return this.life.phase === "starting" || this.isJoining;
  }

  /** True while a new member of an existing cluster has not received the state. */
  get isJoining(): boolean {
    return this.#isEmpty && this.log.status().isNewMember === true;
  }

  /**
   * True while an initial member without data waits for the other members. Its directory may have
   * been wiped, so its empty state must not pass for the cluster's state.
   */
  get isForming(): boolean {
    return this.#isEmpty && this.log.status().waitingFor !== undefined;
  }

  get #isEmpty(): boolean {
    return !this.machine.isHalfApplied && this.machine.appliedIndex === 0;
  }

  /**
   * Returns the remaining time of the quiet period after a restore, or 0 if there is none. Nothing
   * is granted during the quiet period.
   */
  quietForMs(): number {
    const { quietForMs, clusterTimeMs } = this.machine;
    if (quietForMs === 0) return 0;
    return Math.max(1, quietForMs - (this.clusterNowMs() - clusterTimeMs));
  }

  leadershipChanged({ leader }: Leadership): void {
    this.#leaderLostMs = leader === null ? (this.#leaderLostMs ?? this.time.nowMs()) : null;
  }

  /** If this node has no leader, returns how long the node has been without a leader. */
  lastKnown(): { readonly lastKnown?: { readonly sinceMs: number } } {
    if (this.log.leadership().leader !== null) return {};
    const nowMs = this.time.nowMs();
    return { lastKnown: { sinceMs: Math.max(1, nowMs - (this.#leaderLostMs ?? nowMs)) } };
  }

  /** This node's estimate of the current cluster time, for display only. */
  clusterNowMs(): number {
    return this.clusterTime.estimateMs();
  }

  /**
   * Proposes a command on behalf of `proposer`. If the command is rejected immediately, returns the
   * failure and never calls the proposer. A `repeatable` command can safely be executed twice, so
   * it needs no request identity.
   */
  propose(
    command: Command,
    identity: RequestIdentity | null,
    proposer: Proposer,
    repeatable: boolean = identity !== null,
    onlyInTerm: Term | null = null,
  ): Failure | null {
    if (this.#isTooLate(proposer)) return loading();
    const newer = newerOption(command, this.machine.entryFormat);
    if (newer !== null)
      return this.#notYet(newer, newerOption(command, BASE_ENTRY_FORMAT) === null);
    const { call } = proposer;
    const prefix = call?.context.namespace;
    if (call === undefined || prefix === undefined)
      return this.#submit(command, identity, proposer, undefined, repeatable, onlyInTerm);

    // The caller could not revoke such a lease.
    if (command.kind === "lease.grant" && !this.mayEndLease(prefix, command.lease))
      return this.#notYet("choosing the ID of a lease in a namespace", false);
    const targets = targetsOf(command, prefix);
    const needsCheck = !isInsideForGood(this.machine.state, prefix, targets);
    const carried = needsCheck ? prefix : undefined;
    const needsBarrier = needsCheck && !this.#carriesNamespaces;
    if (!needsBarrier && !this.heldWrites.has(prefix))
      return this.#submit(command, identity, proposer, carried, repeatable, onlyInTerm);

    const submit = (): Failure | null => {
      if (this.#isTooLate(proposer)) return loading();
      // The upgrade may have been finalized meanwhile.
      if (!needsCheck || this.#carriesNamespaces)
        return this.#submit(command, identity, proposer, carried, repeatable, onlyInTerm);
      return (
        this.#boundaryFailure(prefix, targets, call, identity) ??
        this.#submit(command, identity, proposer, undefined, repeatable, onlyInTerm)
      );
    };
    const run = (): void => {
      const refused = submit();
      if (refused !== null) proposer.failed(refused);
      else call.connection.lastProposal = this.proposals.nextNumber - 1;
    };
    const held = { run, fail: (failure: Failure): void => proposer.failed(failure) };
    if (needsBarrier) this.heldWrites.afterBarrier(prefix, held);
    else this.heldWrites.follow(prefix, held);
    return null;
  }

  get #carriesNamespaces(): boolean {
    return this.machine.entryFormat >= SINCE.namespaceBoundary;
  }

  /** A call that has its response may have been reported as not executed. */
  #isTooLate({ call }: Proposer): boolean {
    return this.gate.isReloading || call?.answered === true;
  }

  #submit(
    command: Command,
    identity: RequestIdentity | null,
    proposer: Proposer,
    namespace: string | undefined,
    repeatable: boolean,
    onlyInTerm: Term | null,
  ): Failure | null {
    const { proposals, boot, scratch, time } = this;
    const caller = callerOf(proposer) ?? UNKNOWN;
    if (this.machine.access.mode === "report") this.#report(command, caller);
    const number = proposals.nextNumber;
    const origin: Mutable<Origin> = caller.user === 0 ? { boot, number } : { boot, number, caller };
    if (namespace !== undefined) origin.namespace = namespace;
    let encoded: Uint8Array;
    try {
      const work = estimateWork(this.machine.state, command);
      encoded = encodeCommand(scratch, command, origin, identity, work);
    } catch (error) {
      // Nothing has changed yet, so fail the call instead of crashing. After a crash, the client
      // would retry on the other nodes, and one request would crash them all. A command without a
      // caller does crash the node, because such a command is the node's own and the node cannot
      // work without it.
      if (callerOf(proposer) === undefined || !(error instanceof AssertionError)) throw error;
      return invalidCommand(command.kind, error.message);
    }
    const failure = proposals.admissionFailure(encoded.length);
    if (failure !== null) return failure;
    proposals.propose(encoded, proposer, repeatable, onlyInTerm, time.nowMs());
    return null;
  }

  /**
   * Returns the failure for a request that needs a newer entry format. While no leader is known,
   * this node may not have learned the cluster's format yet. The failure is also retryable for a
   * short time after the first such command, because a new cluster needs a moment to choose it.
   */
  #notYet(newer: string, isInBaseFormat: boolean): Failure {
    if (this.log.leadership().leader === null) return unavailable(newer, null);
    this.#formatAwaitedUntilMs ??= this.time.nowMs() + FORMAT_AGREEMENT_MS;
    const reject = isInBaseFormat ? leaderNotUpgraded : notFinalized;
    return reject(newer, this.time.nowMs() < this.#formatAwaitedUntilMs);
  }

  /** Checks a command that must go into the log without its namespace. */
  #boundaryFailure(
    prefix: string,
    targets: readonly Target[],
    { caller }: ProposingCall,
    identity: RequestIdentity | null,
  ): Failure | null {
    const { state } = this.machine;
    // The retry of a request that another node has accepted only receives its response.
    const id = identity === null || "client" in identity ? identity : identity.key;
    if (id !== null && hasStoredResponse(state, caller, id)) return null;
    const refused = checkBoundary(state, prefix, targets);
    if (refused !== null) return failureOf(refused, state.clusterTimeMs);
    if (targets.some(target => mayReachOutside(state, prefix, target)))
      return this.#notYet("a call that could end a lock outside the namespace", false);
    const leases = targets.flatMap(target => leasesEndedBy(state, target));
    return leases.every(lease => this.mayEndLease(prefix, lease)) ? null : foreignLease();
  }

  /**
   * Before finalizing, a namespace ends only its own leases, because the owner of another lease can
   * acquire a lock outside between this node's check and the command.
   */
  mayEndLease(prefix: string, lease: string): boolean {
    return this.#carriesNamespaces || isMarkedWith(this.secrets, prefix, lease);
  }

  /** Logs the command if enforced access control would deny the command. */
  #report(command: Command, caller: Caller): void {
    const refused = checkPermission(this.machine.state, caller, command);
    if (refused === null) return;
    const failure = failureOf(refused, this.clusterNowMs());
    this.audit.reported(command.kind, command, caller, failure);
  }

  /**
   * Generates the ID of a lease for a call in `namespace`.
   *
   * Very rarely, the ID collides with a new lease that this node does not know yet. The caller then
   * gets `LEASE_EXISTS` and must send a new request, because a retry would receive the stored
   * `LEASE_EXISTS` again.
   */
  generateLeaseId(namespace: string | undefined): string {
    for (;;) {
      const id =
        namespace === undefined || this.#carriesNamespaces
          ? plainLeaseId(this.random)
          : markedLeaseId(this.random, this.secrets, namespace);
      if (id !== "0" && this.machine.state.leases.get(id) === undefined) return id;
    }
  }
}
