/**
 * Lists a node's effective settings by flag name, including defaults. The list is shown in the log
 * and by `config check`.
 */
import type { Configuration } from "./configuration.js";
import { FLAG_NAMES, type Flags, fieldOf } from "./flags.js";

export type Settings = Readonly<Record<string, string | number | boolean>>;

const urls = (endpoints: readonly { readonly url: string }[]): string =>
  endpoints.map(({ url }) => url).join(",");

/** The configuration holds all peer URLs as `http://`, which would suggest that TLS is off. */
function peerSchemeOf(flags: Flags, { peerTls }: Configuration): "http" | "https" {
  const given = [flags.listenPeerUrls, flags.initialAdvertisePeerUrls, flags.initialCluster];
  return peerTls !== null && /\bhttps:\/\//i.test(given.join()) ? "https" : "http";
}

/**
 * Returns the settings in the order in which `--help` lists them. Settings without a value are
 * omitted.
 */
export function settingsOf(
  flags: Flags,
  configuration: Configuration,
  peerScheme = peerSchemeOf(flags, configuration),
): Settings {
  const withScheme = (text: string): string => text.replaceAll("http://", `${peerScheme}://`);
  const given = flags as Readonly<Record<string, string | boolean | undefined>>;
  const { historyBytes, historyRevisions, initialCluster, timing } = configuration;
  const isTuned = (flags.heartbeatInterval ?? flags.electionTimeout) !== undefined;
  const effective: Record<string, string | number | boolean | null | undefined> = {
    name: configuration.name,
    "data-dir": configuration.dataDirectory,
    "listen-peer-urls": withScheme(urls(configuration.listenPeer)),
    "initial-advertise-peer-urls": withScheme(configuration.advertisePeerUrls.join()),
    "listen-client-urls": urls(configuration.listenClient),
    "advertise-client-urls": configuration.advertiseClientUrls.join(),
    "initial-cluster": initialCluster
      .flatMap(({ name, peerUrls }) => peerUrls.map(url => `${name}=${withScheme(url)}`))
      .join(),
    "initial-cluster-state": configuration.initialClusterState,
    "initial-cluster-token": configuration.token,
    ...(isTuned && {
      "heartbeat-interval": timing?.heartbeatIntervalMs,
      "election-timeout": timing?.electionTimeoutMs,
    }),
    "snapshot-after-bytes": configuration.snapshotAfterBytes,
    "history-bytes": historyBytes,
    "history-revisions": historyRevisions,
    "log-level": configuration.logLevel,
  };
  const settings: Record<string, string | number | boolean> = {};
  for (const name of FLAG_NAMES) {
    const value = Object.hasOwn(effective, name) ? effective[name] : given[fieldOf(name)];
    if (value !== undefined && value !== null && value !== "") settings[name] = value;
  }
  return settings;
}
