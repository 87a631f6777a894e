/** Reads the namespace from a list of endpoints. The client rejects lists with different paths. */
import { NAMESPACE_PATH, parseEndpoint } from "holdfast-protocol";

const entriesOf = (endpoints: string): string[] =>
  endpoints.split(",").flatMap(one => one.trim() || []);

const pathOf = (endpoint: string): string => parseEndpoint(endpoint)?.path ?? "";

/** Returns a namespace such as `staging/billing`, or "" if the endpoints select none. */
export const namespaceOf = (endpoints = ""): string =>
  pathOf(entriesOf(endpoints)[0] ?? "").slice(NAMESPACE_PATH.length);

/** Returns the text that the namespace puts before every name. */
export function prefixOf(endpoints?: string): string {
  const namespace = namespaceOf(endpoints);
  return namespace === "" ? "" : `${namespace}/`;
}

/** Returns the endpoints of the same nodes outside the namespace. */
export const rootOf = (endpoints = ""): string =>
  entriesOf(endpoints)
    .map(one => (pathOf(one) === "" ? one : one.slice(0, one.lastIndexOf(pathOf(one)))))
    .join(",");
