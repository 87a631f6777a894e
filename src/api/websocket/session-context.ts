/** The interfaces between a session and the code that runs it. */

import type { ServerMessage } from "holdfast-protocol";
import type { Clock, EndOfTurn } from "../../base/ports.js";
import type { Coordinator } from "../../replica/coordinator/index.js";
import type { Slices } from "../../transport/fairness/slices.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import type { MemoryBudget } from "../../transport/memory/budget.js";
import type { FieldCodec } from "../calls/byte-strings.js";
import type { Operations } from "../calls/validation.js";
import type { ObserveCall } from "../context.js";
import type { ApiLimits } from "../limits.js";
import type { Namespace } from "../namespace/namespace.js";
import type { FairCalls } from "../overload/calls.js";

/** Receives a session's messages. */
export interface SessionSink {
  /** Sends the messages in one frame. Throws if they cannot be encoded. */
  send(messages: readonly ServerMessage[], approximateBytes: number): void;
  /** Returns the number of bytes that were passed to `send` but are still buffered. */
  bufferedBytes(): number;
  /** Closes the connection after sending pending data. The session's `closed` is called later. */
  close(code: number, reason: string): void;
  /** If absent, the session cannot pause its input and is scheduled as a separate client. */
  readonly source?: ClientSource;
  /** The namespace that the connection's path selects. */
  readonly namespace?: Namespace | null;
}

/** The dependencies that all sessions share. */
export interface SessionContext {
  readonly coordinator: Coordinator;
  readonly operations: Operations;
  readonly codec: FieldCodec;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly limits: ApiLimits;
  readonly observe: ObserveCall;
  /** The node's only scheduler for expensive calls. */
  readonly calls: FairCalls;
  /** If absent, a connection whose backlog has drained resumes immediately. */
  readonly slices?: Slices;
  /** The budget that the accounts of the sessions' sources belong to. */
  readonly memory?: MemoryBudget;
  /** Creates the id that identifies an error in the log. */
  nextRequestId(): string;
}
