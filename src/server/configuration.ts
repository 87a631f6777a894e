/**
 * Converts flags to a validated configuration, without any I/O. Every ConfigurationError names the
 * flag, the problem and the remedy.
 */

import { isIP } from "node:net";
import { monthsAdvice, parseDuration } from "holdfast-protocol";
import type { ElectionTiming } from "../base/election-timing.js";
import { SHARED_LIMITS } from "../base/limits.js";
import { entryOfSkipped } from "../state/index.js";
import { dialable, isWildcard } from "./addresses.js";
import { ConfigurationError, isOn, refuse } from "./configuration-error.js";
import { rejectUnsupported } from "./etcd-flags.js";
import type { Flags } from "./flag-values.js";
import { timingOf } from "./timing.js";
import { clientTls, type PeerTlsSettings, peerTls, type TlsSettings } from "./tls/settings.js";

export { ConfigurationError };

/** An address to listen on or to connect to. */
export interface Endpoint {
  /**
   * If true, the endpoint serves remote clients only while access control is enabled. This is set
   * for an endpoint that other machines can reach without a client certificate.
   */
  readonly requiresAccessControl?: boolean;
  readonly url: string;
  readonly host: string;
  /** 0 to 65535. Port 0 selects any free port, and is allowed only for listening. */
  readonly port: number;
}

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface Configuration {
  readonly name: string;
  readonly dataDirectory: string;
  readonly listenPeer: readonly Endpoint[];
  readonly advertisePeerUrls: readonly string[];
  readonly listenClient: readonly Endpoint[];
  /** If this list is empty, the listen URLs are advertised once their ports are known. */
  readonly advertiseClientUrls: readonly string[];
  /** Listeners that serve only metrics and health checks. */
  readonly listenMetrics?: readonly Endpoint[];
  /** The initial members, including this member, sorted by name. */
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: "new" | "existing";
  readonly token: string;
  readonly allowedOrigins: readonly string[];
  readonly allowedHosts: readonly string[];
  /** Null if the client port does not use TLS. */
  readonly clientTls: TlsSettings | null;
  /** Null if the peer port does not use TLS. */
  readonly peerTls: PeerTlsSettings | null;
  /**
   * How many bytes are appended to the log between two snapshots, from 65,536 to 2^34. The default
   * is 2^26.
   */
  readonly snapshotAfterBytes: number;
  /**
   * How much history the cluster keeps while this node is the leader. Null leaves the cluster's
   * current setting unchanged.
   */
  readonly historyBytes: number | null;
  readonly historyRevisions: number | null;
  /** The limit on client connections per listener. Null or absent selects the default. */
  readonly maxConnections?: number | null;
  /** The number of threads that handle client sockets. Null or absent means none. */
  readonly socketThreads?: number | null;
  /** Absent selects the default timing. */
  readonly timing?: ElectionTiming;
  /** Whether this member takes over from a leader that is not preferred. */
  readonly preferredLeader?: boolean;
  /** Whether small writes to the log may block the main thread. */
  readonly blockingWrites?: boolean;
  /** See `ReplicaOptions.giveWayNeedsEvidence`. */
  readonly giveWayNeedsEvidence?: boolean;
  /** See `ReplicaOptions.expectsAccessControl`. */
  readonly expectAccessControl?: boolean;
  /** The directory of zone files that replace the built-in rules, in the whole process. */
  readonly zoneDirectory?: string | null;
  readonly logLevel: string;
  /**
   * If true, the node continues as a single-member cluster. This is used after the quorum is
   * permanently lost.
   */
  readonly forceNewCluster: boolean;
  /**
   * How long the cluster grants no locks after a start with `--force-new-cluster`. Null means the
   * longest TTL of any current or former holder of a lock or a queue item.
   */
  readonly quietMs: number | null;
  /** Whether a recovery holds every sequence until it has been set. Undefined means the default. */
  readonly holdsSequences?: boolean | undefined;
  /** The IDs of log commands to skip, as printed by the member that crashed on them. */
  readonly skipCommands?: readonly string[];
  /** A file name, `-` for standard output, or null for no audit log. */
  readonly auditLog: string | null;
  readonly supervised: boolean;
}

const DEFAULT_PEER_URL = "http://127.0.0.1:2380";
const DEFAULT_CLIENT_URL = "http://127.0.0.1:2379";
/** The maximum number of URLs that fit in the handshake between members. */
const MAX_URLS = 16;
/**
 * The maximum size of the text in the peer handshake. A node may send only 4 KiB in total before
 * the other member admits it.
 */
const MAX_HELLO_TEXT_BYTES = 3_600;
const DEFAULT_TOKEN = "holdfast-cluster";
const SNAPSHOT_AFTER_BYTES = { least: 65_536, usual: 67_108_864, most: 17_179_869_184 } as const;
const HISTORY_BYTES = { least: 1_048_576, most: 4_294_967_296 } as const;
const HISTORY_REVISIONS = { least: 1_000, most: 1_000_000_000 } as const;
const CONNECTIONS = { least: 16, most: 1_000_000 } as const;
const SOCKET_THREADS = { least: 0, most: 16 } as const;
const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "silent"];
const NAME_FORM = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

function splitList(text: string): string[] {
  return text
    .split(",")
    .map(part => part.trim())
    .filter(part => part !== "");
}

/**
 * The flags that contain client URLs, which keep their scheme. Peer URLs are always normalized to
 * http, because they are part of the cluster ID, and that ID must not change when a cluster
 * migrates to TLS.
 */
const CLIENT_FLAGS: ReadonlySet<string> = new Set(["listen-client-urls", "advertise-client-urls"]);

export const isSecure = ({ url }: Pick<Endpoint, "url">): boolean => url.startsWith("https:");

/** Parses `url`, or throws a ConfigurationError that names `flag`. */
function parseEndpoint(flag: string, url: string): Endpoint {
  let parsed: URL;
  try {
    parsed = new URL(url);
  } catch {
    return refuse(flag, `"${url}" is not a URL; use the form http://127.0.0.1:2379`);
  }
  const { protocol } = parsed;
  if (protocol !== "http:" && protocol !== "https:")
    return refuse(flag, `"${url}" must begin with http:// or https://`);
  if (parsed.pathname !== "/" || parsed.search !== "" || parsed.username !== "") {
    return refuse(flag, `"${url}" must contain only a host and a port, like http://127.0.0.1:2379`);
  }
  // Look for the port in the original text, because the URL parser drops a scheme's default port.
  if (!/:\d+\/?$/.test(url)) {
    return refuse(flag, `"${url}" needs a port, like http://${parsed.hostname}:2379`);
  }
  const host = parsed.hostname.replace(/^\[(.*)\]$/, "$1");
  const ownPort = protocol === "https:" ? 443 : 80;
  const port = parsed.port === "" ? ownPort : Number(parsed.port);
  const scheme = CLIENT_FLAGS.has(flag) || flag === "listen-metrics-urls" ? protocol : "http:";
  return { url: `${scheme}//${parsed.hostname}:${port}`, host, port };
}

function endpoints(flag: string, text: string): readonly Endpoint[] {
  const list = splitList(text).map(url => parseEndpoint(flag, url));
  if (list.length === 0) refuse(flag, "is empty; specify at least one URL");
  if (list.length > MAX_URLS)
    refuse(flag, `lists ${list.length} URLs, but at most ${MAX_URLS} are allowed`);
  return list;
}

/** True for addresses that can be reached only from this machine. */
export function isLoopback(host: string): boolean {
  if (host === "localhost" || host === "::1") return true;
  return isIP(host) === 4 && host.startsWith("127.");
}

function refuseOpenListening(
  flag: string,
  list: readonly Endpoint[],
  isGuarded: (endpoint: Endpoint) => boolean,
  flags: Flags,
): void {
  const exposed = list.find(endpoint => !isLoopback(endpoint.host) && !isGuarded(endpoint));
  if (exposed === undefined || isOn("insecure", flags.insecure)) return;
  const how = CLIENT_FLAGS.has(flag)
    ? "Use TLS (https://, --cert-file and --key-file) with access control " +
      "or client certificates"
    : "Use peer certificates (--peer-cert-file, --peer-key-file, --peer-trusted-ca-file)";
  refuse(
    flag,
    `${exposed.url} would be open to anyone who can reach it. ${how}, listen on 127.0.0.1, ` +
      "or add --insecure if the network is trusted. That flag applies to both the client port " +
      "and the peer port",
  );
}

/** Validates the TLS settings of the client port. */
function checkTls(
  settings: TlsSettings | null,
  listen: readonly Endpoint[],
  origins: readonly string[],
): void {
  const secure = listen.find(isSecure);
  if (settings === null && secure !== undefined)
    refuse("listen-client-urls", `${secure.url} needs --cert-file and --key-file, or --auto-tls`);
  // Allowing every origin is unsafe with client certificates. A browser presents its certificate
  // regardless of which site makes the request, so any site could act as the user.
  if (settings?.trustedCaFile != null && origins.includes("*"))
    refuse(
      "allowed-origins",
      "* would let any website use its visitors' client certificates; " +
        "list the origins instead",
    );
}

/**
 * Parses the metrics URLs. These listeners expose no stored data, so they may be reachable from
 * other machines without TLS.
 */
function metricsEndpoints({ listenMetricsUrls: urls }: Flags, tls: TlsSettings | null) {
  const list = urls ? endpoints("listen-metrics-urls", urls) : [];
  const secure = list.find(isSecure);
  if (tls === null && secure !== undefined)
    refuse("listen-metrics-urls", `${secure.url} needs --cert-file and --key-file, or --auto-tls`);
  return list;
}

/** Returns the log level. etcd's two levels above `error` are accepted too. */
function logLevelOf({ logLevel = "info" }: Flags): string {
  const level = logLevel.toLowerCase();
  return level === "fatal" || level === "panic" ? "fatal" : oneOf("log-level", level, LOG_LEVELS);
}

const isOfWildcard = (url: string): boolean =>
  isWildcard(parseEndpoint("initial-cluster", url).host);

function parseInitialCluster(text: string): readonly InitialMember[] {
  const urls = new Map<string, string[]>();
  for (const part of splitList(text)) {
    const at = part.indexOf("=");
    if (at <= 0) refuse("initial-cluster", `"${part}" must have the form name=http://host:port`);
    const name = part.slice(0, at);
    const { url, port } = parseEndpoint("initial-cluster", part.slice(at + 1));
    if (port === 0)
      refuse("initial-cluster", `"${part}" needs a fixed port that other members can connect to`);
    const known = urls.get(name);
    if (known === undefined) urls.set(name, [url]);
    else known.push(url);
  }
  const { maxMembers } = SHARED_LIMITS;
  if (urls.size > maxMembers)
    refuse("initial-cluster", `lists ${urls.size} members; list at most ${maxMembers}`);
  const open = urls.size > 1 ? [...urls].find(([, list]) => list.some(isOfWildcard)) : undefined;
  if (open !== undefined) {
    refuse(
      "initial-cluster",
      `${open[0]}=${open[1]} is a wildcard address; specify the member's host`,
    );
  }
  const seen = new Set<string>();
  for (const url of [...urls.values()].flat()) {
    if (seen.has(url)) refuse("initial-cluster", `${url} is listed twice`);
    seen.add(url);
  }
  return [...urls.keys()].sort().map(name => ({ name, peerUrls: urls.get(name) ?? [] }));
}

/** Returns the URL with a wildcard host replaced by an address of this machine. */
const reachable = ({ host, port, url }: Endpoint): string => {
  if (!isWildcard(host)) return url;
  const own = dialable(host);
  const scheme = isSecure({ url }) ? "https" : "http";
  return `${scheme}://${own.includes(":") ? `[${own}]` : own}:${port}`;
};

/**
 * Returns the URLs at which the other members connect to this member. The URLs come from
 * `--initial-advertise-peer-urls` if that flag is set. Otherwise, if the node listens on a wildcard
 * address, they come from its entry in `--initial-cluster`. The last fallback is the listen
 * addresses.
 */
function advertisedPeerUrls(flags: Flags, name: string, listen: readonly Endpoint[]) {
  const { initialAdvertisePeerUrls: given, initialCluster: cluster } = flags;
  if (given !== undefined) return endpoints("initial-advertise-peer-urls", given);
  const isOpen = listen.some(({ host }) => isWildcard(host));
  const own = isOpen && cluster !== undefined ? parseInitialCluster(cluster) : [];
  const urls = own.find(member => member.name === name)?.peerUrls;
  return urls?.map(url => parseEndpoint("initial-cluster", url)) ?? listen;
}

/**
 * Returns the client URLs that the cluster reports for this member. Clients that discover the
 * member use only these URLs.
 */
function advertisedClientUrls(flags: Flags, listen: readonly Endpoint[]): readonly string[] {
  const { advertiseClientUrls: given } = flags;
  const urls = given === undefined ? listen : endpoints("advertise-client-urls", given);
  return urls.map(reachable);
}

function initialCluster(
  flags: Flags,
  name: string,
  advertised: readonly string[],
  isMember: boolean,
) {
  if (flags.initialCluster === undefined) return [{ name, peerUrls: advertised }];
  const members = parseInitialCluster(flags.initialCluster);
  const own = members.find(member => member.name === name);
  if (own === undefined) {
    const names = members.map(member => member.name).join(", ");
    return refuse("initial-cluster", `lists ${names}, but this member is --name ${name}`);
  }
  if ([...own.peerUrls].sort().join() !== [...advertised].sort().join()) {
    // An existing member has moved to a new address. It announces that address to the other
    // members, so `--initial-cluster` does not need to be updated.
    if (isMember)
      return members.map(member => (member === own ? { name, peerUrls: advertised } : member));
    refuse(
      "initial-cluster",
      `lists ${name} at ${own.peerUrls.join(",")}, but --initial-advertise-peer-urls (or ` +
        `--listen-peer-urls) is ${advertised.join(",")}; they must be the same`,
    );
  }
  return members;
}

function checkedName(flags: Flags): string {
  const name = flags.name ?? "default";
  if (!NAME_FORM.test(name)) {
    refuse("name", `"${name}" must be 1 to 63 letters, digits, dots, dashes or underscores`);
  }
  return name;
}

function oneOf<T extends string>(flag: string, value: string, allowed: readonly T[]): T {
  const found = allowed.find(one => one === value);
  return found ?? refuse(flag, `"${value}" must be one of ${allowed.join(", ")}`);
}

interface Bounds {
  readonly least: number;
  readonly most: number;
}

/** Parses an integer within bounds. Returns null if the flag was not given. */
function whole(
  flag: string,
  text: string | undefined,
  { least, most }: Bounds,
  what = "a whole number of bytes",
): number | null {
  if (text === undefined) return null;
  const number = /^[0-9]{1,15}$/.test(text) ? Number(text) : -1;
  if (number < least || number > most) {
    refuse(flag, `"${text}" must be ${what} from ${least} to ${most}`);
  }
  return number;
}

function duration(flag: string, text: string | undefined): number | null {
  if (text === undefined) return null;
  return (
    parseDuration(text) ??
    refuse(flag, `"${text}" must be a duration like 30s, 5m or 0${monthsAdvice(text)}`)
  );
}

function skipCommands(flags: Flags): readonly string[] {
  const ids = splitList(flags.skipCommand ?? "");
  const wrong = ids.find(id => entryOfSkipped(id) === null);
  if (wrong !== undefined)
    refuse(
      "skip-command",
      `"${wrong}" is not a command ID; copy it from the crashed member's last message`,
    );
  return ids;
}

const electionSettings = (flags: Flags): Pick<Configuration, "timing" | "preferredLeader"> => ({
  timing: timingOf(flags),
  preferredLeader: isOn("preferred-leader", flags.preferredLeader),
});

/** Parses the settings that determine how much log and how much history the node keeps. */
function storedSizes(
  flags: Flags,
): Pick<Configuration, "snapshotAfterBytes" | "historyBytes" | "historyRevisions"> {
  return {
    snapshotAfterBytes:
      whole("snapshot-after-bytes", flags.snapshotAfterBytes, SNAPSHOT_AFTER_BYTES) ??
      SNAPSHOT_AFTER_BYTES.usual,
    historyBytes: whole("history-bytes", flags.historyBytes, HISTORY_BYTES),
    historyRevisions: whole(
      "history-revisions",
      flags.historyRevisions,
      HISTORY_REVISIONS,
      "a whole number",
    ),
  };
}

/**
 * Returns a complete, validated configuration, or throws ConfigurationError. `holdsMember` reports
 * whether a member has already been started in a data directory.
 */
export function configurationFrom(
  flags: Flags,
  holdsMember: (directory: string) => boolean = () => false,
): Configuration {
  rejectUnsupported(flags);
  const name = checkedName(flags);
  const where = flags.discovery ?? flags.discoveryEndpoints ?? flags.discoverySrv;
  if (where !== undefined)
    refuse("discovery", `${where} has not been queried; await discovered(flags) first`);
  const dataDirectory = dataDirectoryOf(flags);
  if (dataDirectory === "") refuse("data-dir", "is empty; specify a directory or omit the flag");
  const listenPeer = endpoints("listen-peer-urls", flags.listenPeerUrls ?? DEFAULT_PEER_URL);
  const listenClient = endpoints(
    "listen-client-urls",
    flags.listenClientUrls ?? DEFAULT_CLIENT_URL,
  );
  const tls = clientTls(flags);
  const ofPeers = peerTls(flags);
  const isSecret = ofPeers?.allowsPlain === false && ofPeers.pair !== null;
  refuseOpenListening("listen-peer-urls", listenPeer, () => isSecret, flags);
  const hasKnownClients = tls !== null && tls.trustedCaFile !== null;
  refuseOpenListening("listen-client-urls", listenClient, isSecure, flags);
  const isOpen = (endpoint: Endpoint): boolean =>
    !hasKnownClients && !isLoopback(endpoint.host) && !isOn("insecure", flags.insecure);
  if (ofPeers === null && /\bhttps:/i.test(flags.listenPeerUrls ?? ""))
    refuse(
      "listen-peer-urls",
      "https:// needs --peer-cert-file and --peer-key-file, or --peer-auto-tls",
    );
  const allowedOrigins = splitList(flags.allowedOrigins ?? "");
  checkTls(tls, listenClient, allowedOrigins);
  const advertised = advertisedPeerUrls(flags, name, listenPeer);
  const members = initialCluster(
    flags,
    name,
    advertised.map(endpoint => endpoint.url),
    holdsMember(dataDirectory),
  );
  const advertisePeerUrls = advertised.map(reachable);
  const token = flags.initialClusterToken ?? DEFAULT_TOKEN;
  checkHelloSize(token, advertisePeerUrls);
  const { initialClusterState: state = "new", zoneDir: zoneDirectory = null } = flags;
  return {
    name,
    dataDirectory,
    zoneDirectory,
    listenPeer,
    advertisePeerUrls,
    listenClient: listenClient.map(one =>
      isOpen(one) ? { ...one, requiresAccessControl: true } : one,
    ),
    advertiseClientUrls: advertisedClientUrls(flags, listenClient),
    listenMetrics: metricsEndpoints(flags, tls),
    initialCluster: members.length === 1 ? [{ name, peerUrls: advertisePeerUrls }] : members,
    initialClusterState: oneOf("initial-cluster-state", state, ["new", "existing"]),
    token,
    allowedOrigins,
    allowedHosts: splitList(flags.allowedHosts ?? ""),
    clientTls: tls,
    peerTls: ofPeers,
    ...storedSizes(flags),
    ...electionSettings(flags),
    maxConnections: whole("max-connections", flags.maxConnections, CONNECTIONS, "a whole number"),
    socketThreads: whole("socket-threads", flags.socketThreads, SOCKET_THREADS, "a whole number"),
    expectAccessControl: isOn("expect-access-control", flags.expectAccessControl),
    blockingWrites: isOn("blocking-writes", flags.blockingWrites),
    giveWayNeedsEvidence: isOn("give-way-needs-evidence", flags.giveWayNeedsEvidence),
    logLevel: logLevelOf(flags),
    forceNewCluster: isOn("force-new-cluster", flags.forceNewCluster),
    quietMs: duration("quiet-time", flags.quietTime),
    holdsSequences: holdChoice(flags),
    skipCommands: skipCommands(flags),
    auditLog: flags.auditLog ?? null,
    supervised: flags.supervised === true,
  };
}

/** An empty variable must not turn off the hold. */
const holdChoice = ({ holdSequences = "" }: Flags): boolean | undefined =>
  holdSequences === "" ? undefined : isOn("hold-sequences", holdSequences);

function checkHelloSize(token: string, advertisePeerUrls: readonly string[]): void {
  const hello = Buffer.byteLength([token, ...advertisePeerUrls].join());
  if (hello > MAX_HELLO_TEXT_BYTES) {
    refuse(
      "initial-advertise-peer-urls",
      `these URLs and --initial-cluster-token exceed ${MAX_HELLO_TEXT_BYTES} bytes (${hello})`,
    );
  }
}

export const dataDirectoryOf = ({ dataDir, name = "default" }: Flags): string =>
  dataDir ?? `${name}.holdfast`;
