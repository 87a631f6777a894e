/**
 * A stream of changes to the keyspace. It records the keys that it watches and the revision that it
 * has reached. The hub feeds each change to the stream once and in order, either live or from the
 * history. watcher.ts and observer.ts convert the changes to events.
 */
import type { EndEvent, PushedEvent } from "holdfast-protocol";
import type { Change, HistoryCursor, KeySpan } from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";
import type { ConnectionResource } from "../../kernel/calls/connection-resources.js";
import { UNKNOWN } from "../../kernel/permissions/caller.js";
import type { Rechecked } from "../access/rechecks.js";

/** The parts of the connection that a stream uses. */
export interface StreamConnection {
  /** The number of streams on the connection. */
  watches: number;
  /** True while the connection accepts no stream events. */
  readonly paused: boolean;
  push(event: PushedEvent): void;
  join(resource: ConnectionResource): void;
  leave(resource: ConnectionResource): void;
}

/** The parts of the hub that a stream uses. */
export interface StreamHub {
  remove(stream: WatchStream): void;
  resume(stream: WatchStream): void;
}

export abstract class WatchStream implements ConnectionResource, Rechecked {
  readonly hub: StreamHub;
  readonly connection: StreamConnection;
  /** The keys that the stream watches. */
  readonly interest: KeySpan;
  /** The call's id, which identifies the stream in events. */
  readonly id: number;
  /** Unique among this node's streams; assigned by the hub. */
  number = 0;
  /**
   * The next revision to receive. The value may be outdated for a live stream that has had no
   * matching changes.
   */
  nextRevision: number;
  live = false;
  /** The stream is behind, and is queued for its next slice of the history. */
  queued = false;
  cursor: HistoryCursor | null = null;
  /**
   * Live changes that have not been sent yet, and their size. Only fan-out.ts modifies these
   * fields.
   */
  pending: Change[] = [];
  pendingBytes = 0;
  /**
   * All changes of the revision in which the stream fell behind, including changes that do not
   * match. These changes are processed after `pending`.
   */
  sharedRevision: readonly Change[] | null = null;
  sentAtMs = 0;
  /** Whether the stream must be notified of grants that do not change any key. */
  followsGrants = false;
  /**
   * True if `caughtUp` is due although no key has changed, after a grant or a change of a topic.
   */
  isNotified = false;
  /** False if the stream reports only the current state, and can skip what it has missed. */
  readonly needsHistory: boolean = true;
  /** Set before the stream is added to the hub. */
  caller: Caller = UNKNOWN;
  /** Returns the denial if the caller has lost the permission to watch, and otherwise null. */
  denial: () => Failure | null = () => null;
  ended = false;
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;

  constructor(
    hub: StreamHub,
    connection: StreamConnection,
    interest: KeySpan,
    id: number,
    nextRevision: number,
  ) {
    this.hub = hub;
    this.connection = connection;
    this.interest = interest;
    this.id = id;
    this.nextRevision = nextRevision;
  }

  /** Receives whole revisions, in order. */
  abstract changed(changes: readonly Change[]): void;
  /** Called once `changed` has received everything that was applied. */
  abstract caughtUp(revision: number): void;
  /** Called when there is no matching change up to and including `revision`. */
  abstract quiet(revision: number): void;

  /** The cost of the last `caughtUp`, measured in changes of keys. */
  get extraEvents(): number {
    return 0;
  }

  push(event: PushedEvent): void {
    this.connection.push(event);
  }

  /** Sends the last event. */
  end(failure: Failure | null): void {
    if (this.ended) return;
    this.hub.remove(this);
    const event: EndEvent = { event: "end", id: this.id };
    this.push(failure === null ? event : { ...event, error: failure });
  }

  recheck(): void {
    const refused = this.ended ? null : this.denial();
    if (refused !== null) this.end(refused);
  }

  isUpTo(revision: number): boolean {
    return this.live && this.pending.length === 0 && this.nextRevision <= revision + 1;
  }

  deliveredRevision(liveRevision: number): number {
    if (!this.live) return (this.cursor?.position ?? this.nextRevision) - 1;
    return (this.pending[0]?.revision ?? liveRevision + 1) - 1;
  }

  connectionClosed(): void {
    this.hub.remove(this);
  }

  resumed(): void {
    this.hub.resume(this);
  }
}
