/**
 * The namespace of the page, as in `/ns/staging/billing/ui`. A proxy may add a prefix to the URL or
 * change its namespace, so the page takes the namespace from the node and not from its URL.
 */
import { NAMESPACE_PATH } from "holdfast-protocol";

const ASK_WITHIN_MS = 5_000;

const icon = await fetch("ui/icon.svg", { signal: AbortSignal.timeout(ASK_WITHIN_MS) }).catch(
  () => null,
);
/** The path of the page's directory, without the last slash. */
const base = new URL(".", location.href).pathname.slice(0, -1);

/** False if the node has not responded. `PATH` might then select other objects on another member. */
export const isPathCertain = icon?.ok === true;
/** The path of an endpoint, such as `/ns/staging/billing`. Empty outside a namespace. */
export const PATH = isPathCertain
  ? (icon?.headers.get("holdfast-namespace-path") ?? "")
  : (/\/ns\/.*/.exec(base)?.[0] ?? "");
export const hasProxyPrefix = base !== PATH;
/** The relative URL of the node's root. */
export const TO_ROOT = PATH.replace(/\/[^/]*/g, "../");
/** Empty outside a namespace. */
export const NAMESPACE = PATH.slice(NAMESPACE_PATH.length);
export const isInNamespace = NAMESPACE !== "";
/** The start of every full name. */
export const PREFIX = isInNamespace ? `${NAMESPACE}/` : "";
/** Limits a statement such as "There are no queues". */
export const HERE = isInNamespace ? " in this namespace" : "";
