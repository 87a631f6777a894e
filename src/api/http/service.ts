/** Endpoints for operators and their tools: health, readiness, metrics, version, OpenAPI. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { PROTOCOL_VERSION } from "holdfast-protocol";
import { formatNodeId } from "../../base/ids.js";
import type { ApiContext } from "../context.js";
import { ETCD_VERSION } from "../etcd/maintenance.js";
import { callerOf, identify } from "./identity.js";
import type { Metrics } from "./metrics.js";
import { openApi } from "./openapi.js";
import { sendFailure, sendJson } from "./unary-calls.js";

/** If a read takes longer than this, the node counts as unhealthy. */
const PROBE_WITHIN_MS = 1000;
const UNCONFIRMED = "no leader confirmed a read within 1 s";
const BLOCKED = "the leader has not accepted this node's writes for seconds; use another node";

/** Some load balancers use HEAD. */
const getOn =
  (app: FastifyInstance) =>
  (url: string, handler: (request: FastifyRequest, reply: FastifyReply) => void): void =>
    void app.route({ method: ["GET", "HEAD"], url, handler });

/** The routes for probes and scrapers, which metrics listeners serve as well. */
export function addMonitoring(app: FastifyInstance, context: ApiContext, metrics: Metrics): void {
  const get = getOn(app);
  // Liveness must not depend on a majority, because restarting this node would not restore one.
  get("/livez", (_request, reply) => sendJson(reply, 200, { live: true }));
  get("/health", (request, reply) => {
    // Liveness probes for versions of etcd without /livez use this parameter.
    if (/[?&]serializable=true(&|$)/.test(request.originalUrl))
      return sendJson(reply, 200, { health: true, reason: "" });
    probe(context, confirmed => {
      if (!confirmed) unavailable(context, reply, UNCONFIRMED);
      else if (context.coordinator.status().isBlocked) unavailable(context, reply, BLOCKED);
      else sendJson(reply, 200, { health: true, reason: "" });
    });
  });
  get("/readyz", (_request, reply) => {
    probe(context, confirmed => {
      const { state, waitingFor, isBlocked } = context.coordinator.status();
      if (confirmed && isBlocked) unavailable(context, reply, BLOCKED);
      else if (confirmed && state === "ready") sendJson(reply, 200, { ready: true });
      else if (waitingFor !== undefined)
        unavailable(context, reply, `the node is waiting for ${waitingFor}`);
      else if (state === "ready") unavailable(context, reply, UNCONFIRMED);
      else unavailable(context, reply, `the node is not ready: ${state}`);
    });
  });
  get("/metrics", (request, reply) => {
    identify(context, request, () => {
      const refused = context.coordinator.refusalOf(callerOf(request).caller ?? null);
      if (refused !== null) return sendFailure(context, reply, refused);
      metrics.render().then(
        text => void reply.header("content-type", metrics.contentType).send(text),
        (error: unknown) => void reply.send(error),
      );
    });
  });
}

export function addService(app: FastifyInstance, context: ApiContext, metrics: Metrics): void {
  let document: string | null = null;
  const get = getOn(app);
  addMonitoring(app, context, metrics);
  get("/version", (_request, reply) => {
    const { clusterId, nodeId, name } = context.coordinator.status();
    sendJson(reply, 200, {
      version: context.version,
      protocol: PROTOCOL_VERSION,
      clusterId,
      nodeId: formatNodeId(nodeId),
      name,
      // Clients of etcd's API request this to learn its version.
      etcdserver: ETCD_VERSION,
      etcdcluster: ETCD_VERSION,
    });
  });
  get("/v1/openapi.json", (_request, reply) => {
    document ??= JSON.stringify(openApi(context.version));
    void reply.header("content-type", "application/json; charset=utf-8").send(document);
  });
}

function unavailable(context: ApiContext, reply: FastifyReply, message: string): void {
  sendFailure(context, reply, { code: "UNAVAILABLE", message });
}

function probe({ coordinator, clock }: ApiContext, done: (confirmed: boolean) => void): void {
  let isPending = true;
  const finish = (confirmed: boolean): void => {
    if (!isPending) return;
    isPending = false;
    stopWaiting();
    done(confirmed);
  };
  const stopWaiting = clock.after(PROBE_WITHIN_MS, () => finish(false));
  coordinator.probe(finish);
}
