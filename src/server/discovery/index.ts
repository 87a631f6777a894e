/**
 * Discovers the members of a new cluster, and replaces the `--discovery…` flags with
 * `--initial-cluster`. The result is stored in the data directory, because a node may be restarted
 * before its log lists the members.
 */
import dns from "node:dns/promises";
import { mkdirSync, readFileSync } from "node:fs";
import { join as pathOf } from "node:path";
import { configurationFrom } from "../configuration.js";
import { ConfigurationError, refuse, unreadable } from "../configuration-error.js";
import { writeDurably } from "../durable-file.js";
import { rejectEtcdData } from "../etcd-data.js";
import type { Flags } from "../flag-values.js";
import { type Joining, join, patiently, registrationOf } from "./join.js";
import { type DiscoverySource, discoverySource } from "./settings.js";
import { type SrvResolver, srvMembers } from "./srv.js";
import { V2Registry } from "./v2-registry.js";
import { V3Registry } from "./v3-registry.js";

const FILE = "discovered";

export interface DiscoveryOptions extends Partial<Joining> {
  /** Whether the data directory already belongs to a member. */
  readonly holdsMember?: (directory: string) => boolean;
  readonly resolver?: SrvResolver;
}

const later = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

interface Found {
  readonly initialCluster: string;
  /** This node's peer URL according to DNS. */
  readonly ownUrl?: string;
}

/**
 * Runs discovery and returns the flags for `configurationFrom`. Rejects with ConfigurationError.
 */
export async function discovered(flags: Flags, options: DiscoveryOptions = {}): Promise<Flags> {
  const source = discoverySource(flags);
  if (source === null) return flags;
  const others = withoutDiscovery(flags);
  const configuration = configurationFrom(others);
  // Run this check first, so that a node that cannot start does not take a place in the registry.
  rejectEtcdData(configuration);
  const { dataDirectory } = configuration;
  const file = pathOf(dataDirectory, FILE);
  const kept = foundBefore(file);
  if (kept !== null) return withFound(others, kept);
  if (options.holdsMember?.(dataDirectory) === true) return others;
  const found = await find(source, others, options);
  const whole = withFound(others, found);
  configurationFrom(whole);
  keep(dataDirectory, file, found);
  return whole;
}

/** Returns the flags without the discovery flags. */
export function withoutDiscovery({
  discovery: _url,
  discoveryToken: _token,
  discoveryEndpoints: _endpoints,
  discoverySrv: _srv,
  discoverySrvName: _service,
  ...others
}: Flags): Flags {
  return others;
}

/**
 * Returns the stored discovery result, or null if there is none. A damaged file also counts as
 * missing. Ignoring the file is safe, because either discovery finds the same members again or the
 * log already lists them.
 */
function foundBefore(file: string): Found | null {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new ConfigurationError(`--data-dir: ${unreadable(file, error as Error)}`);
  }
  try {
    const found = JSON.parse(text) as Partial<Found> | null;
    return typeof found?.initialCluster === "string" ? (found as Found) : null;
  } catch {
    return null;
  }
}

/**
 * Merges the discovery result into the flags. An explicit flag takes precedence, because the member
 * may have moved since discovery.
 */
function withFound(flags: Flags, { initialCluster, ownUrl }: Found): Flags {
  const advertised = flags.initialAdvertisePeerUrls ?? ownUrl;
  const own = advertised === undefined ? {} : { initialAdvertisePeerUrls: advertised };
  return { ...flags, initialCluster, ...own };
}

async function find(
  source: DiscoverySource,
  flags: Flags,
  { wait = later, note = () => {}, resolver = dns }: DiscoveryOptions,
): Promise<Found> {
  if (source.kind === "srv")
    return patiently({ wait, note }, () => membersInDns(source, flags.name, resolver));
  const registry =
    source.kind === "url"
      ? new V2Registry(source.url)
      : new V3Registry(source.endpoints, source.token);
  const { name, advertisePeerUrls } = configurationFrom(flags);
  const own = registrationOf(name, advertisePeerUrls);
  return { initialCluster: await join(registry, own, { wait, note }) };
}

/**
 * Looks up the members in DNS. `name` is this node's name. Rejects with ConfigurationError if a
 * retry would not help, and with another error if no name server responds.
 */
export async function membersInDns(
  { domain, service }: Extract<DiscoverySource, { kind: "srv" }>,
  name = "default",
  resolver: SrvResolver = dns,
): Promise<Required<Found>> {
  const members = await srvMembers(resolver, domain, service);
  const initialCluster = members.map(one => `${one.name}=${one.url}`).join(",");
  const own = members.find(one => one.name === name);
  if (own !== undefined) return { initialCluster, ownUrl: own.url };
  return refuse("discovery-srv", `DNS lists ${initialCluster}, but this member is --name ${name}`);
}

function keep(directory: string, file: string, found: Found): void {
  try {
    mkdirSync(directory, { recursive: true });
    writeDurably(file, JSON.stringify(found));
  } catch (error) {
    throw new ConfigurationError(`--data-dir: ${(error as Error).message}`);
  }
}
