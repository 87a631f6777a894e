/** Reads the namespace from the path of a request, as in `/ns/staging/billing/v1/kv/put`. */
import { namespaceProblem } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";
import { Namespace } from "../namespace/namespace.js";
import { splitUrl } from "./path.js";

/** Returns null if the path has a valid namespace, or none. */
export function namespaceFailure(originalUrl: string): Failure | null {
  const { namespace } = splitUrl(originalUrl);
  const problem = namespace === null ? null : namespaceProblem(namespace);
  if (problem === null) return null;
  const message = `invalid namespace in the path: ${problem}`;
  return { code: "INVALID_PARAMETER", message, details: { parameter: "namespace" } };
}

/** The request must have passed `namespaceFailure`. */
export function namespaceOf(originalUrl: string): Namespace | null {
  const { namespace } = splitUrl(originalUrl);
  return namespace === null ? null : new Namespace(namespace);
}
