/**
 * Maps the tree of etcd's v2 API to the flat keyspace. The path `/a/b` is stored as the key `/a/b`,
 * which is also the key that v3 clients see. The directory `/a` exists if there is a key below it,
 * or if the directory's own key `/a/` exists. No v2 path ends in a slash, so a directory's key
 * cannot clash with a file's key.
 */

export const ROOT = "/";

/** The maximum number of path segments. Each parent of a new key needs a transaction step. */
export const MAX_DEPTH = 64;

/** Removes empty segments, `.` and `..`, as Go's `path.Clean` does. */
export function cleanPath(path: string): string {
  const segments: string[] = [];
  for (const segment of path.split("/"))
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  return `/${segments.join("/")}`;
}

/** The directory's own key, which is also the prefix of all keys below it. */
export const directoryKey = (path: string): string => (path === ROOT ? ROOT : `${path}/`);

/** Returns the directory that a key represents, or null if the key is a file. */
export const directoryOf = (key: string): string | null =>
  key.length > 1 && key.endsWith("/") ? key.slice(0, -1) : null;

/** Returns the ancestors of a path from the top down, excluding the root. */
export function directoriesAbove(path: string): readonly string[] {
  const above: string[] = [];
  for (let slash = path.indexOf("/", 1); slash > 0; slash = path.indexOf("/", slash + 1))
    above.push(path.slice(0, slash));
  return above;
}

/** Names that begin with `_` are hidden when a directory above them is listed or watched. */
export const isHiddenBelow = (directory: string, path: string): boolean =>
  path.length > directory.length && `/${path.slice(directory.length)}`.includes("/_");
