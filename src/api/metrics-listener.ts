/**
 * A listener for `--listen-metrics-urls`. Probes and scrapers reach it without a client
 * certificate, so it serves only metrics and health. It shares the limits, TLS and shutdown of the
 * client listeners, and `/metrics` requires a login here too while access control is enabled.
 */
import type { FastifyInstance } from "fastify";
import type { Failure } from "../replica/coordinator/index.js";
import type { ApiContext } from "./context.js";
import type { Metrics } from "./http/metrics.js";
import { pathOf } from "./http/path.js";
import { addMonitoring } from "./http/service.js";
import { sendFailure } from "./http/unary-calls.js";

const PATHS: readonly string[] = ["/metrics", "/health", "/livez", "/readyz"];

/** The response to every other request, including gRPC calls. */
export const ONLY_METRICS: Failure = {
  code: "NOT_FOUND",
  message: `this port serves only ${PATHS.join(", ")}; use a client URL for other requests`,
};

export function serveOnlyMetrics(
  app: FastifyInstance,
  context: ApiContext,
  metrics: Metrics,
): FastifyInstance {
  // Unknown paths would otherwise lead to the web UI.
  app.addHook("onRequest", (request, reply, done) => {
    if (PATHS.includes(pathOf(request.originalUrl))) done();
    else sendFailure(context, reply, ONLY_METRICS);
  });
  addMonitoring(app, context, metrics);
  return app;
}
