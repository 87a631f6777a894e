/** Decides whether a listener serves a connection. */
import type { Socket } from "node:net";
import {
  ACCESS_CONTROL_OFF,
  ACCESS_CONTROL_UNKNOWN,
  isLocal,
  tlsRejection,
} from "../../api/http/admission.js";
import type { ConnectionCheck } from "../../api/http/server.js";
import { ONLY_METRICS } from "../../metrics/routes.js";
import type { Coordinator, Failure } from "../../replica/coordinator/index.js";
import type { ApiTls } from "../../transport/tls.js";

interface Listener {
  readonly requiresTls?: boolean;
  readonly requiresAccessControl?: boolean;
  readonly onlyMetrics?: boolean;
}

/** A node may say that access control is off only if its state is current. */
const withoutAccessControl = (coordinator: Coordinator): Failure =>
  coordinator.startingRefusal() ??
  (coordinator.knowsAccessMode() ? ACCESS_CONTROL_OFF : ACCESS_CONTROL_UNKNOWN);

export const connectionCheck =
  (
    { tls, coordinator }: { readonly tls?: ApiTls | undefined; readonly coordinator: Coordinator },
    { requiresTls = false, requiresAccessControl = false }: Listener,
  ): ConnectionCheck =>
  socket => {
    const requiresClientCertificate = tls?.requiresClientCertificate === true;
    if (requiresAccessControl && !coordinator.enforcesPermissions && !isLocal(socket))
      return withoutAccessControl(coordinator);
    return tlsRejection(socket, { requiresTls, requiresClientCertificate });
  };

/**
 * Returns the check for the gRPC calls on a connection. A rejection is checked again for each call,
 * because a gRPC client keeps its connection open.
 */
export function grpcCheck(
  { onlyMetrics = false }: Listener,
  check: ConnectionCheck,
  socket: Socket,
): () => Failure | null {
  if (onlyMetrics) return () => ONLY_METRICS;
  let refusal = check(socket);
  return () => {
    refusal &&= check(socket);
    return refusal;
  };
}
