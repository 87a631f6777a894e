/** The keys that an operator may mean by a lock's name. No field contains a key's value. */
import * as Type from "typebox";
import { bytes, count, flag, Key, Lease, marked, Name, record, text } from "./fields.js";

const relatedKey = {
  key: Key,
  createRevision: count("The revision that created the key."),
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(count("The TTL of the key's lease.")),
  remainingMs: Type.Optional(
    count("The remaining TTL of the key's lease. Absent if no leader has reported it."),
  ),
  owner: Type.Optional(text("The owner of the lease, if the caller may access that lease.")),
};

// In the OpenAPI document, equal objects share the name of the first one. The title keeps this
// object from taking over a released name.
const RequestedLock = Type.Object(
  { name: Name },
  {
    title: "RequestedLock",
    description: "The lock, if the key is a lock request.",
    additionalProperties: false,
  },
);

const ExactKey = record(
  {
    ...relatedKey,
    requestFor: Type.Optional(RequestedLock),
  },
  "The key with this name.",
);

const SequencedKeys = record(
  {
    name: marked("name", bytes("The directory, without the slash that precedes the numbers.")),
    first: Type.Array(
      record({
        ...relatedKey,
        position: count("The position among all sequenced keys of the directory.", 1),
      }),
      { description: "The first 10 sequenced keys that are not lock requests, in order." },
    ),
    count: count("The number of sequenced keys that are not lock requests.", 1),
    requestCount: count("The number of sequenced keys that are lock requests."),
    more: flag("Whether the search stopped after 1,000 keys, so that the counts may be too low."),
  },
  "Present if the directory contains a sequenced key that is not a lock request.",
);

export const RelatedKeys = record(
  { exact: Type.Optional(ExactKey), sequenced: Type.Optional(SequencedKeys) },
  "Present if the name is a key or a directory of sequenced keys that the caller may read. The name is also tried without a trailing slash, and with the leading slash of etcd's v2 API.",
);
