/**
 * `RangeStream` sends a range in parts, for clients that do not want to hold the whole range in
 * memory. All parts are read at one revision. The last part has the header and the count, so
 * merging the parts yields the response that `Range` would return.
 */
import type { ResultOf } from "holdfast-protocol";
import { AssertionError } from "../../base/assert.js";
import type { Method, RpcStream } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import type { Message, Reply } from "./messages.js";
import { firstPage, limitOf, nextPage, rangeParams, rangeProblem } from "./range.js";
import { streaming } from "./service.js";
import { keyValueOf } from "./values.js";

type Request = Message<"RangeRequest">;
type Part = Reply<"RangeStreamResponse">;
type Records = ResultOf<"kv.range">["records"];

/**
 * The size limits of one part. Encoding this many records takes about a millisecond, and most
 * clients reject messages over 4 MiB.
 */
const PART_RECORDS = 1_000;
const PART_BYTES = 1024 * 1024;

const [NONE, ASCEND] = [0, 1];
const BY_KEY = 0;

const unsupported = (what: string): RpcError =>
  new RpcError(STATUS.unimplemented, `RangeStream does not support ${what}`);

function problemOf(request: Request): RpcError | null {
  const problem = rangeProblem(request);
  if (problem !== null) return problem;
  const { sort_order, sort_target } = request;
  if (sort_order !== NONE && !(sort_order === ASCEND && sort_target === BY_KEY))
    return unsupported("custom sort orders");
  const { min_mod_revision, max_mod_revision, min_create_revision, max_create_revision } = request;
  const bounds = [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision];
  return bounds.some(({ low, high }) => low !== 0 || high !== 0)
    ? unsupported("revision filters")
    : null;
}

export const rangeStream = (backend: Backend): Method =>
  streaming("RangeRequest", "RangeStreamResponse", stream => {
    let isBegun = false;
    return {
      message(request) {
        if (isBegun)
          throw new RpcError(STATUS.internal, "too many requests: the method takes only one");
        isBegun = true;
        const problem = problemOf(request);
        if (problem !== null) throw problem;
        new RangeSender(backend, stream).send(request);
      },
      end() {
        if (!isBegun) throw new RpcError(STATUS.internal, "missing request");
      },
    };
  });

class RangeSender {
  readonly #backend: Backend;
  readonly #stream: RpcStream<Part>;
  /** Resumes sending when the client has read the previous parts. */
  #proceed: () => void = () => {};

  constructor(backend: Backend, stream: RpcStream<Part>) {
    this.#backend = backend;
    this.#stream = stream;
    stream.onDrain(() => this.#proceed());
    stream.whenOver(() => this.#proceed());
  }

  send(request: Request): void {
    this.#sendAll(request).then(
      () => this.#stream.end(),
      (error: unknown) => {
        if (error instanceof AssertionError) throw error;
        if (error instanceof RpcError) return this.#stream.end(error);
        this.#backend.context.logger.error(
          { err: error },
          "internal error; the range stream was aborted",
        );
        this.#stream.end(new RpcError(STATUS.internal, "internal error, see the node's log"));
      },
    );
  }

  async #sendAll(request: Request): Promise<void> {
    // Without a sort order, the sort field has no effect.
    const { sortBy: _field, ...params } = rangeParams(request);
    const limit = limitOf(request);
    const first = await firstPage(this.#backend, params, limit, this.#stream);
    const header = this.#backend.header(first.revision);
    let page = first;
    let sent = 0;
    while (!this.#stream.isOver) {
      sent += page.records.length;
      const isLast = !page.more || sent >= limit;
      const last = { header, count: page.count, ...(page.more ? { more: true } : {}) };
      await this.#sendPage(page.records, isLast ? last : {});
      if (isLast) return;
      const after = page.records.at(-1)?.key ?? "";
      const left = limit - sent;
      page = await nextPage(this.#backend, params, { first, after, left }, this.#stream);
    }
  }

  /** The fields of `last` are sent with the page's last record. */
  async #sendPage(records: Records, last: Reply<"RangeResponse">): Promise<void> {
    let at = 0;
    do {
      const end = endOfPart(records, at);
      const kvs = records.slice(at, end).map(keyValueOf);
      const isEnd = end === records.length;
      const part = { range_response: { kvs, ...(isEnd ? last : {}) } };
      if (!this.#stream.send(part)) await this.#drained();
      at = end;
    } while (at < records.length && !this.#stream.isOver);
  }

  #drained(): Promise<void> {
    return new Promise(resolve => {
      this.#proceed = resolve;
      if (this.#stream.isOver) resolve();
    });
  }
}

/**
 * Returns the end index of the next part. A part holds as many records as fit, and always at least
 * one record.
 */
function endOfPart(records: Records, from: number): number {
  let bytes = 0;
  let at = from;
  while (at < records.length && at - from < PART_RECORDS) {
    const { key, value = "" } = records[at] as Records[number];
    bytes += key.length + value.length;
    if (bytes > PART_BYTES && at > from) return at;
    at += 1;
  }
  return at;
}
