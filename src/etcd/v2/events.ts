/** Converts changes of the keyspace to events of etcd's v2 API. */
import type { WatchedChange } from "holdfast-protocol";
import {
  directoryNode,
  type Expiration,
  fileNode,
  goneNode,
  type ShownRecord,
  type V2Action,
  type V2Event,
  type V2Node,
} from "./node.js";
import { directoryKey, directoryOf, isHiddenBelow } from "./paths.js";

const PUTS: readonly string[] = ["set", "create", "update", "compareAndSwap"];

/**
 * Returns the v2 action of a change. Writes through other APIs record no action. Such a write is
 * reported as `create` for a sequenced key, and as `set` for any other key.
 */
function actionOf({ cause, key, modRevision }: WatchedChange): V2Action {
  if (cause !== undefined && PUTS.includes(cause)) return cause as V2Action;
  const isSequenced = key.endsWith(`/${String(modRevision).padStart(20, "0")}`);
  return isSequenced ? "create" : "set";
}

const nodeOf = (record: ShownRecord, expiration?: Expiration): V2Node => {
  const directory = directoryOf(record.key);
  return directory === null
    ? fileNode(record, expiration)
    : directoryNode(directory, record, expiration);
};

export interface EventOptions {
  /** The watched path. */
  readonly path: string;
  /**
   * Whether to report names that begin with `_`. etcd hides such names in live events, but shows
   * them in events that are replayed from the history.
   */
  readonly showsHidden: boolean;
  readonly expirationOf: (lease: string | undefined) => Expiration;
}

/** Returns null if etcd has no event for the change. */
function eventOf(
  change: WatchedChange,
  path: string,
  expirationOf: EventOptions["expirationOf"],
): V2Event | null {
  const { kind, key, cause, prev, createRevision, modRevision } = change;
  const directory = directoryOf(key);
  const prevNode = prev === undefined ? {} : { prevNode: nodeOf(prev) };
  if (kind === "delete") {
    const action = cause === "expired" ? "expire" : "delete";
    const node = goneNode(path, directory !== null, modRevision, createRevision);
    return { action, node, ...prevNode };
  }
  // As in etcd, refreshes and implicitly created parent directories produce no event.
  if (cause === "refresh" || (directory !== null && cause === undefined)) return null;
  const node = nodeOf(change, expirationOf(change.lease));
  return { action: actionOf(change), node, ...prevNode };
}

const pathOf = ({ key }: WatchedChange): string => directoryOf(key) ?? key;

/**
 * Returns the sorted keys of the changed directories, omitting those that are nested inside another
 * changed directory.
 */
function outermostDirectories(changes: readonly WatchedChange[]): readonly string[] {
  const keys = changes.map(({ key }) => key).filter(key => directoryOf(key) !== null);
  const outermost: string[] = [];
  for (const key of keys.sort()) {
    const last = outermost.at(-1);
    if (last === undefined || !key.startsWith(last)) outermost.push(key);
  }
  return outermost;
}

/**
 * Whether `key` is inside one of the directories. The directories must be sorted and must not be
 * nested. With that order, only the last directory that sorts before `key` can contain `key`.
 */
function isBelowAny(directories: readonly string[], key: string): boolean {
  let [low, high] = [0, directories.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((directories[middle] ?? key) < key) low = middle + 1;
    else high = middle;
  }
  const before = directories[low - 1];
  return before !== undefined && key.startsWith(before);
}

/**
 * Returns the events of one revision. A deleted directory produces one event, and the keys below it
 * produce no events. If a directory replaced a file, the file becomes the event's `prevNode`.
 */
export function eventsOf(
  changes: readonly WatchedChange[],
  { path, showsHidden, expirationOf }: EventOptions,
): readonly V2Event[] {
  const deletes = changes.filter(({ kind }) => kind === "delete");
  const gone = outermostDirectories(deletes);
  const formers = new Map(deletes.map(({ key, prev }) => [key, prev]));
  const written = new Set(changes.filter(({ kind }) => kind === "put").map(pathOf));
  const isTold = (change: WatchedChange): boolean =>
    (showsHidden || !isHiddenBelow(path, pathOf(change))) &&
    !isBelowAny(gone, change.key) &&
    !(change.kind === "delete" && written.has(pathOf(change)));
  const withFormer = (change: WatchedChange): WatchedChange => {
    const former = change.kind === "put" ? formers.get(pathOf(change)) : undefined;
    return former === undefined ? change : { ...change, prev: former };
  };
  const events = changes
    .filter(isTold)
    .map(change => eventOf(withFormer(change), pathOf(change), expirationOf));
  return events.filter(event => event !== null);
}

/**
 * Returns the keys to watch for a path: its file key and its directory key. With `recursive`, all
 * keys below the directory are included.
 */
export function watchedSpans(
  path: string,
  recursive: boolean,
): readonly ({ readonly key: string } | { readonly prefix: string })[] {
  const below = directoryKey(path);
  if (!recursive) return [{ key: path }, { key: below }];
  return path === below ? [{ prefix: below }] : [{ key: path }, { prefix: below }];
}
