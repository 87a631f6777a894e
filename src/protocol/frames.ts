/**
 * The types of the messages over `/v1/ws`. A frame is an array of messages, in both directions.
 * src/api encodes them (msgpack or JSON); docs/reference/websocket.md explains them.
 */
import type { ErrorCode, WireError } from "./errors.js";
import type { LIMITS } from "./limits.js";
import type { OperationName, WireForm } from "./operations.js";
import type { EndReason, Holder, KeyRecord, Leader } from "./shapes.js";

export const PROTOCOL_VERSION = 1;
export const SUBPROTOCOLS = ["holdfast.v1.msgpack", "holdfast.v1.json"] as const;
export type Subprotocol = (typeof SUBPROTOCOLS)[number];
/** The query of `/v1/ws` with which an operator's tool connects to a standby. */
export const ALLOW_STANDBY = "standby=allow";
/** The cluster ID of a node that does not know the ID yet. It is never the ID of a cluster. */
export const NO_CLUSTER_ID = "0000000000000000";
/** The query of `/v1/ws` with which an operator's tool connects to such a node. */
export const ALLOW_NO_CLUSTER_ID = "unidentified=allow";

// From client to node.

/** The first message of a connection. */
export interface HelloMessage {
  readonly hello: {
    readonly v: typeof PROTOCOL_VERSION;
    readonly token?: string;
    /**
     * The client process's id: 64 random bits as 16 hex digits. Without this id, requests are not
     * deduplicated.
     */
    readonly client?: string;
    /**
     * The leases that the client keeps alive. If one of them ends, the node sends an event on this
     * connection.
     */
    readonly leases?: readonly string[];
  };
}
export interface RequestMessage {
  /**
   * The request's number within the client process, starting at 1. A retry uses the same number.
   */
  readonly id: number;
  readonly op: OperationName;
  readonly params?: Readonly<Record<string, unknown>>;
  /** The lowest request number for which the client has no response yet. It never decreases. */
  readonly low?: number;
}
/** Cancels a request. The final outcome arrives in the request's response or the stream's `end`. */
export interface CancelMessage {
  readonly cancel: number;
}
/** Tests the connection. The node responds at once with `{id: probe, ok: {serving, paceMs}}`. */
export interface ProbeMessage {
  readonly probe: number;
}
export type ClientMessage = HelloMessage | RequestMessage | CancelMessage | ProbeMessage;

// From node to client.

export interface WelcomeMessage {
  readonly welcome: {
    readonly v: typeof PROTOCOL_VERSION;
    readonly clusterId: string;
    readonly nodeId: string;
    /**
     * The id of the leader, in the same format as `nodeId`. Absent if this node knows no leader.
     */
    readonly leader?: string;
    /** The leader's client URLs, if known. Sending writes directly to the leader saves a hop. */
    readonly leaderUrls?: readonly string[];
    /**
     * The client URLs of this node and of the members that it has a link to. A client need not ask
     * these endpoints for their cluster. Absent up to release 0.12.0.
     */
    readonly linkedUrls?: readonly string[];
    /** False if the node has no leader or makes no progress. */
    readonly serving: boolean;
    /** The unit of the client's probe interval and pauses. */
    readonly paceMs: number;
    /** The optional features that the whole cluster supports, such as `retryAfterLogin`. */
    readonly features: readonly string[];
    readonly limits: Readonly<Record<keyof typeof LIMITS, number>>;
    /**
     * The status of each lease that the hello listed, in the same order. If both optional fields
     * are absent, the lease's status is unknown.
     */
    readonly leases: readonly {
      readonly lease: string;
      readonly remainingMs?: number;
      readonly ended?: { readonly reason: EndReason };
    }[];
  };
}
export interface AnswerMessage {
  readonly id: number;
  readonly ok: Readonly<Record<string, unknown>>;
}
export interface ErrorMessage {
  /** The request's id. 0 means that the error concerns the connection, which is then closed. */
  readonly id: number;
  readonly error: WireError;
}
/** The events as sent to clients. */
export type EventMessage = WireForm<PushedEvent>;
/** The cluster has gained a feature since the welcome. The list replaces that of the welcome. */
export interface FeaturesEvent {
  readonly event: "features";
  readonly features: readonly string[];
}
export type ServerMessage =
  | WelcomeMessage
  | FeaturesEvent
  | AnswerMessage
  | ErrorMessage
  | EventMessage;

// Events, as represented within a node (where strings are byte strings).

/** A grant has ended for a reason other than a release on this connection. */
export interface LostEvent {
  readonly event: "lost";
  readonly lease: string;
  readonly key: string;
  readonly name: string;
  readonly token: number;
  readonly reason: EndReason;
  /** Who broke the lock and why, as stated by the client that broke it. */
  readonly by?: string;
  readonly why?: string;
}
/** Another client asks the holder to release the lock. The grant stays valid. */
export interface YieldEvent {
  readonly event: "yield";
  readonly lease: string;
  readonly key: string;
  readonly name: string;
  /** How much longer the holder may keep the lock before the grant may be broken. */
  readonly graceMs: number;
  /** Set if a break is pending and the grant ends when `graceMs` has elapsed. */
  readonly breaks?: true;
  /** Set if the grant is the claim on a run that is being stopped. The work should stop at once. */
  readonly stop?: true;
  readonly by?: string;
  readonly why?: string;
}
/**
 * A claim on a queue item has ended, although the claim's lease has not. Another worker may now
 * hold the item.
 */
export interface ItemLostEvent {
  readonly event: "itemLost";
  readonly lease: string;
  /** The queue. */
  readonly name: string;
  readonly token: number;
  /**
   * `overdue` means that `maxRunMs` has passed, `deleted` that the item was purged, and `denied`
   * that the worker's user has lost the permission to work on the queue.
   */
  readonly reason: "overdue" | "deleted" | "denied";
}
/**
 * A lease that is attached to this connection has ended. The `lost` events for the lease's grants
 * are sent before this event.
 */
export interface LeaseEndedEvent {
  readonly event: "leaseEnded";
  readonly lease: string;
  readonly reason: EndReason;
}
/**
 * Reports the queue position of a waiting request, if the request asked for updates. The event is
 * sent at most once a second, and only for positions up to 100.
 */
export interface PositionEvent {
  readonly event: "position";
  readonly id: number;
  /** The position in the queue. Position 1 is next in line. */
  readonly position: number;
  readonly holders: readonly Holder[];
}
export interface WatchedChange {
  readonly kind: "put" | "delete";
  readonly key: string;
  /** Absent for deletes, and if the watch asked for keys only. */
  readonly value?: string;
  readonly createRevision: number;
  /** For a delete, this is the revision at which the key was deleted. */
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
  /**
   * For a delete, this is the reason, such as deleted, released, cancelled, expired or revoked. For
   * a put through etcd's v2 API, this is the v2 action. Absent for other puts.
   */
  readonly cause?: string;
  /** The previous record, if requested and still known. */
  readonly prev?: KeyRecord;
}
/**
 * All changes of one revision that match a watch, in order. Revisions only increase. An event
 * without changes reports progress: all changes up to and including `revision` have been sent.
 */
export interface WatchEvent {
  readonly event: "watch";
  readonly id: number;
  readonly revision: number;
  readonly changes: readonly WatchedChange[];
}
/**
 * Reports a new leader or a new proclamation. If `leader` is absent, the election has no leader as
 * of this revision.
 */
export interface ObserveEvent {
  readonly event: "observe";
  readonly id: number;
  readonly revision: number;
  readonly leader?: Leader;
}
/** Reports a worker's complete share of a partition set. Intermediate shares may be skipped. */
export interface ShareEvent {
  readonly event: "share";
  readonly id: number;
  /** The revision of the keyspace. A change of a share does not advance it. */
  readonly revision: number;
  /** False if the lease is not a worker of the set. The share is then empty. */
  readonly joined: boolean;
  /** The indexes of the partitions, in ascending order. */
  readonly partitions: readonly number[];
}
/**
 * The last event of a stream. The event has no error if the client cancelled the stream, and has an
 * error if the node ended the stream.
 */
export interface EndEvent {
  readonly event: "end";
  readonly id: number;
  readonly error?: {
    readonly code: ErrorCode;
    readonly message: string;
    readonly details?: Readonly<Record<string, unknown>>;
  };
}
/** The members have changed since this connection called `cluster.status` with `notify`. */
export interface MembersChangedEvent {
  readonly event: "membersChanged";
}
/**
 * An event that the node pushes to a client. `id` is the number of the request that the event
 * belongs to (see the coordinator's call context).
 */
export type PushedEvent =
  | LostEvent
  | YieldEvent
  | ItemLostEvent
  | LeaseEndedEvent
  | MembersChangedEvent
  | PositionEvent
  | WatchEvent
  | ObserveEvent
  | ShareEvent
  | EndEvent;
