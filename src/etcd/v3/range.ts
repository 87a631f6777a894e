/**
 * Reads ranges. The node responds in pages, but etcd clients expect the whole range in one
 * response. Further pages are therefore read at the same revision, until the client's limit or the
 * end of the range is reached.
 */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import { LIMITS } from "holdfast-protocol";
import type { Mutable } from "../../base/mutable.js";
import { ENCODED_PARTS, type RpcCall, type WithParts } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import { runSteps, sorted } from "../steps.js";
import type { Backend } from "./backend.js";
import { JSON_COPIES, RECORD_HEAP_BYTES } from "./collected-pages.js";
import { ERRORS } from "./errors.js";
import { Lists } from "./long-lists.js";
import type { Message, Reply } from "./messages.js";
import { keyValueOf, numberOf, safeNumberOf, spanOf } from "./values.js";

type Request = Message<"RangeRequest">;
type Params = ParamsOf<"kv.range">;
type Page = ResultOf<"kv.range">;
type ListedRecord = Page["records"][number];

const SORT_BY = ["key", "version", "createRevision", "modRevision", "value"] as const;
const DESCEND = 2;
/**
 * The maximum number of attempts at a read. A read must start over if its revision is compacted
 * between pages.
 */
const ATTEMPTS = 5;

/** Returns the error for an invalid request, and otherwise null. */
export function rangeProblem({ key, sort_order, sort_target }: Request): RpcError | null {
  if (key.length === 0) return ERRORS.emptyKey();
  return sort_order > 2 || sort_target > 4 ? ERRORS.invalidSort() : null;
}

/** Converts the request to the node's parameters, without its limit and consistency. */
export function stepParams(request: Request): Mutable<Omit<Params, "consistency">> {
  const params: Mutable<Omit<Params, "consistency">> = spanOf(request);
  const sortBy = SORT_BY[request.sort_target] ?? "key";
  const revision = safeNumberOf(request.revision);
  if (request.sort_order === DESCEND) params.order = "descend";
  if (sortBy !== "key") params.sortBy = sortBy;
  if (request.keys_only) params.keysOnly = true;
  if (request.count_only) params.countOnly = true;
  if (revision > 0) params.revision = revision;
  for (const [name, field] of BOUNDS) {
    const bound = safeNumberOf(request[field]);
    if (bound === 0) continue;
    // A negative minimum excludes nothing, and a negative maximum excludes everything.
    params[name] = Math.max(0, bound);
    // etcd counts all keys of a range, regardless of the revision filters.
    params.countAll = true;
  }
  return params;
}

/** Like `stepParams`, but includes the consistency. */
export function rangeParams(request: Request): Params {
  const params = stepParams(request);
  return request.serializable ? { consistency: "serializable", ...params } : params;
}

const BOUNDS = [
  ["minModRevision", "min_mod_revision"],
  ["maxModRevision", "max_mod_revision"],
  ["minCreateRevision", "min_create_revision"],
  ["maxCreateRevision", "max_create_revision"],
] as const;

/** A limit of 0 or less means no limit. */
export const limitOf = ({ limit }: Request): number => {
  const max = numberOf(limit);
  return max > 0 ? max : Number.POSITIVE_INFINITY;
};

export async function range(
  backend: Backend,
  request: Request,
  call: RpcCall,
): Promise<Reply<"RangeResponse"> & WithParts> {
  const problem = rangeProblem(request);
  if (problem !== null) throw problem;
  const params = rangeParams(request);
  const limit = limitOf(request);
  const isInKeyOrder =
    !isOneKey(params) && params.countOnly !== true && params.sortBy === undefined;
  if (isInKeyOrder && call.encodePart !== undefined) {
    const read = () => encodedRange(backend, params, limit, call as Required<RpcCall>);
    return params.revision === undefined ? retryingCompacted(read) : read();
  }
  const found = await completeRange(backend, params, limit, call);
  const lists = new Lists();
  const reply = rangeReply(backend.header(found.revision), found, lists);
  return lists.finish(backend, call, "RangeResponse", reply);
}

/** Encodes each page when it has been read, so that no step and no heap holds the whole range. */
async function encodedRange(
  backend: Backend,
  params: Params,
  limit: number,
  call: Required<RpcCall>,
): Promise<Reply<"RangeResponse"> & WithParts> {
  const first = await firstPage(backend, params, limit, call);
  const header = backend.header(first.revision);
  if (!first.more || first.records.length >= limit) return rangeReply(header, first);
  const parts: Uint8Array[] = [];
  const more = await eachPage(backend, params, { first, limit }, call, records => {
    const part = call.encodePart({ kvs: records.map(keyValueOf) });
    backend.pages.add(call, part.length, true);
    parts.push(part);
  });
  return { ...rangeReply(header, { ...first, records: [], more }), [ENCODED_PARTS]: parts };
}

export function rangeReply(
  header: Reply<"ResponseHeader">,
  { records, more, count }: Omit<Page, "revision">,
  lists: Lists | null = null,
): Reply<"RangeResponse"> {
  const reply: Mutable<Reply<"RangeResponse">> = { header, count };
  if (records.length > 0)
    reply.kvs = lists?.of(records, keyValueOf, bytesOfRecord) ?? records.map(keyValueOf);
  if (more) reply.more = true;
  return reply;
}

const bytesOfRecord = ({ key, value = "" }: ListedRecord): number => key.length + value.length;

export const isOneKey = ({ key, rangeEnd, toEnd }: Params): boolean =>
  key !== undefined && rangeEnd === undefined && toEnd === undefined;

/** Reads a range up to `limit`, in as many pages as it takes. */
export function completeRange(
  backend: Backend,
  params: Params,
  limit: number,
  call: RpcCall,
): Promise<Page> {
  if (isOneKey(params) || params.countOnly === true) return firstPage(backend, params, limit, call);
  const read = async (): Promise<Page> => {
    if (params.sortBy === undefined) return readOn(backend, params, limit, call);
    // The node cannot continue a sorted read on a second page. If one page is not enough, the whole
    // range is read and then sorted here.
    if (limit <= LIMITS.rangeRecords) {
      const page = await firstPage(backend, params, limit, call);
      if (!page.more || page.records.length >= limit) return page;
    }
    return sortedHere(backend, params, limit, call);
  };
  return params.revision === undefined ? retryingCompacted(read) : read();
}

/** Retries `read` if its revision is compacted before all pages have been read. */
export async function retryingCompacted<Result>(read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read();
    } catch (error) {
      const isGone = error instanceof RpcError && error.code === STATUS.outOfRange;
      if (!isGone || attempt === ATTEMPTS) throw error;
    }
  }
}

export const firstPage = (
  backend: Backend,
  params: Params,
  limit: number,
  call: RpcCall,
): Promise<Page> => {
  const isOne = isOneKey(params) || params.countOnly === true;
  const max = isOne ? 1 : Math.min(limit, LIMITS.rangeRecords);
  return backend.ask(call, "kv.range", { limit: max, ...params });
};

/** Reads the next page in key order, at the revision of the first page. */
export const nextPage = (
  backend: Backend,
  params: Params,
  { first, after, left }: { readonly first: Page; readonly after: string; readonly left: number },
  call: RpcCall,
): Promise<Page> =>
  backend.ask(call, "kv.range", {
    ...params,
    limit: Math.min(left, LIMITS.rangeRecords),
    after,
    revision: params.revision ?? first.revision,
    consistency: "serializable",
  });

/** Reads all pages up to `limit`, in the order of keys. */
async function readOn(
  backend: Backend,
  params: Params,
  limit: number,
  call: RpcCall,
): Promise<Page> {
  const first = await firstPage(backend, params, limit, call);
  if (!first.more || first.records.length >= limit) return first;
  const all: ListedRecord[] = [];
  const copies = call.encodePart === undefined ? JSON_COPIES : 1;
  const more = await eachPage(backend, params, { first, limit }, call, records => {
    let bytes = 0;
    for (const record of records) bytes += RECORD_HEAP_BYTES + copies * bytesOfRecord(record);
    backend.pages.add(call, bytes, false);
    for (const record of records) all.push(record);
  });
  return { ...first, records: all, more };
}

/** Passes the first page and all further pages to `take`. Returns whether more records follow. */
async function eachPage(
  backend: Backend,
  params: Params,
  { first, limit }: { readonly first: Page; readonly limit: number },
  call: RpcCall,
  take: (records: readonly ListedRecord[]) => void,
): Promise<boolean> {
  let left = limit;
  for (let page = first; ; ) {
    take(page.records);
    left -= page.records.length;
    if (!page.more || left <= 0 || call.isOver) return page.more;
    const after = page.records.at(-1)?.key ?? "";
    page = await nextPage(backend, params, { first, after, left }, call);
  }
}

async function sortedHere(
  backend: Backend,
  params: Params,
  limit: number,
  call: RpcCall,
): Promise<Page> {
  const { sortBy = "key", order, keysOnly, ...unsorted } = params;
  const isByValue = sortBy === "value";
  const asked: Params = { ...unsorted, ...(keysOnly === true && !isByValue ? { keysOnly } : {}) };
  const all = await readOn(backend, asked, Number.POSITIVE_INFINITY, call);
  const sign = order === "descend" ? -1 : 1;
  const inOrder = sorted(all.records, (a, b) => sign * compare(a[sortBy] ?? "", b[sortBy] ?? ""));
  const records = (await runSteps(backend.context, call, inOrder)).slice(0, limit);
  return {
    ...all,
    records: keysOnly === true && isByValue ? records.map(withoutValue) : records,
    more: all.records.length > limit,
  };
}

const compare = (a: string | number, b: string | number): number => (a < b ? -1 : a > b ? 1 : 0);

const withoutValue = (record: ListedRecord): ListedRecord => ({ ...record, value: "" });
