/** Endpoints for operators and their tools: health, readiness, version, OpenAPI. */
import { randomUUID } from "node:crypto";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { PROTOCOL_VERSION } from "holdfast-protocol";
import { formatNodeId } from "../../base/ids.js";
import type { ApiContext } from "../context.js";
import { IS_STANDBY } from "../websocket/standby-rule.js";
import { openApiTexts } from "./openapi.js";
import { namespacePathOf } from "./path.js";
import { sendFailure, sendJson } from "./unary-calls.js";

/** If a read takes longer than this, the node counts as unhealthy. */
const PROBE_WITHIN_MS = 1000;
const UNCONFIRMED = "no leader confirmed a read within 1 s";
const BLOCKED =
  "the leader has not accepted this node's writes for several seconds; use another node";

/** Tells apart nodes whose IDs are equal, because they were started with the same settings. */
const INSTANCE = randomUUID();

/** Registers routes for both GET and HEAD, because some load balancers use HEAD. */
export const getOn =
  (app: FastifyInstance) =>
  (url: string, handler: (request: FastifyRequest, reply: FastifyReply) => void): void =>
    void app.route({ method: ["GET", "HEAD"], url, handler });

/** Adds the health probe routes, which both client listeners and metrics listeners serve. */
export function addProbes(app: FastifyInstance, context: ApiContext): void {
  const get = getOn(app);
  // Liveness must not depend on a quorum, because restarting this node would not restore the
  // quorum.
  get("/livez", (_request, reply) => sendJson(reply, 200, { live: true }));
  get("/health", (request, reply) => {
    // Older etcd versions lack /livez, so liveness probes that were written for them use
    // `serializable=true` instead.
    if (/[?&]serializable=true(&|$)/.test(request.originalUrl))
      return sendJson(reply, 200, { health: true, reason: "" });
    probe(context, confirmed => {
      if (!confirmed) unavailable(context, reply, UNCONFIRMED);
      else if (context.coordinator.status().isBlocked) unavailable(context, reply, BLOCKED);
      else sendJson(reply, 200, { health: true, reason: "" });
    });
  });
  get("/readyz", (request, reply) => {
    // Load balancers must not send clients to a standby. Its health is reported by /health.
    if (context.coordinator.isStandby) return sendFailure(context, reply, IS_STANDBY);
    probe(context, confirmed => {
      const { state, waitingFor, isBlocked } = context.coordinator.status();
      if (confirmed && isBlocked) unavailable(context, reply, BLOCKED);
      else if (confirmed && state === "ready") readyIfLinked(context, request, reply);
      else if (waitingFor !== undefined)
        unavailable(context, reply, `the node is waiting for ${waitingFor}`);
      else if (state === "ready") unavailable(context, reply, UNCONFIRMED);
      else unavailable(context, reply, `the node is not ready: ${state}`);
    });
  });
}

export function addService(app: FastifyInstance, context: ApiContext, etcdVersion: string): void {
  const documentAt = openApiTexts(context.version);
  const get = getOn(app);
  addProbes(app, context);
  get("/version", (_request, reply) => {
    const { clusterId, nodeId, name, linkedUrls } = context.coordinator.status();
    sendJson(reply, 200, {
      version: context.version,
      protocol: PROTOCOL_VERSION,
      clusterId,
      nodeId: formatNodeId(nodeId),
      name,
      linkedUrls,
      instance: INSTANCE,
      // etcd clients read this field to learn the version of the etcd API.
      etcdserver: etcdVersion,
      etcdcluster: etcdVersion,
    });
  });
  get("/v1/openapi.json", (request, reply) => {
    const document = documentAt(namespacePathOf(request.originalUrl));
    void reply.header("content-type", "application/json; charset=utf-8").send(document);
  });
}

/** Responds for a node that can serve clients. `linked=true` also requires its links to voters. */
function readyIfLinked(context: ApiContext, request: FastifyRequest, reply: FastifyReply): void {
  const needsLinks = /[?&]linked=true(&|$)/.test(request.originalUrl);
  const awaited = needsLinks ? context.coordinator.awaitedVoters() : [];
  if (awaited.length === 0) sendJson(reply, 200, { ready: true });
  else unavailable(context, reply, `the node has no link to ${awaited.join(", ")} yet`);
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
  coordinator.checkHealth(finish);
}
