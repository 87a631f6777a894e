/** The v2 API's access to the node's operations. The usual limits and permissions apply. */
import type { FastifyReply } from "fastify";
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import type { ApiContext } from "../../api/context.js";
import type { UnaryCalls } from "../../api/http/unary-calls.js";
import type { LeaseStatus } from "../../replica/coordinator/index.js";

export interface V2Backend {
  /** Rejects with a `RequestError`. */
  ask<Name extends OperationName>(name: Name, params: ParamsOf<Name>): Promise<ResultOf<Name>>;
  /** Resolves to null if no leader responded in time. */
  leaseStatuses(leases: readonly string[]): Promise<readonly LeaseStatus[] | null>;
  wallMs(): number;
}

/** Creates the backend for the calls of one request. */
export const backendOf = (
  { clock }: ApiContext,
  calls: UnaryCalls,
  reply: FastifyReply,
): V2Backend => ({
  ask: (name, params) => calls.ask(name, params, reply),
  leaseStatuses: leases => calls.leaseStatuses(leases),
  wallMs: () => clock.wallMs(),
});
