/**
 * Says which strings are names, so that a node can add and remove the prefix of a namespace. The
 * schemas of operations carry a mark on each such field. Events and the details of errors have no
 * schemas of their own, so their fields are listed here.
 */
import * as Type from "typebox";
import type { PushedEvent, WatchedChange } from "../frames.js";
import { Leader } from "./election.js";
import {
  EndReason,
  Holder,
  Key,
  KeyRecord,
  Lease,
  Name,
  Prefix,
  QueueName,
  RangeEnd,
  remark,
  Value,
} from "./fields.js";

/** Requires a schema for each field that can contain a string. */
type Fields<Message> = {
  readonly [Field in Exclude<keyof Message, "event"> as NonNullable<Message[Field]> extends
    | number
    | boolean
    | readonly number[]
    ? never
    : Field]-?: Type.TSchema;
};

const Text = remark("Text without names.");
const blame = { by: Text, why: Text };

export const ErrorDetails = Type.Object({
  key: Key,
  name: Name,
  job: Name,
  prefix: Prefix,
  rangeEnd: RangeEnd,
  current: KeyRecord,
  holders: Type.Array(Holder),
  members: Type.Array(Type.Object({ key: Key, waitsFor: Key })),
});

const change: Fields<WatchedChange> = {
  kind: Text,
  key: Key,
  value: Value,
  lease: Lease,
  cause: Text,
  prev: KeyRecord,
};

export const EVENT_FIELDS: { readonly [Event in PushedEvent as Event["event"]]: Fields<Event> } = {
  lost: { lease: Lease, key: Key, name: Name, reason: EndReason, ...blame },
  yield: { lease: Lease, key: Key, name: Name, ...blame },
  itemLost: { lease: Lease, name: QueueName, reason: Text },
  leaseEnded: { lease: Lease, reason: EndReason },
  membersChanged: {},
  position: { holders: Type.Array(Holder) },
  watch: { changes: Type.Array(Type.Object(change)) },
  observe: { leader: Leader },
  share: {},
  end: { error: Type.Object({ details: ErrorDetails }) },
};
