/** Stores live and ended leases in a snapshot. */

import type { Reader, Writer } from "../../../base/codec.js";
import { END_REASONS } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import {
  ITEM,
  readLabels,
  readText,
  readWord,
  writeLabels,
  writeWord,
} from "../../kernel/snapshot/format.js";
import type { Section } from "../../kernel/snapshot/section.js";
import { leaseBytes } from "../budget/size.js";
import { EndedLease, Lease, sinceIndexOf } from "./lease.js";

/** The bits of a lease's flags. */
const RESTORED = 1;
const LENGTHENED = 2;

function writeLease(into: Writer, lease: Lease, format: number, sinceIndex: number): void {
  into.string(lease.id);
  into.count(lease.ttlMs);
  into.string(lease.owner);
  writeLabels(into, lease.labels);
  into.string(lease.belongsTo);
  into.count(sinceIndex);
  if (format >= SINCE.users) into.count(lease.user);
  if (format >= SINCE.recordedRestores)
    into.count((lease.isRestored ? RESTORED : 0) | (lease.isLengthened ? LENGTHENED : 0));
}

function readLease(from: Reader, format: number): Lease {
  const fields = {
    id: readText(from, "lease"),
    ttlMs: from.count("ttlMs"),
    owner: readText(from, "owner"),
    labels: readLabels(from),
    belongsTo: readText(from, "belongsTo"),
    sinceIndex: from.count("sinceIndex"),
    user: format < SINCE.users ? 0 : from.count("user"),
  };
  const flags = format < SINCE.recordedRestores ? 0 : from.count("flags");
  const isRestored = (flags & RESTORED) !== 0;
  return new Lease({ ...fields, isRestored, isLengthened: (flags & LENGTHENED) !== 0 });
}

function writeEndedLease(into: Writer, ended: EndedLease): void {
  into.string(ended.id);
  writeWord(into, END_REASONS, ended.reason);
  into.count(ended.endedMs);
}

function readEndedLease(from: Reader): EndedLease {
  const id = readText(from, "lease");
  const reason = readWord(from, END_REASONS, "reason");
  return new EndedLease(id, reason, from.count("endedMs"));
}

export const LEASES: Section = {
  parts: ({ leases, kv, entryFormat }, out) => {
    const records = kv.clone();
    const write = (into: Writer, lease: Lease): void =>
      writeLease(into, lease, entryFormat, sinceIndexOf(lease, records));
    return [out.all(leases, ITEM.lease, write)];
  },
  load: state => ({
    [ITEM.lease]: from => {
      const lease = readLease(from, state.entryFormat);
      state.leases.set(lease.id, lease);
      state.bytes += leaseBytes(lease);
    },
  }),
};

export const ENDED_LEASES: Section = {
  parts: ({ endedLeases }, out) => [
    out.queue(endedLeases.walk(), ITEM.endedLease, writeEndedLease),
  ],
  load: ({ endedLeases }) => ({
    [ITEM.endedLease]: from => endedLeases.push(readEndedLease(from)),
  }),
};
