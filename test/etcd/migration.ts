/** What the tests of a migration from etcd share. */
import { expect } from "vitest";
import { holdfast } from "../e2e/cli/holdfast.js";
import type { Cluster } from "../e2e/harness/cluster.js";

/** Restores `file` for every node of a cluster that has not been started. */
export async function restoreAll(cluster: Cluster, file: string): Promise<void> {
  for (const { name, dataDirectory, initialCluster } of cluster.nodes) {
    const member = [`--name=${name}`, `--data-dir=${dataDirectory}`];
    const words = ["backup", "restore", file, ...member, `--initial-cluster=${initialCluster}`];
    expect(await holdfast(words)).toMatchObject({ code: 0 });
  }
}

/** Encodes a byte string for etcd's JSON gateway. */
export const base64 = (bytes: string): string => Buffer.from(bytes, "latin1").toString("base64");

export interface GatewayKey {
  readonly key: string;
  readonly create_revision: string;
}

export interface GatewayResponse {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly GatewayKey[];
  readonly count?: string;
  readonly key?: string;
  readonly grantedTTL?: string;
}

/** Calls the JSON gateway of etcd or Holdfast. Rejects with the response if the call fails. */
export async function gateway(url: string, path: string, body: object): Promise<GatewayResponse> {
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`${url}/v3/${path}`, request);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as GatewayResponse;
}
