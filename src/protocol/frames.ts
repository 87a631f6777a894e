/**
 * The types of the messages over `/v1/ws`. A frame is an array of messages, in both directions.
 * src/api encodes them (msgpack or JSON); docs/reference/protocol.md explains them.
 */
import type { ErrorCode, WireError } from "./errors.js";
import type { LIMITS } from "./limits.js";
import type { OperationName, WireForm } from "./operations.js";
import type { EndReason, Holder, KeyRecord, Leader } from "./shapes.js";

export const PROTOCOL_VERSION = 1;
export const SUBPROTOCOLS = ["holdfast.v1.msgpack", "holdfast.v1.json"] as const;
export type Subprotocol = (typeof SUBPROTOCOLS)[number];

// From client to node.

/** The first message of a connection. */
export interface HelloMessage {
  readonly hello: {
    readonly v: typeof PROTOCOL_VERSION;
    readonly token?: string;
    /** 16 hex digits, 64 random bits a process. Absent: no request has an identity. */
    readonly client?: string;
    /** The leases that the client keeps alive: it is notified of their end on this connection. */
    readonly leases?: readonly string[];
  };
}
export interface RequestMessage {
  /** The request's number in this client's process, from 1; a repeated request has the same. */
  readonly id: number;
  readonly op: OperationName;
  readonly params?: Readonly<Record<string, unknown>>;
  /** The lowest number without a response; it only grows. */
  readonly low?: number;
}
/** Cancels a request. The request's own response, or a stream's `end`, has the final outcome. */
export interface CancelMessage {
  readonly cancel: number;
}
export type ClientMessage = HelloMessage | RequestMessage | CancelMessage;

// From node to client.

export interface WelcomeMessage {
  readonly welcome: {
    readonly v: typeof PROTOCOL_VERSION;
    readonly clusterId: string;
    readonly nodeId: string;
    /** The leader as far as this node knows, comparable with `nodeId`; absent if unknown. */
    readonly leader?: string;
    /** The leader's URLs for clients, if known: sending writes there saves a hop. */
    readonly leaderUrls?: readonly string[];
    readonly limits: Readonly<Record<keyof typeof LIMITS, number>>;
    /** In the order of the hello; with neither field, its status is unknown at the moment. */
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
  /** 0 for the connection itself, which is closed afterwards. */
  readonly id: number;
  readonly error: WireError;
}
/** The events as sent to clients. */
export type EventMessage = WireForm<PushedEvent>;
export type ServerMessage = WelcomeMessage | AnswerMessage | ErrorMessage | EventMessage;

// Events, as represented within a node (where strings are byte strings).

/** A grant has ended, other than by a release of this connection. */
export interface LostEvent {
  readonly event: "lost";
  readonly lease: string;
  readonly key: string;
  readonly name: string;
  readonly token: number;
  readonly reason: EndReason;
  /** Who broke it and why, as stated by that client. */
  readonly by?: string;
  readonly why?: string;
}
/** Another client asks the holder to release the lock. The grant stays valid. */
export interface YieldEvent {
  readonly event: "yield";
  readonly lease: string;
  readonly key: string;
  readonly name: string;
  /** How much time the holder has from now on before the grant may be broken. */
  readonly graceMs: number;
  readonly by?: string;
  readonly why?: string;
}
/** A claim on an item of a work queue has ended before its lease: others may have the item. */
export interface ItemLostEvent {
  readonly event: "itemLost";
  readonly lease: string;
  /** The queue. */
  readonly name: string;
  readonly token: number;
  /**
   * `overdue`: by `maxRunMs`; `deleted`: the item was purged; `denied`: the worker's user may not
   * work on the queue any more.
   */
  readonly reason: "overdue" | "deleted" | "denied";
}
/**
 * A lease attached to this connection has ended; the `lost` events of its grants come before this.
 */
export interface LeaseEndedEvent {
  readonly event: "leaseEnded";
  readonly lease: string;
  readonly reason: EndReason;
}
/**
 * The position of a waiting request that asked for it: at most once a second, for positions up to
 * 100.
 */
export interface PositionEvent {
  readonly event: "position";
  readonly id: number;
  /** 1 is next. */
  readonly position: number;
  readonly holders: readonly Holder[];
}
export interface WatchedChange {
  readonly kind: "put" | "delete";
  readonly key: string;
  /** Absent for deletes, and where only keys were asked for. */
  readonly value?: string;
  readonly createRevision: number;
  /** For deletes the revision of the delete. */
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
  /**
   * Why the key was deleted: deleted, released, cancelled, expired, revoked, … For a put by a
   * client of etcd's v2 API: what the client did. Absent for other puts.
   */
  readonly cause?: string;
  /** The previous record, if requested and still known. */
  readonly prev?: KeyRecord;
}
/**
 * All changes of one revision that a watch matches, in order; revisions only grow. Without changes
 * it reports progress: all changes up to and including `revision` were sent.
 */
export interface WatchEvent {
  readonly event: "watch";
  readonly id: number;
  readonly revision: number;
  readonly changes: readonly WatchedChange[];
}
/**
 * There is a new leader or proclamation; without `leader`, there is no leader from this revision
 * on.
 */
export interface ObserveEvent {
  readonly event: "observe";
  readonly id: number;
  readonly revision: number;
  readonly leader?: Leader;
}
/** The last event of a stream: cancelled (no error), or ended by the node. */
export interface EndEvent {
  readonly event: "end";
  readonly id: number;
  readonly error?: {
    readonly code: ErrorCode;
    readonly message: string;
    readonly details?: Readonly<Record<string, unknown>>;
  };
}
/**
 * `id` is the number of the request (see the coordinator's call context) that the event belongs
 * to.
 */
export type PushedEvent =
  | LostEvent
  | YieldEvent
  | ItemLostEvent
  | LeaseEndedEvent
  | PositionEvent
  | WatchEvent
  | ObserveEvent
  | EndEvent;
