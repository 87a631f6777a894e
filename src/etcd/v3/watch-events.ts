/**
 * Batches the events of the watches on one stream. All events that a watch receives in one
 * event-loop iteration are sent as one message, if they fit. Batching matters because a client that
 * is catching up receives thousands of revisions at a time.
 */
import type { WatchedChange } from "holdfast-protocol";
import type { Reply } from "./messages.js";
import { bytesOf, keyValueOf } from "./values.js";

type Event = Reply<"Event">;

/**
 * The maximum message size, which is the same as in etcd. A revision that exceeds the limit is
 * split only if the client accepts fragments, and is otherwise sent whole.
 */
const MESSAGE_BYTES = 1.5 * 1024 * 1024;
/** The overhead that is counted for each event, in addition to its keys and values. */
const EVENT_BYTES = 64;

export interface Receiver {
  readonly takesFragments: boolean;
}

interface Batch {
  revision: number;
  events: Event[];
  bytes: number;
}

/**
 * Sends a batch of events. The revision is that of the last event, and clients resume after that
 * revision.
 */
export type SendEvents<Watch> = (
  watch: Watch,
  revision: number,
  response: Reply<"WatchResponse">,
) => void;

export class EventBatches<Watch extends Receiver> {
  readonly #send: SendEvents<Watch>;
  readonly #batches = new Map<Watch, Batch>();

  constructor(send: SendEvents<Watch>) {
    this.#send = send;
  }

  /** Adds all changes of one revision that match a watch. */
  add(watch: Watch, revision: number, changes: readonly WatchedChange[]): void {
    // The node delivers all events of this iteration before the microtask runs, so one flush sends
    // them all.
    if (this.#batches.size === 0) queueMicrotask(() => this.flush());
    let bytes = 0;
    for (const change of changes) bytes += sizeOf(change);
    let batch = this.#batches.get(watch);
    if (batch !== undefined && batch.bytes + bytes > MESSAGE_BYTES) {
      this.#sendBatch(watch, batch);
      batch = undefined;
    }
    if (batch === undefined) {
      batch = { revision, events: [], bytes: 0 };
      this.#batches.set(watch, batch);
    }
    batch.revision = revision;
    batch.bytes += bytes;
    for (const change of changes) batch.events.push(eventOf(change));
  }

  /** Sends all pending events. Must be called before any other message about a watch is sent. */
  flush(): void {
    const batches = [...this.#batches];
    this.#batches.clear();
    for (const [watch, batch] of batches) this.#sendBatch(watch, batch);
  }

  #sendBatch(watch: Watch, { revision, events, bytes }: Batch): void {
    const parts = watch.takesFragments && bytes > MESSAGE_BYTES ? fragmentsOf(events) : [events];
    parts.forEach((part, at) => {
      const isLast = at === parts.length - 1;
      this.#send(watch, revision, { events: part, ...(isLast ? {} : { fragment: true }) });
    });
  }
}

const sizeOf = ({ key, value = "", prev }: WatchedChange): number =>
  EVENT_BYTES +
  key.length +
  value.length +
  (prev === undefined ? 0 : key.length + prev.value.length);

const sizeOfEvent = ({ kv, prev_kv }: Event): number =>
  EVENT_BYTES +
  (kv?.value?.length ?? 0) +
  (prev_kv?.value?.length ?? 0) +
  2 * (kv?.key?.length ?? 0);

/** Splits events into fragments that fit into a message. A single event is never split. */
function fragmentsOf(events: readonly Event[]): readonly (readonly Event[])[] {
  const parts: Event[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    const size = sizeOfEvent(event);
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
  const former = prev === undefined ? {} : { prev_kv: keyValueOf(prev) };
  if (kind === "put") return { kv: keyValueOf(change), ...former };
  return { type: 1, kv: { key: bytesOf(key), mod_revision: modRevision }, ...former };
}
