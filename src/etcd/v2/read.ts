/** Reads a file, or lists a directory. */
import type { ParamsOf, ResultOf } from "holdfast-protocol";
import { LIMITS } from "holdfast-protocol";
import { RequestError } from "../../api/calls/failure.js";
import { SHARED_LIMITS } from "../../base/limits.js";
import type { LeaseStatus } from "../../replica/coordinator/index.js";
import { JSON_COPIES, RECORD_HEAP_BYTES } from "../v3/collected-pages.js";
import type { V2Backend } from "./backend.js";
import { V2Error } from "./errors.js";
import type { KeyRequest } from "./form.js";
import { directoryNode, type Expiration, expirationIn, fileNode, type V2Node } from "./node.js";
import { directoriesAbove, directoryKey, ROOT } from "./paths.js";
import { isDenied } from "./permissions.js";
import { Tree } from "./tree.js";

type Range = ResultOf<"kv.range">;
type Consistency = Pick<ParamsOf<"kv.txn">, "consistency">;

/**
 * The maximum number of attempts at a listing. All pages are read at one revision, so the listing
 * must start over if that revision is compacted.
 */
const ATTEMPTS = 5;
/** The page size for a non-recursive listing, which skips deeper keys between pages. */
const PAGE = 1_000;

export interface Found {
  readonly node: V2Node;
  readonly revision: number;
}

/** Accounts for heap that a listing keeps until it is sent, or throws if there is no room. */
export type Keep = (bytes: number, revision: number) => void;

export async function read(backend: V2Backend, request: KeyRequest, keep: Keep): Promise<Found> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await readOnce(backend, request, keep);
    } catch (error) {
      const isGone = error instanceof RequestError && error.code === "HISTORY_GONE";
      if (!isGone || attempt === ATTEMPTS) throw error;
    }
  }
}

/** With `quorum=false`, the node responds from its local state, which may be stale. */
const consistencyOf = ({ quorum }: KeyRequest): Consistency =>
  quorum === false ? { consistency: "serializable" } : {};

async function readOnce(backend: V2Backend, request: KeyRequest, keep: Keep): Promise<Found> {
  const { path, recursive } = request;
  const consistency = consistencyOf(request);
  const below = directoryKey(path);
  const limit = recursive ? LIMITS.rangeRecords : PAGE;
  const { results, revision } = await firstPage(backend, path, limit, consistency);
  const [file, first] = results.map(result => ("range" in result ? result.range : null));
  const [record] = path === ROOT ? [] : (file?.records ?? []);
  if (record !== undefined) {
    const times = await expirations(backend, record.lease === undefined ? [] : [record.lease]);
    return { node: fileNode(record, times(record.lease)), revision };
  }
  const [head] = first?.records ?? [];
  if (path !== ROOT && head === undefined)
    throw await missing(backend, path, revision, consistency);
  const tree = new Tree(path, recursive);
  if (first) await fill(backend, tree, request, first, revision, keep);
  const own = head !== undefined && head.key === below ? head.lease : undefined;
  const times = await expirations(backend, [...tree.leases(), ...(own === undefined ? [] : [own])]);
  const nodes = await backend.run(tree.nodes(times));
  if (head === undefined || path === ROOT)
    return { node: nodes.length === 0 ? { dir: true } : { dir: true, nodes }, revision };
  return { node: directoryNode(path, head, times(own), nodes), revision };
}

/**
 * Reads the file at the path and the keys below the path. If the caller lacks permission for the
 * keys below, reads only the file.
 */
async function firstPage(
  backend: V2Backend,
  path: string,
  limit: number,
  consistency: Consistency,
): Promise<ResultOf<"kv.txn">> {
  const file = { range: { key: path } };
  const below = { range: { prefix: directoryKey(path), limit } };
  try {
    return await backend.ask("kv.txn", { success: [file, below], ...consistency });
  } catch (error) {
    if (!isDenied(error)) throw error;
    return backend.ask("kv.txn", { success: [file], ...consistency });
  }
}

/** Adds the whole directory to the tree, beginning with the first page. */
async function fill(
  backend: V2Backend,
  tree: Tree,
  { path, recursive }: KeyRequest,
  first: Range,
  revision: number,
  keep: Keep,
): Promise<void> {
  const below = directoryKey(path);
  const limit = recursive ? LIMITS.rangeRecords : PAGE;
  const max = SHARED_LIMITS.maxConnectionBacklogBytes;
  let bytes = 0;
  for (let page = first; ; ) {
    let keptBytes = 0;
    let next = "";
    for (const record of page.records) {
      const size = record.key.length + (record.value?.length ?? 0);
      bytes += size;
      // A listing that is not recursive keeps one node for all keys of a subdirectory.
      if (record.key >= next) keptBytes += RECORD_HEAP_BYTES + JSON_COPIES * size;
      if (!recursive) next = behind(record.key, below);
      tree.add(record);
    }
    const last = page.records.at(-1)?.key;
    if (!page.more || last === undefined) return;
    if (bytes > max)
      throw new V2Error("internal", `the directory holds more than ${max} bytes`, revision);
    keep(keptBytes, revision);
    page = await backend.ask("kv.range", {
      key: recursive ? `${last}\0` : behind(last, below),
      rangeEnd: endOf(below),
      limit,
      revision,
      consistency: "serializable",
    });
  }
}

/**
 * Returns the key at which a non-recursive listing continues after the key `last`. If `last` is in
 * a subdirectory, the rest of that subdirectory is skipped.
 */
function behind(last: string, below: string): string {
  const slash = last.indexOf("/", below.length);
  return slash < 0 ? `${last}\0` : endOf(last.slice(0, slash + 1));
}

/** Returns the first key after all keys with this prefix, which must end in a slash. */
const endOf = (prefix: string): string => `${prefix.slice(0, -1)}0`;

/** Fetches the remaining TTLs of all leases in one call. */
async function expirations(
  backend: V2Backend,
  leases: readonly string[],
): Promise<(lease: string | undefined) => Expiration> {
  const found = leases.length === 0 ? [] : await backend.leaseStatuses(leases);
  return expirationsOf(found, backend.wallMs());
}

export function expirationsOf(
  found: readonly LeaseStatus[] | null,
  nowMs: number,
): (lease: string | undefined) => Expiration {
  const remaining = new Map(found?.map(({ lease, remainingMs }) => [lease, remainingMs]));
  return lease => {
    const remainingMs = lease === undefined ? undefined : remaining.get(lease);
    return remainingMs === undefined ? {} : expirationIn(remainingMs, nowMs);
  };
}

/**
 * Creates the error for a missing path. The error names the first ancestor that is a file or does
 * not exist.
 */
export async function missing(
  backend: V2Backend,
  path: string,
  revision: number,
  consistency: Consistency = {},
): Promise<V2Error> {
  const above = directoriesAbove(path);
  const notFound = new V2Error("keyNotFound", path, revision);
  if (above.length === 0) return notFound;
  const success = above.flatMap(one => [
    { range: { key: one, keysOnly: true } },
    { range: { prefix: directoryKey(one), limit: 1, keysOnly: true } },
  ]);
  let results: ResultOf<"kv.txn">["results"];
  try {
    ({ results } = await backend.ask("kv.txn", { success, ...consistency }));
  } catch (error) {
    if (isDenied(error)) return notFound;
    throw error;
  }
  const counts = results.map(result => ("range" in result ? result.range.records.length : 0));
  for (const [at, one] of above.entries()) {
    if ((counts[2 * at] ?? 0) > 0) return new V2Error("notDirectory", one, revision);
    if ((counts[2 * at + 1] ?? 0) === 0) return new V2Error("keyNotFound", one, revision);
  }
  return notFound;
}
