/**
 * Serves `GET /v2/keys/…?wait=true`. The headers are sent immediately, and the event follows as the
 * body. With `stream=true`, each line is one event. Blank lines keep proxies from closing an idle
 * connection.
 *
 * The changes come from two watches: one on the key, and one on the keys below that key. Events
 * must be sent in revision order, so an event is held back until both watches have reached the
 * event's revision.
 */

import type { FastifyReply } from "fastify";
import type { ParamsOf, PushedEvent, WatchedChange } from "holdfast-protocol";
import type { ApiContext } from "../../api/context.js";
import { callContextOf, identify } from "../../api/http/identity.js";
import { sourceOf } from "../../api/http/socket.js";
import { Backlog } from "../../api/overload/backlog.js";
import type { Cancel } from "../../base/ports.js";
import type { Connection, Failure } from "../../replica/coordinator/index.js";
import { V2Error, v2ErrorOf } from "./errors.js";
import { eventLine } from "./event-line.js";
import { type EventOptions, eventsOf, watchedSpans } from "./events.js";
import type { KeyRequest } from "./form.js";
import { expirationsOf } from "./read.js";

const LINE_EVERY_MS = 30_000;
/** The delay before checking again while a watch is lagging. */
const RECHECK_MS = 10;
/** The lowest revision that a change can have. */
const FIRST_REVISION = 2;

export interface WaitOwner {
  readonly headers: (index: number) => Readonly<Record<string, string>>;
  readonly fail: (error: V2Error) => void;
}

export class KeyWait {
  readonly #context: ApiContext;
  readonly #request: KeyRequest;
  readonly #reply: FastifyReply;
  readonly #owner: WaitOwner;
  readonly #connection: Connection;
  readonly #backlog: Backlog;
  /** Changes not sent yet, by revision. */
  readonly #changes = new Map<number, readonly WatchedChange[]>();
  /** The revision at which the wait began, or null if it has not begun. */
  #beganAt: number | null = null;
  #isOver = false;
  #isLooking = false;
  #hasPadding = false;
  #cancelLine: Cancel = () => {};
  #cancelLook: Cancel = () => {};

  constructor(context: ApiContext, request: KeyRequest, reply: FastifyReply, owner: WaitOwner) {
    this.#context = context;
    this.#request = request;
    this.#reply = reply;
    this.#owner = owner;
    this.#connection = context.coordinator.connect(event => this.#received(event));
    this.#backlog = new Backlog(context, {
      account: sourceOf(reply.request.raw).account,
      bufferedBytes: () => reply.raw.writableLength,
      hold: () => this.#connection.holdStreams(),
      resume: () => {
        this.#connection.resumeStreams();
        this.#look();
      },
      cut: () => void reply.raw.destroy(),
    });
  }

  start(): void {
    const { path, recursive, waitIndex } = this.#request;
    const spans = [...watchedSpans(path, recursive)];
    const from = waitIndex === 0 ? 0 : Math.min(Math.max(waitIndex, FIRST_REVISION), 2 ** 53 - 1);
    identify(this.#context, this.#reply.request, () => {
      if (!this.#isOver) this.#watch(spans, from);
    });
  }

  /** Closes the wait when the node stops. Clients retry after an empty response. */
  end(): void {
    if (this.#isOver) return;
    if (this.#beganAt === null)
      this.#owner.fail(new V2Error("internal", "etcdserver: server stopped"));
    else if (this.#hasPadding) this.#reply.raw.destroy();
    else this.#reply.raw.end();
    this.close();
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelLine();
    this.#cancelLook();
    this.#backlog.end();
    this.#connection.close(false);
  }

  /**
   * Starts the watches one after the other, because the first watch's response determines the
   * revision at which the second watch must begin.
   */
  #watch(spans: ReturnType<typeof watchedSpans>, from: number): void {
    const [span, ...others] = spans;
    if (span === undefined) return;
    const id = spans.length;
    const params: ParamsOf<"watch.start"> = { ...span, prev: true, ...(from > 0 ? { from } : {}) };
    const context = { ...callContextOf(this.#reply.request), id };
    this.#connection.call("watch.start", params, context, outcome => {
      if (this.#isOver) return;
      if (!outcome.ok) {
        this.#failed(outcome.failure);
        return;
      }
      const { revision } = outcome.result;
      if (others.length > 0) this.#watch(others, from > 0 ? from : revision + 1);
      else this.#begin(revision);
    });
  }

  #failed(failure: Failure): void {
    if (this.#isOver) return;
    if (this.#beganAt !== null) {
      this.end();
      return;
    }
    this.#owner.fail(waitError(failure, this.#request.waitIndex, this.#context));
    this.close();
  }

  #begin(revision: number): void {
    this.#beganAt = revision;
    this.#reply.hijack();
    const shared = this.#reply.getHeaders() as Record<string, string>;
    const { raw } = this.#reply;
    raw.writeHead(200, { ...shared, ...this.#owner.headers(revision), "x-accel-buffering": "no" });
    raw.flushHeaders();
    this.#padding();
    this.#look();
  }

  #padding(): void {
    this.#cancelLine = this.#context.clock.after(LINE_EVERY_MS, () => {
      if (!this.#backlog.held) {
        this.#write("\n");
        this.#hasPadding = true;
      }
      this.#padding();
    });
  }

  #received(event: PushedEvent): void {
    if (this.#isOver) return;
    if (event.event === "end") {
      if (event.error === undefined) this.end();
      else this.#failed(event.error);
    } else if (event.event === "watch" && event.changes.length > 0) {
      const { revision, changes } = event;
      this.#changes.set(revision, this.#changes.get(revision)?.concat(changes) ?? changes);
      this.#look();
    }
  }

  /**
   * Sends the changes up to the revision that all watches have reached. Changes are sent even while
   * the watches are still catching up. If they were held back until then, each waiting request
   * would accumulate its own copy of the history.
   */
  #look(): void {
    const isBusy = this.#beganAt === null || this.#isLooking || this.#isOver;
    if (isBusy || this.#changes.size === 0) return;
    this.#isLooking = true;
    this.#connection.watchProgress((_, delivered) => {
      this.#isLooking = false;
      if (this.#isOver || this.#backlog.held) return;
      this.#cancelLook();
      if ([...this.#changes.keys()].some(one => one <= delivered)) this.#askTimes(delivered);
      else this.#cancelLook = this.#context.clock.after(RECHECK_MS, () => this.#look());
    });
  }

  /** Looks up the remaining TTLs, which are included in events for keys that have a lease. */
  #askTimes(upTo: number): void {
    const { clock } = this.#context;
    const leases = [...this.#changes.values()].flat().flatMap(({ lease }) => lease ?? []);
    if (leases.length === 0) {
      this.#send(upTo, expirationsOf([], 0));
      return;
    }
    this.#isLooking = true;
    this.#connection.leaseStatuses([...new Set(leases)], statuses => {
      this.#isLooking = false;
      if (!this.#isOver) this.#send(upTo, expirationsOf(statuses, clock.wallMs()));
    });
  }

  #send(upTo: number, expirationOf: EventOptions["expirationOf"]): void {
    const { path, stream } = this.#request;
    const revisions = [...this.#changes.keys()].filter(one => one <= upTo).sort((a, b) => a - b);
    for (const revision of revisions) {
      const changes = this.#changes.get(revision) ?? [];
      this.#changes.delete(revision);
      const showsHidden = revision <= (this.#beganAt ?? 0);
      const events = eventsOf(changes, { path, showsHidden, expirationOf });
      if (events.length === 0) continue;
      const lines = (stream ? events : events.slice(0, 1)).map(eventLine);
      if (lines.every(line => typeof line === "string")) this.#write(lines.join(""));
      else for (const line of lines) this.#write(line);
      if (stream) continue;
      this.#reply.raw.end();
      this.close();
      return;
    }
    this.#look();
  }

  #write(text: string | Buffer): void {
    this.#reply.raw.write(text, () => this.#backlog.drained());
    this.#backlog.sent();
  }
}

function waitError(failure: Failure, asked: number, { coordinator }: ApiContext): V2Error {
  const { code, details } = failure;
  if (code !== "HISTORY_GONE") return v2ErrorOf(failure);
  const oldest = details?.["oldestRevision"];
  const why = `the requested history has been cleared [${String(oldest)}/${asked}]`;
  return new V2Error("historyCleared", why, coordinator.position().revision);
}
