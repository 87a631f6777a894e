/**
 * Plans the writes of etcd's v2 API as transactions. The first attempt assumes the common case, a
 * file in an existing directory, and verifies that assumption with comparisons. If a comparison
 * fails, the transaction returns the actual state. Depending on that state, the write either fails
 * or is planned again.
 */
import type { Compare, PutCause, TxnOperation } from "holdfast-protocol";
import { V2Error } from "./errors.js";
import { type Facts, parentKey } from "./facts.js";
import type { KeyRequest } from "./form.js";
import type { V2Action } from "./node.js";
import { directoriesAbove, directoryKey, ROOT } from "./paths.js";

export interface Plan {
  readonly action: V2Action;
  readonly isDirectory: boolean;
  readonly compare: readonly Compare[];
  /** Comparisons that check the path's parents. */
  readonly above: readonly Compare[];
  /** Steps that create parent directories. They run first. */
  readonly before: readonly TxnOperation[];
  /**
   * The steps of the write itself. The first previous record in their results is the `prevNode`.
   */
  readonly steps: readonly TxnOperation[];
}

/** `facts` is null in the first attempt. Throws {@link V2Error} if the write is impossible. */
export type Planner = (request: KeyRequest, facts: Facts | null) => Plan;

const exists = (key: string): Compare => ({ key, target: "version", op: ">", to: 0 });
const isAbsent = (key: string): Compare => ({ key, target: "version", op: "=", to: 0 });
/** Checks that neither the directory's own key nor any key below the directory exists. */
const isNoDirectory = (path: string): Compare => ({
  prefix: directoryKey(path),
  target: "version",
  op: "=",
  to: 0,
});

const MIN_TTL_MS = 1_000;

const ttlOf = ({ ttlSeconds }: KeyRequest): { readonly ttlMs?: number } =>
  ttlSeconds === null ? {} : { ttlMs: Math.max(MIN_TTL_MS, ttlSeconds * 1000) };

type Parents = Pick<Plan, "above" | "before">;
const NO_PARENTS: Parents = { above: [], before: [] };

/** Checks the parents of a new key, and creates those that are missing. */
function parentsOf(path: string, facts: Facts | null): Parents {
  const parent = parentKey(path);
  if (parent === null) return NO_PARENTS;
  if (facts === null || facts.hasParent) return { above: [exists(parent)], before: [] };
  if (facts.fileAbove !== null) throw new V2Error("notDirectory", facts.fileAbove, facts.revision);
  const directories = directoriesAbove(path);
  return { above: directories.map(isAbsent), before: directories.map(createIfAbsent) };
}

const createIfAbsent = (path: string): TxnOperation => {
  const key = directoryKey(path);
  return { txn: { compare: [isAbsent(key)], success: [{ put: { key, value: "" } }] } };
};

const putFile = (request: KeyRequest, cause: PutCause): TxnOperation => ({
  put: {
    key: request.path,
    ...(request.refresh ? { keepValue: true } : { value: request.value }),
    ...ttlOf(request),
    prev: true,
    cause: request.refresh ? "refresh" : cause,
  },
});

const putDirectory = (request: KeyRequest, cause: PutCause): TxnOperation => ({
  put: {
    key: directoryKey(request.path),
    value: "",
    ...(request.ttlSeconds === null ? {} : { ...ttlOf(request), directory: true }),
    prev: true,
    cause: request.refresh ? "refresh" : cause,
  },
});

/** Throws if the path does not exist. */
function checkFound({ path }: KeyRequest, facts: Facts): void {
  if (facts.file === null && facts.directory === null)
    throw new V2Error("keyNotFound", path, facts.revision);
}

const set: Planner = (request, facts) => {
  const { path, dir, refresh } = request;
  const isFile = facts !== null && facts.file !== null;
  if (facts !== null) {
    if (refresh) checkFound(request, facts);
    if (!isFile && facts.directory !== null) throw new V2Error("notFile", path, facts.revision);
  }
  const parents = parentsOf(path, facts);
  const own = isFile || refresh ? exists(path) : isNoDirectory(path);
  // A directory may replace a file.
  const steps = dir
    ? [{ delete: { key: path, prev: true } }, putDirectory(request, "set")]
    : [putFile(request, "set")];
  return { action: "set", isDirectory: dir, compare: [own], ...parents, steps };
};

const create: Planner = (request, facts) => {
  const { path, dir } = request;
  if (facts?.fileAbove != null) throw new V2Error("notDirectory", facts.fileAbove, facts.revision);
  if (facts !== null && (facts.file !== null || facts.directory !== null))
    throw new V2Error("keyExists", path, facts.revision);
  const parents = parentsOf(path, facts);
  const steps = [dir ? putDirectory(request, "create") : putFile(request, "create")];
  const compare = [isAbsent(path), isNoDirectory(path)];
  return { action: "create", isDirectory: dir, compare, ...parents, steps };
};

const update: Planner = (request, facts) => {
  const { path, value } = request;
  if (facts !== null) checkFound(request, facts);
  const isDirectory = facts !== null && facts.file === null;
  // A directory has no value, so an update can change only its TTL.
  if (isDirectory && value !== "") throw new V2Error("notFile", path, facts.revision);
  return {
    action: "update",
    isDirectory,
    compare: [isDirectory ? isAbsent(path) : exists(path)],
    ...NO_PARENTS,
    steps: [isDirectory ? putDirectory(request, "update") : putFile(request, "update")],
  };
};

/** Returns the comparisons for the conditions that the client specified. */
function compared({ path, prevValue, prevIndex }: KeyRequest): readonly Compare[] {
  const value: Compare = { key: path, target: "value", op: "=", value: prevValue };
  const to = Math.min(prevIndex, Number.MAX_SAFE_INTEGER);
  const index: Compare = { key: path, target: "modRevision", op: "=", to };
  return [...(prevValue === "" ? [] : [value]), ...(prevIndex === 0 ? [] : [index])];
}

/** Throws unless the path is a file and meets the request's conditions. */
function checkCompared(request: KeyRequest, facts: Facts): void {
  const { path, prevValue, prevIndex } = request;
  const { file, revision } = facts;
  checkFound(request, facts);
  if (file === null) throw new V2Error("notFile", path, revision);
  const isOther = prevValue !== "" && prevValue !== file.value;
  const isLater = prevIndex !== 0 && prevIndex !== file.modRevision;
  const values = isOther ? [`[${prevValue} != ${file.value}]`] : [];
  const indexes = isLater ? [`[${prevIndex} != ${file.modRevision}]`] : [];
  if (isOther || isLater)
    throw new V2Error("compareFailed", [...values, ...indexes].join(" "), revision);
}

const compareAndSwap: Planner = (request, facts) => {
  if (facts !== null) checkCompared(request, facts);
  return {
    action: "compareAndSwap",
    isDirectory: false,
    compare: compared(request),
    ...NO_PARENTS,
    steps: [putFile(request, "compareAndSwap")],
  };
};

const compareAndDelete: Planner = (request, facts) => {
  if (facts !== null) checkCompared(request, facts);
  return {
    action: "compareAndDelete",
    isDirectory: false,
    compare: compared(request),
    ...NO_PARENTS,
    steps: [{ delete: { key: request.path, prev: true } }],
  };
};

const remove: Planner = (request, facts) => {
  const { path, dir, recursive } = request;
  if (facts !== null) checkFound(request, facts);
  const action = "delete";
  if (facts === null || facts.file !== null) {
    const steps = [{ delete: { key: path, prev: true } }];
    return { action, isDirectory: false, compare: [exists(path)], ...NO_PARENTS, steps };
  }
  if (!dir && !recursive) throw new V2Error("notFile", path, facts.revision);
  if (!recursive && !facts.isEmpty) throw new V2Error("directoryNotEmpty", path, facts.revision);
  const key = directoryKey(path);
  const own = { range: { key, keysOnly: true } };
  const isEmpty: Compare = {
    key: `${key}\0`,
    rangeEnd: `${path}0`,
    target: "version",
    op: "=",
    to: 0,
  };
  return {
    action,
    isDirectory: true,
    compare: [isAbsent(path), ...(recursive ? [] : [isEmpty])],
    ...NO_PARENTS,
    steps: [own, { delete: { prefix: key, locks: true } }],
  };
};

/** Creates a key below the path. The key is named after the revision of the write. */
const post: Planner = (request, facts) => {
  const { path, value } = request;
  if (facts !== null && facts.file !== null)
    throw new V2Error("notDirectory", path, facts.revision);
  const parents =
    facts === null || facts.directory?.key === directoryKey(path)
      ? { above: [exists(directoryKey(path))], before: [] }
      : belowNew(path, facts);
  const append = { prefix: path, value, ...ttlOf(request) };
  return { action: "create", isDirectory: false, compare: [], ...parents, steps: [{ append }] };
};

function belowNew(path: string, facts: Facts): Parents {
  const { above, before } = parentsOf(path, facts);
  return { above: [...above, isAbsent(path)], before: [...before, createIfAbsent(path)] };
}

/** Throws {@link V2Error}. */
export function plannerOf(request: KeyRequest): Planner {
  const { method, path, prevExist, prevValue, prevIndex, dir } = request;
  const isCompared = prevValue !== "" || prevIndex !== 0;
  if (method === "POST") {
    if (dir) throw new V2Error("invalidField", '"dir" cannot be used with POST');
    if (path === ROOT) throw new V2Error("rootReadOnly", ROOT);
    return post;
  }
  if (path === ROOT) throw new V2Error("rootReadOnly", ROOT);
  if (method === "DELETE") return isCompared ? compareAndDelete : remove;
  if (prevExist === false) return create;
  if (isCompared) return compareAndSwap;
  return prevExist === true ? update : set;
}
