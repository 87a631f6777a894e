/** Connects the node's memory budget to logins, errors and the log. */
import type { FastifyBaseLogger } from "fastify";
import {
  callClassOf,
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationName,
} from "holdfast-protocol";
import type { Clock } from "../../base/ports.js";
import type { Caller, Coordinator, Failure } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import { MemoryBudget, type Refusal } from "../../transport/memory/budget.js";
import type { Purpose } from "../../transport/memory/pool.js";
import { proofOf } from "../calls/proof.js";

/** The heap usage of a call, a waiting request or a watch, without its parameters. */
export const CALL_BYTES = 2_560;
/** The heap usage of a watch on a WebSocket once it has started, without its parameters. */
export const WATCH_BYTES = 1_536;

/** The message is searched for in logs, and etcd's APIs send it too. */
export const NO_MEMORY = {
  code: "OVERLOADED",
  message:
    "the node's memory budget for clients is used up; keep fewer watches and waiting requests open, " +
    "send fewer or smaller requests at a time, read the responses, and retry",
} as const satisfies Failure;

const PURPOSES = new Map(
  OPERATION_NAMES.map((name): [OperationName, Purpose] => {
    const mayLast = callClassOf(name) !== "prompt";
    return [name, mayLast ? "lasting" : OPERATION_TABLE[name].priority];
  }),
);

/** Returns how the memory budget treats a call of the operation. */
export const purposeOf = (name: OperationName): Purpose => PURPOSES.get(name) as Purpose;

/** The minimum interval between warnings, because thousands of requests may be rejected. */
const WARN_EVERY_MS = 60_000;

const ACTIONS: Readonly<Record<Refusal, string>> = {
  request: "rejected a request from",
  connection: "rejected a connection from",
  eviction: "closed a connection or stream of",
};

export function makeMemoryBudget(
  sizeBytes: () => number,
  clock: Clock,
  logger: FastifyBaseLogger,
  onRefusal?: () => void,
): MemoryBudget {
  let warnedMs = Number.NEGATIVE_INFINITY;
  const budget: MemoryBudget = new MemoryBudget({
    sizeBytes,
    onRefusal: (refusal, client) => {
      onRefusal?.();
      if (clock.monotonicMs() - warnedMs < WARN_EVERY_MS) return;
      warnedMs = clock.monotonicMs();
      logger.warn(
        { client, usedBytes: budget.usedBytes, budgetBytes: sizeBytes() },
        `the memory budget for clients is used up: ${ACTIONS[refusal]} ${client}; if this load ` +
          "is expected, raise --max-old-space-size in NODE_OPTIONS",
      );
    },
  });
  return budget;
}

interface Logins {
  readonly coordinator: Coordinator;
  readonly memory?: MemoryBudget | undefined;
}

/** Moves the connection out of the anonymous clients' share if `caller` has logged in. */
export function noteCaller({ memory }: Logins, { account }: ClientSource, caller: Caller): void {
  if (caller.user !== 0) memory?.identified(account);
}

/**
 * Checks the credentials in a request's headers before its body is admitted, so that the first
 * request of a connection is not limited to the anonymous clients' share. A password is checked
 * only if that share is short, because a wrong password would count as two failed logins.
 */
export function identifyEarly(
  context: Logins,
  source: ClientSource,
  authorization: string | undefined,
  bytes: number,
): void {
  const { account, address, certificate } = source;
  if (!account.connection.isAnonymous) return;
  const proof = proofOf(authorization, certificate);
  if (proof === null || ("password" in proof && !account.isCrowded(bytes))) return;
  context.coordinator.identify(proof, address, caller => noteCaller(context, source, caller));
}
