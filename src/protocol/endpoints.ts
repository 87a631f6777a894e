/** Parses the address of a node as users write it. */
import { NAMESPACE_PATH, namespaceProblem } from "./namespaces.js";

/** The default port on which nodes serve clients. */
export const CLIENT_PORT = 2379;

/** The default endpoints of clients: the nodes that `holdfast dev` starts on this machine. */
export const DEFAULT_ENDPOINTS: readonly string[] = [CLIENT_PORT, 22379, 32379].map(
  port => `http://127.0.0.1:${port}`,
);

/** A slash after a namespace is an empty segment, as from `/ns/ci/$RUN` with an unset variable. */
const FORM =
  /^(?:(https?|wss?):\/\/)?(\[[0-9a-fA-F:.]+\]|[^/:\s?#@]+)(?::(\d{1,5}))?(?:(\/.+)|\/)?$/;

export interface Endpoint {
  readonly isSecure: boolean;
  /** Host and port. */
  readonly authority: string;
  /** Selects a namespace, as in `/ns/staging/billing`. Empty outside a namespace. */
  readonly path: string;
}

/**
 * Parses `http://host:port`, `https://…`, `host:port` or `host`, each with an optional namespace.
 * Returns null for other text. An endpoint without a scheme uses TLS if the caller has TLS options,
 * as in etcd's clients.
 */
export function parseEndpoint(text: string, hasTlsOptions = false): Endpoint | null {
  const usual = hasTlsOptions ? "https" : "http";
  const [, scheme = usual, host, port = String(CLIENT_PORT), path = ""] = FORM.exec(text) ?? [];
  if (host === undefined || Number(port) > 65_535 || pathProblem(text) !== null) return null;
  return { isSecure: scheme === "https" || scheme === "wss", authority: `${host}:${port}`, path };
}

/** Explains why the path of an endpoint is invalid. Returns null if it is valid or absent. */
export function pathProblem(endpoint: string): string | null {
  const path = FORM.exec(endpoint)?.[4];
  if (path === undefined) return null;
  return path.startsWith(NAMESPACE_PATH)
    ? namespaceProblem(path.slice(NAMESPACE_PATH.length))
    : "a path must select a namespace, as in /ns/staging/billing";
}
