/** Parses the address of a node as users write it. */

/** The default port on which nodes serve clients. */
export const CLIENT_PORT = 2379;

/** The default endpoints of clients: the nodes that `holdfast dev` starts on this machine. */
export const DEFAULT_ENDPOINTS: readonly string[] = [CLIENT_PORT, 22379, 32379].map(
  port => `http://127.0.0.1:${port}`,
);

const FORM = /^(?:(https?|wss?):\/\/)?(\[[0-9a-fA-F:.]+\]|[^/:\s?#@]+)(?::(\d{1,5}))?\/?$/;

export interface Endpoint {
  readonly isSecure: boolean;
  /** Host and port. */
  readonly authority: string;
}

/**
 * Parses `http://host:port`, `https://…`, `host:port` or `host`. Returns null for other text. An
 * endpoint without a scheme uses TLS if the caller has TLS options, as in etcd's clients.
 */
export function parseEndpoint(text: string, hasTlsOptions = false): Endpoint | null {
  const usual = hasTlsOptions ? "https" : "http";
  const [, scheme = usual, host, port = String(CLIENT_PORT)] = FORM.exec(text) ?? [];
  if (host === undefined || Number(port) > 65_535) return null;
  return { isSecure: scheme === "https" || scheme === "wss", authority: `${host}:${port}` };
}
