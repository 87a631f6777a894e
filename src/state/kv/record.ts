/**
 * A key's record, with additional data if it is a lock request. Immutable, and shared by the live
 * map, the history and snapshots. A class with one shape, since there are millions.
 */
import type { Labels } from "../command/command.js";
import type { Timestamp } from "../timestamp.js";
import type { RecordView } from "./declarations.js";

/**
 * How a request wants to hold: alone, beside other readers, or with one of a semaphore's permits.
 */
export type LockMode = "exclusive" | "shared" | "permit";

/** A client asked the holder to release the lock. */
export interface Asked {
  /** Shown to people. */
  readonly by: string;
  readonly why: string;
  /** The cluster time until which the holder has been asked to release. */
  readonly untilMs: number;
  /** The key of the waiting request that is to be granted next; "": the first waiter. */
  readonly to: string;
  /** The grant ends at that time if it is still held. */
  readonly breaks: boolean;
}

/** The run of a job that a request claims. */
export interface SlotClaim {
  readonly job: string;
  /**
   * Which run: an integer, by custom the time it was scheduled for, in milliseconds since 1970.
   */
  readonly slot: number;
  /** What happens to the run when the claim ends without an outcome. */
  readonly onAbandon: "reclaim" | "close";
}

/** Options that few requests have, stored apart to keep the others small. Immutable. */
export interface LockRequestOptions {
  /** How many may hold at once, as the request gave it; 0 in a queue that is no semaphore. */
  readonly permits: number;
  /**
   * The token of a shared grant: the create revision of the first reader of those that hold
   * together. 0: the request's own create revision.
   */
  readonly fence: number;
  /**
   * For a request for several names: its first request has the keys of all, in their order; the
   * others have only the first one's key (`groupOf` in replicated-state.ts finds all). Empty for
   * all others.
   */
  readonly group: readonly string[];
  /**
   * Cluster time: when `maxHoldMs` ends the grant; or, for a request whose lease has expired, when
   * the lock delay ends and it is removed. 0: never.
   */
  readonly deadlineMs: number;
  /** The progress that its holder reports. */
  readonly progress: string;
  /** Cluster time when that last changed; 0: there is none, or it changed before format 4. */
  readonly progressMs: number;
  readonly asked: Asked | null;
  /**
   * Its first key, if it was requeued since; "" if not. A client that knows the request by its
   * first key finds it by that.
   */
  readonly was: string;
  /** Not null: the request is a claim. */
  readonly claim: SlotClaim | null;
  /**
   * It was created by a plain put, by a client that relies on its create revision (etcd's lock
   * recipe).
   */
  readonly isPlainKey: boolean;
}

/** The group of a request for one name. */
export const NO_GROUP: readonly string[] = [];
/** For a request with none of these options. */
export const DEFAULTS: LockRequestOptions = {
  permits: 0,
  fence: 0,
  group: NO_GROUP,
  deadlineMs: 0,
  progress: "",
  progressMs: 0,
  asked: null,
  was: "",
  claim: null,
  isPlainKey: false,
};
/** For a request created by a plain put. */
export const PLAIN_KEY: LockRequestOptions = { ...DEFAULTS, isPlainKey: true };

/** Additional data that makes a record a lock request. */
export interface LockRequestFields {
  /** The queue that it is in. */
  readonly name: string;
  /** Its position within the write that created it. */
  readonly sub: number;
  readonly mode: LockMode;
  readonly owner: string;
  readonly labels: Labels | null;
  readonly actor: string;
  /** True: its lease is private and ends with it. */
  readonly ownsLease: boolean;
  /** When it was created. */
  readonly entered: Timestamp;
  /** The state's revision at its grant; 0 while it waits. */
  readonly grantRevision: number;
  /** NEVER while it waits. */
  readonly grantedAt: Timestamp;
  readonly extra: LockRequestOptions;
}

/** Immutable; `with` makes a changed copy. */
export class LockRequest implements LockRequestFields {
  readonly name: string;
  readonly sub: number;
  readonly mode: LockMode;
  readonly owner: string;
  readonly labels: Labels | null;
  readonly actor: string;
  readonly ownsLease: boolean;
  readonly entered: Timestamp;
  readonly grantRevision: number;
  readonly grantedAt: Timestamp;
  readonly extra: LockRequestOptions;

  constructor(fields: LockRequestFields) {
    this.name = fields.name;
    this.sub = fields.sub;
    this.mode = fields.mode;
    this.owner = fields.owner;
    this.labels = fields.labels;
    this.actor = fields.actor;
    this.ownsLease = fields.ownsLease;
    this.entered = fields.entered;
    this.grantRevision = fields.grantRevision;
    this.grantedAt = fields.grantedAt;
    this.extra = fields.extra;
  }

  get granted(): boolean {
    return this.grantRevision > 0;
  }

  get enteredMs(): number {
    return this.entered.ms;
  }
  get enteredWallMs(): number {
    return this.entered.wallMs;
  }
  get grantedMs(): number {
    return this.grantedAt.ms;
  }
  get grantedWallMs(): number {
    return this.grantedAt.wallMs;
  }

  /** A copy with these fields changed. The others are fixed when the request is created. */
  with(changes: {
    readonly sub?: number;
    readonly actor?: string;
    readonly ownsLease?: boolean;
    readonly grantRevision?: number;
    readonly grantedAt?: Timestamp;
    readonly extra?: LockRequestOptions;
  }): LockRequest {
    return new LockRequest({
      name: this.name,
      sub: changes.sub ?? this.sub,
      mode: this.mode,
      owner: this.owner,
      labels: this.labels,
      actor: changes.actor ?? this.actor,
      ownsLease: changes.ownsLease ?? this.ownsLease,
      entered: this.entered,
      grantRevision: changes.grantRevision ?? this.grantRevision,
      grantedAt: changes.grantedAt ?? this.grantedAt,
      extra: changes.extra ?? this.extra,
    });
  }
}

export interface KvRecordFields {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** How often the key was written since it was created: 1 at its creation. */
  readonly version: number;
  /** "" when it has none. */
  readonly lease: string;
  /** Marks a directory (see `directory.ts`); empty for any other key. */
  readonly tag: string;
  /** Not null: the record is a request of a queue. */
  readonly request: LockRequest | null;
}

/** Immutable; `with` and `rewritten` make changed copies. */
export class KvRecord implements KvRecordFields {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
  readonly tag: string;
  readonly request: LockRequest | null;

  constructor(fields: KvRecordFields) {
    this.key = fields.key;
    this.value = fields.value;
    this.createRevision = fields.createRevision;
    this.modRevision = fields.modRevision;
    this.version = fields.version;
    this.lease = fields.lease;
    this.tag = fields.tag;
    this.request = fields.request;
  }

  /** A key's first record. */
  static created(
    revision: number,
    fields: Pick<KvRecordFields, "key" | "value" | "lease" | "request"> & { readonly tag?: string },
  ): KvRecord {
    return new KvRecord({
      key: fields.key,
      value: fields.value,
      createRevision: revision,
      modRevision: revision,
      version: 1,
      lease: fields.lease,
      tag: fields.tag ?? "",
      request: fields.request,
    });
  }

  /** The same record with another request state: no write of the key, so its revision stays. */
  with({ request }: { readonly request: LockRequest }): KvRecord {
    return new KvRecord({
      key: this.key,
      value: this.value,
      createRevision: this.createRevision,
      modRevision: this.modRevision,
      version: this.version,
      lease: this.lease,
      tag: this.tag,
      request,
    });
  }

  /** The record after one more write of its key, at `revision`. */
  rewritten(
    revision: number,
    changes: {
      readonly value?: string;
      readonly lease?: string;
      readonly tag?: string;
      readonly request?: LockRequest;
    },
  ): KvRecord {
    return new KvRecord({
      key: this.key,
      value: changes.value ?? this.value,
      createRevision: this.createRevision,
      modRevision: revision,
      version: this.version + 1,
      lease: changes.lease ?? this.lease,
      tag: changes.tag ?? this.tag,
      request: changes.request ?? this.request,
    });
  }
}

/** A request whose lease lives. */
export type ActiveRequest = KvRecord & { readonly request: LockRequest };

/**
 * True for a lock request that is granted or waits. One whose lease expired may stay in the queue
 * during the lock delay, to keep others out; it is not active any more.
 */
export function isActiveRequest(record: KvRecord | null | undefined): record is ActiveRequest {
  if (record === undefined || record === null) return false;
  return record.request !== null && record.lease !== "";
}

const RECORD_BYTES = 160;
const ENTRY_BYTES = 240;

/** What a record counts for in the state's byte limit. */
export function recordBytes(record: KvRecord): number {
  const own = RECORD_BYTES + record.key.length + record.tag.length + textBytes(record);
  return record.request === null ? own : own + ENTRY_BYTES;
}

/** How much the state grows when `next` replaces `prev`. */
export function growth(prev: KvRecord | undefined, next: KvRecord): number {
  return recordBytes(next) - (prev === undefined ? 0 : recordBytes(prev));
}

/**
 * The texts of a record that callers can make long, without its key: its value, and what a request
 * shows.
 */
export function textBytes(record: KvRecord): number {
  const { request, value } = record;
  if (request === null) return value.length;
  const { owner, actor, labels } = request;
  const shown = owner.length + actor.length + (labels === null ? 0 : labelBytes(labels));
  return value.length + shown + extraBytes(request.extra);
}

const EXTRA_BYTES = 120;
const CLAIM_BYTES = 60;

function extraBytes(extra: LockRequestOptions): number {
  if (extra === DEFAULTS || extra === PLAIN_KEY) return 0;
  let bytes = EXTRA_BYTES + extra.progress.length + extra.was.length;
  for (const key of extra.group) bytes += key.length;
  if (extra.claim !== null) bytes += CLAIM_BYTES + extra.claim.job.length;
  const { asked } = extra;
  return asked === null ? bytes : bytes + asked.by.length + asked.why.length + asked.to.length;
}

/**
 * Returns DEFAULTS or PLAIN_KEY itself for equal options, so that equal states count equal bytes.
 */
export function compactExtra(extra: LockRequestOptions): LockRequestOptions {
  const { permits, fence, group, deadlineMs, progress, asked, was, claim, isPlainKey } = extra;
  const isBare = permits === 0 && fence === 0 && group.length === 0 && deadlineMs === 0;
  const isSilent = progress === "" && asked === null && was === "" && claim === null;
  if (!isBare || !isSilent) return extra;
  return isPlainKey ? PLAIN_KEY : DEFAULTS;
}

/** Names and values of labels. */
export function labelBytes(labels: Labels): number {
  let bytes = 0;
  for (const name of Object.keys(labels)) bytes += name.length + (labels[name]?.length ?? 0);
  return bytes;
}

export function viewOf(record: KvRecord, keysOnly = false): RecordView {
  const { key, value, createRevision, modRevision, version, lease } = record;
  if (keysOnly) {
    if (lease === "") return { key, createRevision, modRevision, version };
    return { key, createRevision, modRevision, version, lease };
  }
  if (lease === "") return { key, value, createRevision, modRevision, version };
  return { key, value, createRevision, modRevision, version, lease };
}
