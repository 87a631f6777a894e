/** The parts that fixed scenarios share. */
import type { Client } from "../../../clients/typescript/core/index.js";
import { SimClient } from "../client.js";
import type { SimCluster } from "../cluster.js";
import type { Drawn } from "../defaults.js";

export interface Steps {
  readonly nodes: number;
  /** The settings that differ from the defaults. */
  readonly settings: Partial<Drawn>;
  play(cluster: SimCluster): Promise<void>;
}

/** Returns a client with the product's default TTL. */
export const clientOf = (cluster: SimCluster, name: string): Client =>
  new SimClient(cluster, name, 1, { ttlMs: 15_000 }).client;

/** Runs the cluster until the promise is settled. A rejection or a delay violates a bound. */
export async function within<T>(
  cluster: SimCluster,
  ms: number,
  what: string,
  promise: Promise<T>,
): Promise<T> {
  let problem: string | null = `it takes more than ${ms} ms`;
  let isSettled = false;
  const settle = (outcome: string | null): void => {
    problem = outcome;
    isSettled = true;
  };
  promise.then(
    () => settle(null),
    error => settle(String(error)),
  );
  await cluster.run(ms, () => isSettled);
  if (problem !== null) cluster.truth.fail(`expected that ${what} (${problem})`, "bound");
  return promise;
}
