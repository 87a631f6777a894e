/** Serves etcd's v2 API on the node's listeners. */
import type { FastifyInstance } from "fastify";
import type { ApiContext } from "../api/context.js";
import type { InFlightRequests } from "../api/http/in-flight.js";
import type { UnaryCalls } from "../api/http/unary-calls.js";
import { addDiscovery } from "./v2/discovery.js";
import { V2Keys } from "./v2/keys.js";
import { addMembers } from "./v2/members.js";
import { addStats } from "./v2/stats.js";

export class EtcdV2Api {
  readonly #context: ApiContext;
  readonly #calls: UnaryCalls;
  readonly #keys: V2Keys;

  constructor(context: ApiContext, calls: UnaryCalls, inFlight: InFlightRequests) {
    this.#context = context;
    this.#calls = calls;
    this.#keys = new V2Keys(context, calls, inFlight);
  }

  /** The number of requests that are waiting for an event. */
  get waits(): number {
    return this.#keys.size;
  }

  addRoutes(app: FastifyInstance): void {
    this.#keys.register(app);
    addMembers(app, this.#context, this.#calls);
    addStats(app, this.#context);
    addDiscovery(app, this.#context, this.#calls);
  }

  /** Closes the waiting requests. */
  stop(): void {
    this.#keys.stop();
  }
}
