/**
 * A namespace is a prefix of all names, which the path of an endpoint selects. For example,
 * `/ns/staging/billing` stands for the prefix `staging/billing/`.
 */

export const NAMESPACE_PATH = "/ns/";
/** Leaves half of the shortest limit on names, that of queues, to the names themselves. */
const MAX_NAMESPACE_BYTES = 127;

/** These characters need no escaping in a URL or a shell, so a namespace has only one spelling. */
const SEGMENT = /^[A-Za-z0-9._-]*$/;

/** Explains why text such as `staging/billing` is not a namespace. Returns null if it is one. */
export function namespaceProblem(namespace: string): string | null {
  if (namespace.length > MAX_NAMESPACE_BYTES)
    return `a namespace may have at most ${MAX_NAMESPACE_BYTES} characters`;
  for (const segment of namespace.split("/")) {
    if (segment === "") return "a segment of a namespace must not be empty";
    // URLs resolve dots, and `v1` ends the namespace in the path of a request.
    if (segment === "." || segment === ".." || segment === "v1")
      return `a segment of a namespace must not be "${segment}"`;
    if (!SEGMENT.test(segment))
      return "a namespace may contain only A-Z a-z 0-9 . _ - and slashes between its segments";
  }
  return null;
}
