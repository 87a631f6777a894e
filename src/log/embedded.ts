/**
 * The embedded implementation of `ReplicatedLog`, which handles calls in every phase of the log's
 * life cycle. opening.ts opens the log, and running-log.ts takes over once the log is open. The
 * server or a test creates the log, and the replica calls it.
 */
import { assert } from "../base/assert.js";
import { type LogIndex, logIndex, type NodeId, type Term, term } from "../base/ids.js";
import type { StorageFailure } from "../storage/contract.js";
import { fromStorage } from "./failure.js";
import { Links } from "./links.js";
import { type OpenedLog, openLog } from "./opening.js";
import type { EmbeddedLogOptions } from "./options.js";
import type {
  AppendOutcome,
  ChangeOutcome,
  Leadership,
  LogFailure,
  LogHost,
  LogMember,
  LogStatus,
  MemberChange,
  ReplicatedLog,
  SnapshotSink,
  TransferOutcome,
} from "./port/index.js";
import { RunningLog } from "./running-log.js";

/**
 * A log that keeps its data in `options.directory` and talks to its peers over `options.network`.
 */
export function createEmbeddedLog(options: EmbeddedLogOptions): ReplicatedLog {
  return new EmbeddedLog(options);
}

type Phase = "new" | "starting" | "running" | "failed" | "stopping" | "stopped";

const NO_LEADER: Leadership = { term: term(0), leader: null, serving: false };
const NOT_LEADER: AppendOutcome = { ok: false, refusal: "not-leader" };

class EmbeddedLog implements ReplicatedLog {
  readonly #options: EmbeddedLogOptions;
  readonly #links: Links;
  #phase: Phase = "new";
  #host: LogHost | null = null;
  #started: ((failure: LogFailure | null) => void) | null = null;
  #opened: Pick<OpenedLog, "identity" | "storage"> | null = null;
  #running: RunningLog | null = null;
  /** True while the directory is being opened. `stop` waits until opening has finished. */
  #opening = false;
  #stopDone: (() => void) | null = null;

  constructor(options: EmbeddedLogOptions) {
    this.#options = options;
    this.#links = new Links(options);
  }

  start(host: LogHost, started: (failure: LogFailure | null) => void): void {
    assert(this.#phase === "new", "a log is started once");
    this.#phase = "starting";
    this.#host = host;
    this.#started = started;
    this.#opening = true;
    this.#links.listen(failure => {
      if (failure !== null || this.#phase !== "starting") this.#openingEnded(failure);
      else this.#open(host);
    });
  }

  #open(host: LogHost): void {
    openLog(this.#options, this.#links.join, this.#storageFailed, result => {
      if (result.ok) {
        const { identity, storage } = result.opened;
        this.#opened = { identity, storage };
      }
      this.#openingEnded(result.ok ? null : result.failure);
      if (result.ok && this.#phase === "starting") this.#run(host, result.opened);
    });
  }

  #openingEnded(failure: LogFailure | null): void {
    this.#opening = false;
    if (this.#phase === "stopping") this.#close();
    else if (failure !== null) this.#fail(failure);
  }

  #run(host: LogHost, opened: OpenedLog): void {
    const failed = (failure: LogFailure): void => this.#fail(failure);
    const running = new RunningLog(this.#options, opened, this.#links, host, failed);
    this.#running = running;
    running.start(() => {
      if (this.#phase !== "starting") return;
      this.#phase = "running";
      const started = this.#started;
      this.#started = null;
      started?.(null);
    });
  }

  /** The running log, or null before startup completes and after a stop or a failure. */
  get #active(): RunningLog | null {
    return this.#phase === "running" ? this.#running : null;
  }

  get #activeOrReplaying(): RunningLog | null {
    const isReplaying = this.#phase === "starting" && this.#running?.isReplaying === true;
    return isReplaying ? this.#running : this.#active;
  }

  append(payload: Uint8Array, onlyInTerm: Term | null): AppendOutcome {
    return this.#active?.append(payload, onlyInTerm) ?? NOT_LEADER;
  }

  barrier(done: (confirmed: boolean) => void): void {
    if (this.#active === null) this.#later(() => done(false));
    else this.#active.barrier(done);
  }

  confirmLeadership(done: (confirmedIn: Term | null) => void): void {
    if (this.#active === null) this.#later(() => done(null));
    else this.#active.confirm(done);
  }

  leadership(): Leadership {
    return this.#active?.leadership() ?? NO_LEADER;
  }

  request(
    node: NodeId,
    request: Uint8Array,
    done: (answer: Uint8Array | null) => void,
    isUrgent = false,
  ): void {
    const running = this.#activeOrReplaying;
    if (running === null) this.#later(() => done(null));
    else running.request(node, request, done, isUrgent);
  }

  resumeApplying(): void {
    this.#running?.resumeApplying();
  }

  storeCommitIndex(): void {
    this.#running?.storeCommitIndex();
  }

  beginSnapshot(index: LogIndex): SnapshotSink | null {
    return this.#activeOrReplaying?.beginSnapshot(index) ?? null;
  }

  changeMembers(change: MemberChange, done: (outcome: ChangeOutcome) => void): void {
    if (this.#active === null) this.#later(() => done({ ok: false, refusal: "not-leader" }));
    else this.#active.changeMembers(change, done);
  }

  transferLeadership(to: NodeId | null, done: (outcome: TransferOutcome) => void): void {
    if (this.#active === null) this.#later(() => done({ ok: false, refusal: "not-leader" }));
    else this.#active.transferLeadership(to, done);
  }

  members(): readonly LogMember[] {
    return this.#running?.members() ?? [];
  }

  status(): LogStatus {
    return this.#running?.status() ?? this.#statusBeforeOpened();
  }

  #statusBeforeOpened(): LogStatus {
    const identity = this.#opened?.identity;
    const none = logIndex(0);
    const problem = this.#links.joiningProblem;
    return {
      clusterId: identity?.clusterId ?? "0".repeat(16),
      nodeId: identity?.nodeId ?? (0 as NodeId),
      name: this.#options.name,
      term: term(0),
      leader: null,
      commitIndex: none,
      appliedIndex: none,
      lastIndex: none,
      lastTerm: term(0),
      bytesSinceSnapshot: 0,
      snapshotIndex: none,
      waitingFor:
        problem === null
          ? "recovery of the data directory"
          : `a member that knows this node: ${problem}`,
      isNewMember: this.#links.hasAskedToJoin,
      peers: [],
    };
  }

  stop(done: () => void): void {
    assert(this.#stopDone === null && this.#phase !== "stopped", "a log is stopped once");
    this.#stopDone = done;
    const active = this.#active;
    this.#phase = "stopping";
    this.#links.stopJoining();
    if (active !== null) active.transferLeadership(null, () => this.#close());
    else if (!this.#opening) this.#later(() => this.#close());
  }

  #close(): void {
    const closed = (): void => {
      this.#phase = "stopped";
      this.#stopDone?.();
    };
    this.#running?.finish();
    this.#running?.halt();
    this.#links.close(() => {
      if (this.#running !== null) this.#running.close(closed);
      else if (this.#opened !== null) this.#opened.storage.close(closed);
      else closed();
    });
  }

  readonly #storageFailed = (failure: StorageFailure): void => this.#fail(fromStorage(failure));

  /**
   * Reports a failure, unless an earlier failure was already reported. The failure goes to the
   * `started` callback during startup, and to the host afterwards.
   */
  #fail(failure: LogFailure): void {
    if (this.#phase === "failed" || this.#phase === "stopping" || this.#phase === "stopped") return;
    this.#phase = "failed";
    this.#running?.halt();
    // Closing the links lets the other members notice the failure without waiting for a timeout.
    this.#links.close(() => undefined);
    const { note } = this.#options;
    note("warn", failure.message, { code: failure.code });
    const started = this.#started;
    this.#started = null;
    this.#later(() => {
      if (started !== null) started(failure);
      else this.#host?.fatal(failure);
    });
  }

  #later(callback: () => void): void {
    this.#options.endOfTurn.schedule(callback);
  }
}
