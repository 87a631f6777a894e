/** Checks the `--discovery…` flags. */
import { ConfigurationError, refuse } from "../configuration-error.js";
import type { Flags } from "../flag-values.js";

/** How the members of a new cluster find each other. */
export type DiscoverySource =
  /** The URL of a directory in etcd's v2 API. The URL ends in the discovery token. */
  | { readonly kind: "url"; readonly url: URL }
  /** Endpoints of a cluster with etcd's v3 API. */
  | { readonly kind: "endpoints"; readonly token: string; readonly endpoints: readonly URL[] }
  | { readonly kind: "srv"; readonly domain: string; readonly service: string };

const FLAGS = ["discovery", "discovery-endpoints", "discovery-srv"] as const;

/** Returns the configured discovery method, or null if no discovery flag is set. */
export function discoverySource(flags: Flags): DiscoverySource | null {
  const { discovery, discoveryEndpoints, discoverySrv, discoveryToken, discoverySrvName } = flags;
  const values = [discovery, discoveryEndpoints, discoverySrv];
  const given = FLAGS.filter((_flag, at) => values[at] !== undefined);
  if (discoveryToken !== undefined && discoveryEndpoints === undefined)
    refuse("discovery-token", "needs --discovery-endpoints");
  if (discoverySrvName !== undefined && discoverySrv === undefined)
    refuse("discovery-srv-name", "needs --discovery-srv");
  const [first, second] = given;
  if (first === undefined) return null;
  const other = second ?? (flags.initialCluster === undefined ? undefined : "initial-cluster");
  if (other !== undefined)
    refuse(first, `cannot be used with --${other}, because both determine the members`);
  if (flags.initialClusterState === "existing")
    refuse(
      first,
      "works only for new clusters; to join an existing cluster, use --initial-cluster",
    );
  if (discovery !== undefined) return { kind: "url", url: serviceUrl("discovery", discovery) };
  if (discoverySrv !== undefined) {
    const service = discoverySrvName === undefined ? "" : `-${discoverySrvName}`;
    return { kind: "srv", domain: discoverySrv.replace(/\.$/, ""), service };
  }
  if (discoveryToken === undefined || discoveryToken === "")
    return refuse("discovery-endpoints", "needs --discovery-token");
  const texts = (discoveryEndpoints ?? "").split(",").map(text => text.trim());
  const endpoints = texts
    .filter(text => text !== "")
    .map(text =>
      serviceUrl("discovery-endpoints", /^https?:/.test(text) ? text : `http://${text}`),
    );
  if (endpoints.length === 0)
    refuse("discovery-endpoints", "is empty; specify at least one endpoint");
  return { kind: "endpoints", token: discoveryToken, endpoints };
}

function serviceUrl(flag: string, text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  throw new ConfigurationError(`--${flag}: "${text}" is not an http:// or https:// URL`);
}
