/**
 * The namespace that the page's URL selects, as in `/ns/staging/billing/ui`. A proxy's prefix may
 * precede it, and may contain `/ns/` too. Only a node's root serves the manual, so the manual shows
 * where the prefix ends.
 */
import { NAMESPACE_PATH } from "holdfast-protocol";

const PROBE_WITHIN_MS = 5_000;

/** The path of the page's directory, without the last slash. */
const base = new URL(".", location.href).pathname.slice(0, -1);
/** The paths that may lead to the node's root, longest first. */
const roots = [
  base,
  ...Array.from(base.matchAll(/(?=\/ns\/.)/g), ({ index }) => base.slice(0, index)).reverse(),
];

async function findRoot(): Promise<string | null> {
  for (const root of roots) {
    const options = { signal: AbortSignal.timeout(PROBE_WITHIN_MS) };
    const response = await fetch(`${location.origin}${root}/docs/icon.svg`, options).catch(
      () => {},
    );
    // A proxy may respond to any path with a page of its own.
    if (response?.headers.get("content-type")?.startsWith("image/svg")) return root;
  }
  return null;
}

const found = await findRoot();
const root = found ?? roots.at(-1) ?? "";

/**
 * False if no path leads to the root, for example because a proxy adds a namespace that the URL
 * does not show. `PATH` might then select other objects on another member.
 */
export const isPathCertain = found !== null;
export const hasProxyPrefix = root !== "";
/** The path of an endpoint, such as `/ns/staging/billing`. Empty outside a namespace. */
export const PATH = base.slice(root.length);
/** The relative URL of the node's root. */
export const TO_ROOT = PATH.replace(/\/[^/]*/g, "../");
/** Empty outside a namespace. */
export const NAMESPACE = PATH.slice(NAMESPACE_PATH.length);
export const isInNamespace = NAMESPACE !== "";
/** The start of every full name. */
export const PREFIX = isInNamespace ? `${NAMESPACE}/` : "";
/** Limits a statement such as "There are no queues". */
export const HERE = isInNamespace ? " in this namespace" : "";
