/**
 * Assigns workloads to clients. The workloads of one client share its connection, its session and
 * its windows, as the parts of an application do.
 */
import { randomStream } from "../../src/base/random.js";
import { pausedHolders, suspendedHolders } from "./paused-holders.js";
import type { Overrides } from "./script.js";
import type { Workload } from "./work.js";

export interface ClientPlan {
  readonly name: string;
  readonly workloads: readonly Workload[];
}

const MAX_WORKLOADS = [3, 8, 24];

/** Such a client is paused most of the time, and lets its leases expire. */
export const pausesItself = ({ workloads }: ClientPlan): boolean =>
  workloads.includes(pausedHolders) || workloads.includes(suspendedHolders);

/** Copies of one workload are meant to contend, and tell each other apart by their clients. */
const mayShare = (a: ClientPlan, b: ClientPlan): boolean =>
  !pausesItself(a) && !pausesItself(b) && !a.workloads.some(one => b.workloads.includes(one));

/** Merges clients in half of the seeds. A merged client keeps the name of its first part. */
export function shareClients(
  seed: number,
  clients: readonly ClientPlan[],
  { sharing, workloads }: Overrides,
  note: (what: string) => void,
): readonly ClientPlan[] {
  const random = randomStream(seed, "sharing");
  const isDrawn = random.below(2) === 0 && workloads === undefined;
  if (!(sharing ?? isDrawn)) return clients;
  const most = MAX_WORKLOADS[random.below(MAX_WORKLOADS.length)] as number;
  const merged: { readonly name: string; readonly workloads: Workload[] }[] = [];
  for (const client of clients) {
    const hosts = merged.filter(one => one.workloads.length < most && mayShare(one, client));
    const host = hosts[random.below(Math.max(1, hosts.length))];
    if (host === undefined) merged.push({ name: client.name, workloads: [...client.workloads] });
    else {
      host.workloads.push(...client.workloads);
      note(`${host.name} also runs ${client.name}`);
    }
  }
  return merged;
}
