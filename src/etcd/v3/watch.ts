/**
 * `etcdserverpb.Watch`, which multiplexes any number of watches over one stream.
 *
 * Clients resume after the revision in the last response's header. The header must therefore carry
 * the revision of the events. If it carried the node's newest revision, a resuming client would
 * skip the events in between.
 */

import type { EndEvent, PushedEvent, WatchEvent } from "holdfast-protocol";
import { CALL_BYTES, NO_MEMORY } from "../../api/overload/memory.js";
import type { Call, Connection, Failure } from "../../replica/coordinator/index.js";
import { CallCharge } from "../../transport/memory/account.js";
import type { Method, RequestReader, RpcStream } from "../grpc/method.js";
import { RequestWindow } from "../grpc/request-window.js";
import type { Backend } from "./backend.js";
import { endOfStream, errorOf } from "./errors.js";
import type { Message, Reply } from "./messages.js";
import { streaming } from "./service.js";
import { byteString, bytesOf, numberOf, type Span, safeNumberOf, spanOf } from "./values.js";
import { EventResponses, withWatchId } from "./watch-events.js";

type Create = Message<"WatchCreateRequest">;

/** The watch id of a response that belongs to no watch. */
const NO_WATCH = -1;
const [NO_PUTS, NO_DELETES] = [0, 1];
/**
 * The first and the maximum retry delay for a progress request that cannot be answered yet. The
 * delay doubles with each retry.
 */
const [PROGRESS_AGAIN_MS, MAX_PROGRESS_DELAY_MS] = [20, 5_000];

interface Watch {
  readonly id: number;
  readonly call: Call;
  /** Changes up to and including this revision are omitted. */
  readonly after: number;
  readonly progress: boolean;
  readonly takesFragments: boolean;
  /** The amount that the watch is charged with. */
  readonly bytes: number;
}

export function watchService(backend: Backend): ReadonlyMap<string, Method> {
  const events = new EventResponses(backend);
  const watch = streaming(
    "WatchRequest",
    "WatchResponse",
    stream => new WatchSession(backend, events, stream),
  );
  return new Map<string, Method>([["Watch", watch]]);
}

class WatchSession implements RequestReader<Message<"WatchRequest">> {
  readonly #backend: Backend;
  readonly #stream: RpcStream<Reply<"WatchResponse">>;
  readonly #connection: Connection;
  /** The watches, keyed by their call id in the coordinator. */
  readonly #watches = new Map<number, Watch>();
  readonly #numbers = new Map<number, number>();
  readonly #events: EventResponses;
  /** Counts the watches that are still starting and the progress requests that are unanswered. */
  readonly #inProgress: RequestWindow;
  #lastNumber = 0;
  #nextId = 0;

  constructor(backend: Backend, events: EventResponses, stream: RpcStream<Reply<"WatchResponse">>) {
    this.#backend = backend;
    this.#stream = stream;
    this.#inProgress = new RequestWindow(stream);
    this.#events = events;
    this.#connection = backend.context.coordinator.connect(event => this.#received(event));
    stream.onDrain(() => this.#connection.resumeStreams());
    stream.whenOver(() => {
      this.#connection.close(false);
      for (const number of this.#watches.keys()) this.#forget(number);
    });
  }

  message(request: Message<"WatchRequest">): void {
    if (request.create_request !== null) this.#create(request.create_request);
    else if (request.cancel_request !== null)
      this.#cancel(numberOf(request.cancel_request.watch_id));
    else if (request.progress_request !== null) this.#progress();
  }

  /**
   * Answers a progress request once all watches are up to date. A newly created watch is not up to
   * date yet, so the response may be delayed.
   */
  #progress(againMs = PROGRESS_AGAIN_MS): void {
    if (againMs === PROGRESS_AGAIN_MS) this.#inProgress.begin();
    this.#connection.watchProgress(revision => {
      if (revision === null) {
        this.#askLater(againMs);
        return;
      }
      this.#inProgress.end();
      this.#send(revision, { watch_id: NO_WATCH });
    });
  }

  #askLater(afterMs: number): void {
    const { clock } = this.#backend.context;
    const next = Math.min(2 * afterMs, MAX_PROGRESS_DELAY_MS);
    clock.after(afterMs, () => {
      if (!this.#stream.isOver) this.#progress(next);
    });
  }

  /**
   * The watches stay open after the client has finished sending, because over HTTP/1.1 a client
   * sends one request and then only reads.
   */
  end(): void {}

  #send(revision: number, response: Reply<"WatchResponse">): void {
    this.#write({ header: this.#backend.header(revision), ...response });
  }

  #write(response: Reply<"WatchResponse">): void {
    if (!this.#stream.send(response)) this.#connection.holdStreams();
  }

  #create(request: Create): void {
    const { revision } = this.#backend.position;
    const span = spanOfWatch(request);
    const wanted = numberOf(request.watch_id);
    if (span === null) this.#refuse(revision, "mvcc: watcher range is empty");
    else if (wanted !== 0 && this.#numbers.has(wanted))
      this.#refuse(revision, "mvcc: duplicate watch ID provided on the WatchStream");
    else if (this.#stream.source.account.admits(bytesOfWatch(request), "lasting"))
      this.#start(request, span, wanted === 0 ? this.#freeId() : wanted, revision);
    else this.#refuse(revision, NO_MEMORY.message);
  }

  #start(request: Create, span: Span, id: number, revision: number): void {
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    const start = safeNumberOf(request.start_revision);
    // If the request has no start revision, the watch starts at this node's current revision,
    // without asking the leader. The changes of that revision itself are then filtered out.
    const params = { from: start > 0 ? start : revision, ...optionsOf(request), ...span };
    const { caller, source } = this.#stream;
    const bytes = bytesOfWatch(request);
    const memory = new CallCharge(source.account, bytes);
    const known = caller === null ? {} : { caller };
    const context = { id: number, splitsEvents: true, takesBatches: true, memory, ...known };
    this.#inProgress.begin();
    const call = this.#connection.call("watch.start", params, context, outcome => {
      this.#inProgress.end();
      if (outcome.ok) this.#send(start > 0 ? outcome.result.revision : revision, created(id));
      else this.#failed(number, id, outcome.failure);
    });
    source.account.charge(bytes);
    this.#watches.set(number, {
      id,
      bytes,
      call,
      after: start > 0 ? start - 1 : revision,
      progress: request.progress_notify,
      takesFragments: request.fragment,
    });
    this.#numbers.set(id, number);
  }

  #freeId(): number {
    while (this.#numbers.has(this.#nextId)) this.#nextId += 1;
    this.#nextId += 1;
    return this.#nextId - 1;
  }

  #refuse(revision: number, reason: string): void {
    const refused = { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: reason };
    this.#send(revision, refused);
  }

  #failed(number: number, id: number, failure: Failure): void {
    const { revision } = this.#backend.position;
    this.#forget(number);
    if (failure.code === "CANCELLED") this.#send(revision, { ...named(id), canceled: true });
    else if (failure.code === "HISTORY_GONE") {
      this.#send(revision, created(id));
      this.#send(revision, compacted(id, failure));
    } else if (isOfNode(failure)) this.#stream.end(endOfStream(errorOf(failure)));
    else this.#refuse(revision, errorOf(failure).message);
  }

  #cancel(id: number): void {
    const number = this.#numbers.get(id);
    if (number !== undefined) this.#watches.get(number)?.call.cancel();
  }

  #forget(number: number): void {
    const watch = this.#watches.get(number);
    this.#watches.delete(number);
    if (watch === undefined) return;
    this.#numbers.delete(watch.id);
    this.#stream.source.account.charge(-watch.bytes);
  }

  #received(event: PushedEvent): void {
    if (event.event === "watch") this.#changed(event);
    else if (event.event === "end") this.#ended(event);
  }

  #changed({ id: number, revision, changes }: WatchEvent): void {
    const watch = this.#watches.get(number);
    if (watch === undefined || revision <= watch.after) return;
    const { id, after, takesFragments } = watch;
    const [first] = changes;
    if (first === undefined) {
      if (watch.progress) this.#send(revision, named(id));
      return;
    }
    const wanted =
      first.modRevision > after ? changes : changes.filter(one => one.modRevision > after);
    for (const response of this.#events.of(this.#stream, revision, wanted, takesFragments))
      this.#write(withWatchId(response, id));
  }

  #ended({ id: number, error }: EndEvent): void {
    const watch = this.#watches.get(number);
    if (watch === undefined) return;
    this.#forget(number);
    const { revision } = this.#backend.position;
    if (error === undefined) this.#send(revision, { ...named(watch.id), canceled: true });
    else if (error.code === "HISTORY_GONE") this.#send(revision, compacted(watch.id, error));
    else if (error.code === "PERMISSION_DENIED")
      this.#send(revision, {
        ...named(watch.id),
        canceled: true,
        cancel_reason: errorOf(error).message,
      });
    // Fail the whole stream instead of cancelling this watch. A client does not restart a cancelled
    // watch, but it resumes all of its watches after a stream fails.
    else this.#stream.end(endOfStream(isOfNode(error) ? errorOf(error) : null));
  }
}

const bytesOfWatch = ({ key, range_end }: Create): number =>
  CALL_BYTES + key.length + range_end.length;

const named = (id: number): Reply<"WatchResponse"> => (id === 0 ? {} : { watch_id: id });

const created = (id: number): Reply<"WatchResponse"> => ({ created: true, ...named(id) });

/** Creates the response for a watch that needs changes that have been compacted. */
function compacted(id: number, { details }: Failure): Reply<"WatchResponse"> {
  const { oldestRevision } = (details ?? {}) as { readonly oldestRevision?: number };
  // Never send a compact revision of 0, because the response would look like an ordinary
  // cancellation.
  return { ...named(id), canceled: true, compact_revision: oldestRevision ?? 1 };
}

/** Whether the client can resume the watch on another node, or later on this node. */
const isOfNode = ({ code }: Failure): boolean =>
  code === "SHUTTING_DOWN" || code === "UNAVAILABLE" || code === "NO_QUORUM";

/** Returns null if the range is empty. */
function spanOfWatch({ key, range_end }: Create): Span | null {
  // The smallest key is a single zero byte.
  const from = key.length === 0 ? bytesOf("\0") : key;
  const end = byteString(range_end);
  if (end !== "" && end !== "\0" && end <= byteString(from)) return null;
  return spanOf({ key: from, range_end });
}

function optionsOf({ filters, prev_kv }: Create) {
  const kinds = [
    ...(filters.includes(NO_PUTS) ? [] : ["put" as const]),
    ...(filters.includes(NO_DELETES) ? [] : ["delete" as const]),
  ];
  return { ...(kinds.length === 2 ? {} : { kinds }), ...(prev_kv ? { prev: true } : {}) };
}
