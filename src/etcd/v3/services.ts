/** etcd's v3 API over the node's keyspace: a table of services, independent of the transport. */
import type { Services } from "../grpc/method.js";
import { authService } from "./auth.js";
import type { Backend } from "./backend.js";
import { clusterService } from "./cluster.js";
import { electionService } from "./election.js";
import { identified } from "./identified.js";
import { kvService } from "./kv.js";
import { requiringLeader } from "./leader-required.js";
import { leaseService } from "./lease.js";
import { lockService } from "./lock.js";
import { healthService, maintenanceService } from "./maintenance.js";
import { watchService } from "./watch.js";

export const etcdServices = (backend: Backend): Services =>
  requiringLeader(identified(servicesOf(backend), backend), backend);

const servicesOf = (backend: Backend): Services =>
  new Map([
    ["etcdserverpb.KV", kvService(backend)],
    ["etcdserverpb.Watch", watchService(backend)],
    ["etcdserverpb.Lease", leaseService(backend)],
    ["etcdserverpb.Cluster", clusterService(backend)],
    ["etcdserverpb.Maintenance", maintenanceService(backend)],
    ["etcdserverpb.Auth", authService(backend)],
    ["v3lockpb.Lock", lockService(backend)],
    ["v3electionpb.Election", electionService(backend)],
    ["grpc.health.v1.Health", healthService()],
  ]);

export { Backend } from "./backend.js";
export { ERRORS } from "./errors.js";
