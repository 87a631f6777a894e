/**
 * Notices endpoints that belong to different clusters. A node lists only the members of its own
 * cluster, so every endpoint must be asked. `/version` needs no quorum and no login, which could
 * take longer than the comparison may.
 */
import type { LookupAddress } from "node:dns";
import dns from "node:dns/promises";
import { once, setMaxListeners } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { json } from "node:stream/consumers";
import { parseEndpoint } from "holdfast-protocol";
import { type CommonOptions, say } from "../frame/context.js";
import { printable } from "../frame/output/table.js";
import { certificates, hasTlsOptions } from "../frame/password.js";

const WITHIN_MS = 1_000;
/** A node reports an ID of zeros until it has read its data or joined its cluster. */
const CLUSTER_ID = /^(?!0+$)[0-9a-f]{16}$/;

interface Answer {
  readonly clusterId: string;
  readonly nodeId: string;
  /** Identifies the node's process. */
  readonly instance: string;
  /** The node's name and where it answered. */
  readonly node: string;
}

function versionAt(url: URL, at: LookupAddress, signal: AbortSignal): Promise<unknown> {
  const isSecure = url.protocol === "https:";
  return new Promise((resolve, reject) => {
    const options: https.RequestOptions = {
      ...(isSecure ? certificates() : {}),
      agent: false,
      signal,
      lookup: (_host, { all }, done) =>
        all ? done(null, [at]) : done(null, at.address, at.family),
    };
    (isSecure ? https : http).get(url, options, body => resolve(json(body))).on("error", reject);
  });
}

/** Asks every address of the endpoint, because clients use all of them. Never rejects. */
async function answersAt(origin: string, signal: AbortSignal): Promise<Answer[]> {
  if (!URL.canParse(origin)) return [];
  const url = new URL("/version", origin);
  const addresses = await Promise.race([
    dns.lookup(url.hostname.replace(/^\[|\]$/g, ""), { all: true }).catch(() => []),
    once(signal, "abort").then(() => []),
  ]);
  const answers = addresses.map(async at => {
    const version = Object(await versionAt(url, at, signal).catch(() => null));
    const { clusterId, nodeId, instance, name } = version;
    const node = `${name} at ${origin}${addresses.length > 1 ? ` via ${at.address}` : ""}`;
    return CLUSTER_ID.test(clusterId) ? [{ clusterId, nodeId, instance, node }] : [];
  });
  return (await Promise.all(answers)).flat();
}

/**
 * Groups the nodes by cluster. Two processes that claim to be the same member count as two
 * clusters, because a copied data directory keeps its IDs, and IDs from before log format 13 derive
 * from the settings.
 */
function byCluster(answers: readonly Answer[]): Map<string, string[]> {
  const instances = new Map<string, string[]>();
  const nodes = new Map<string, string[]>();
  for (const { clusterId, nodeId, instance, node } of answers) {
    const known = instances.get(clusterId + nodeId) ?? [];
    if (!known.includes(instance)) known.push(instance);
    instances.set(clusterId + nodeId, known);
    const copy = known.indexOf(instance);
    const label = copy === 0 ? clusterId : `${clusterId} #${copy + 1}`;
    nodes.set(label, [...(nodes.get(label) ?? []), node]);
  }
  return nodes;
}

/** Returns a warning, or null if the endpoints that answer in time belong to one cluster. */
export async function differentClusters(endpoints: string): Promise<string | null> {
  const origins = endpoints.split(",").flatMap(endpoint => {
    const parsed = parseEndpoint(endpoint.trim(), hasTlsOptions(process.env));
    return parsed === null ? [] : [`${parsed.isSecure ? "https" : "http"}://${parsed.authority}`];
  });
  const signal = AbortSignal.timeout(WITHIN_MS);
  // Each endpoint and each of its addresses adds a listener.
  setMaxListeners(0, signal);
  const answers = await Promise.all([...new Set(origins)].map(one => answersAt(one, signal)));
  const nodes = byCluster(answers.flat());
  if (nodes.size < 2) return null;
  const clusters = [...nodes].map(([id, members]) => `${id} (${members.join(", ")})`);
  return (
    `the endpoints belong to ${nodes.size} different clusters, whose locks do not exclude each ` +
    `other: ${clusters.join(", ")}. Give all clients the endpoints of only one cluster. ` +
    "A new node that is started without --initial-cluster forms its own cluster."
  );
}

/**
 * Compares the clusters while `act` runs, and prints the warning last, even if `act` fails.
 * `differ` resolves to true if there will be a warning.
 */
export async function comparingClusters(
  { endpoints = "" }: CommonOptions,
  act: (differ: Promise<boolean>) => Promise<number>,
): Promise<number> {
  const comparison = differentClusters(endpoints);
  try {
    return await act(comparison.then(warning => warning !== null));
  } finally {
    const warning = await comparison;
    if (warning !== null) say(printable(`warning: ${warning}`));
  }
}
