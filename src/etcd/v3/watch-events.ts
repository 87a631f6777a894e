/**
 * Converts the changes that a watch receives to responses. The node passes the same list to watches
 * that receive the same changes, so over gRPC each list is converted and encoded only once.
 */
import type { WatchedChange } from "holdfast-protocol";
import { ENCODED_PARTS, type RpcCall, type WithParts } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import type { Reply } from "./messages.js";
import { keyValueOf } from "./values.js";

type Event = Reply<"Event">;
type Response = Reply<"WatchResponse"> & WithParts;

/**
 * The maximum message size, which is the same as in etcd. A revision that exceeds the limit is
 * split only if the client accepts fragments, and is otherwise sent whole.
 */
const MESSAGE_BYTES = 1.5 * 1024 * 1024;
/** The overhead that is counted for each event, in addition to its keys and values. */
const EVENT_BYTES = 64;

export class EventResponses {
  readonly #backend: Backend;
  /** The encoded responses. An entry lasts only as long as the node refers to its list. */
  readonly #whole = new WeakMap<readonly WatchedChange[], readonly Response[]>();
  readonly #fragmented = new WeakMap<readonly WatchedChange[], readonly Response[]>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /**
   * Returns the responses without a watch id. `revision` is that of the last change, and clients
   * resume after that revision.
   */
  of(
    call: RpcCall,
    revision: number,
    changes: readonly WatchedChange[],
    takesFragments: boolean,
  ): readonly Response[] {
    if (call.encodePart === undefined) return this.#convert(revision, changes, takesFragments);
    const known = takesFragments ? this.#fragmented : this.#whole;
    const found = known.get(changes);
    if (found !== undefined) return found;
    const encoded: Response[] = [];
    for (const response of this.#convert(revision, changes, takesFragments))
      encoded.push({ [ENCODED_PARTS]: [call.encodePart(response)] });
    known.set(changes, encoded);
    return encoded;
  }

  #convert(revision: number, changes: readonly WatchedChange[], takesFragments: boolean) {
    const header = this.#backend.header(revision);
    const all = changes.map(eventOf);
    const parts = takesFragments ? fragmentsOf(all) : [all];
    return parts.map(
      (events, at): Response =>
        at === parts.length - 1 ? { header, events } : { header, events, fragment: true },
    );
  }
}

/** Runs for every watch. Spreading an object that has a symbol as a key would be slow. */
export function withWatchId(response: Response, id: number): Response {
  if (id === 0) return response;
  const parts = response[ENCODED_PARTS];
  return parts === undefined
    ? { watch_id: id, ...response }
    : { watch_id: id, [ENCODED_PARTS]: parts };
}

const sizeOf = (record: Event["kv"]): number =>
  (record?.key?.length ?? 0) + (record?.value?.length ?? 0);

/** Splits events into fragments that fit into a message. A single event is never split. */
function fragmentsOf(events: readonly Event[]): readonly (readonly Event[])[] {
  const parts: Event[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    const size = EVENT_BYTES + sizeOf(event.kv) + sizeOf(event.prev_kv);
    if (bytes > 0 && bytes + size > MESSAGE_BYTES) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(event);
    bytes += size;
  }
  return parts;
}

/** Converts a change to an event. For a deletion, etcd reports only the key and its revision. */
function eventOf(change: WatchedChange): Event {
  const { kind, key, modRevision, prev } = change;
  const event: Event =
    kind === "put"
      ? { kv: keyValueOf(change) }
      : { type: 1, kv: { key, mod_revision: modRevision } };
  return prev === undefined ? event : { ...event, prev_kv: keyValueOf(prev) };
}
