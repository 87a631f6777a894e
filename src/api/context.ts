/** The dependencies that all endpoints of a node share. */

import type { FastifyBaseLogger } from "fastify";
import type { OperationName } from "holdfast-protocol";
import { nanoid } from "nanoid";
import type { Bytes, Clock, EndOfTurn } from "../base/ports.js";
import type { Coordinator } from "../replica/coordinator/index.js";
import { FairInput } from "../transport/fairness/input.js";
import { Slices } from "../transport/fairness/slices.js";
import type { Source } from "../transport/fairness/source.js";
import type { MemoryBudget } from "../transport/memory/budget.js";
import { FieldCodec } from "./calls/byte-strings.js";
import { checkedOperations, type Operations } from "./calls/validation.js";
import { API_LIMITS, type ApiLimits } from "./limits.js";
import { FairCalls } from "./overload/calls.js";
import { makeMemoryBudget } from "./overload/memory.js";

/** Reports a completed call to the metrics. */
export type ObserveCall = (operation: OperationName, tookMs: number, ok: boolean) => void;

export interface ApiContext {
  readonly coordinator: Coordinator;
  readonly operations: Operations;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly bytes: Bytes;
  readonly jsonCodec: FieldCodec;
  readonly msgpackCodec: FieldCodec;
  readonly limits: ApiLimits;
  readonly logger: FastifyBaseLogger;
  readonly observe: ObserveCall;
  readonly calls: FairCalls;
  readonly input: FairInput;
  readonly slices: Slices;
  readonly memory: MemoryBudget;
  readonly version: string;
  nextRequestId(): string;
  /** Drops the queued input and calls of a client that has disconnected. */
  disconnected(source: Source): void;
}

export interface ApiContextOptions {
  readonly coordinator: Coordinator;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly bytes: Bytes;
  readonly logger: FastifyBaseLogger;
  readonly version: string;
  readonly limits?: ApiLimits;
  /** Returns the size of the memory budget for all clients. If absent, the budget is unlimited. */
  readonly memoryBytes?: () => number;
  /** Called whenever that budget rejects or evicts something. */
  readonly onMemoryRefusal?: () => void;
}

export function makeApiContext(
  options: ApiContextOptions,
  observe: ObserveCall = () => {},
): ApiContext {
  const calls = new FairCalls(options);
  const input = new FairInput(options);
  const { memoryBytes = () => Number.POSITIVE_INFINITY, clock, logger } = options;
  const prefix = nanoid(8);
  let requests = 0;
  return {
    ...options,
    limits: options.limits ?? API_LIMITS,
    operations: checkedOperations(),
    jsonCodec: new FieldCodec(options.bytes, "json"),
    msgpackCodec: new FieldCodec(options.bytes, "msgpack"),
    observe,
    calls,
    input,
    slices: new Slices(options),
    memory: makeMemoryBudget(memoryBytes, clock, logger, options.onMemoryRefusal),
    nextRequestId: () => {
      requests += 1;
      return `${prefix}-${requests}`;
    },
    disconnected: source => {
      input.drop(source);
      calls.disconnected(source);
    },
  };
}
