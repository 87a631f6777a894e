/**
 * Implements the `hasleader: true` metadata, with which a client asks to fail fast while the node
 * has no leader. Unary calls fail immediately, and streams fail after some time without a leader.
 *
 * A new stream does not fail immediately either, but gets the same grace period as a stream that is
 * already open. The Go client typically reconnects right after a restart or during an election,
 * when there is briefly no leader. It never resumes a watch after a "no leader" error, so failing
 * the new stream would end the client's watches permanently.
 */
import { allowingForElection } from "../../base/election-timing.js";
import type { Cancel, Clock } from "../../base/ports.js";
import type { Method, RpcCall, Services } from "../grpc/method.js";
import type { RpcError } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { type Admit, deferringOpen } from "./deferred-open.js";
import { ERRORS } from "./errors.js";

const LOOK_EVERY_MS = 100;
const WITHOUT_LEADER_MS = 3_000;

const isAsked = ({ metadata }: RpcCall): boolean => metadata["hasleader"] === "true";

/** A stream that requires a leader. */
interface Dependent {
  readonly arrivedMs: number;
  /** Passes the stream to its service. */
  readonly open: () => void;
  readonly end: (error: RpcError) => void;
}

/**
 * Opens the streams that require a leader, and fails those streams if there is no leader for too
 * long. The timer runs only while such streams exist.
 */
class LeaderWatch {
  readonly #clock: Clock;
  readonly #hasLeader: () => boolean;
  readonly #graceMs: number;
  readonly #streams = new Set<Dependent>();
  /** The streams that are waiting for a leader before they open. */
  readonly #waiting = new Set<Dependent>();
  #leaderSeenMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel | null = null;

  constructor(clock: Clock, hasLeader: () => boolean, graceMs: number) {
    this.#graceMs = graceMs;
    this.#clock = clock;
    this.#hasLeader = hasLeader;
  }

  add(call: RpcCall, open: () => void, end: (error: RpcError) => void): void {
    const stream = { arrivedMs: this.#clock.monotonicMs(), open, end };
    const hasLeader = this.#hasLeader();
    if (this.#cancel === null) this.#lookLater();
    this.#streams.add(stream);
    if (!hasLeader) this.#waiting.add(stream);
    call.whenOver(() => {
      this.#streams.delete(stream);
      this.#waiting.delete(stream);
      if (this.#streams.size > 0) return;
      this.#cancel?.();
      this.#cancel = null;
    });
    if (hasLeader) open();
  }

  #lookLater(): void {
    this.#cancel = this.#clock.after(LOOK_EVERY_MS, () => {
      this.#lookLater();
      const nowMs = this.#clock.monotonicMs();
      if (this.#hasLeader()) {
        this.#leaderSeenMs = nowMs;
        for (const stream of this.#waiting) {
          this.#waiting.delete(stream);
          stream.open();
        }
      } else if (nowMs - this.#leaderSeenMs >= this.#graceMs) {
        for (const { arrivedMs, end } of [...this.#streams])
          if (nowMs - arrivedMs >= this.#graceMs) end(ERRORS.noLeader());
      }
    });
  }
}

/** Wraps every method so that it honours `hasleader`. */
export function requiringLeader(services: Services, backend: Backend): Services {
  const hasLeader = (): boolean => backend.position.hasLeader;
  const { clock, coordinator } = backend.context;
  const graceMs = allowingForElection(WITHOUT_LEADER_MS, coordinator.electionTimeoutMs);
  const watch = new LeaderWatch(clock, hasLeader, graceMs);
  const isRefused = (call: RpcCall): boolean => isAsked(call) && !hasLeader();
  const admit: Admit = (call, open, end) => (isAsked(call) ? watch.add(call, open, end) : open());
  const guarded = (method: Method): Method => {
    if (method.kind === "unary")
      return {
        ...method,
        handle: (request, call) =>
          isRefused(call) ? Promise.reject(ERRORS.noLeader()) : method.handle(request, call),
      };
    return deferringOpen(method, admit);
  };
  return new Map(
    [...services].map(([service, methods]) => [
      service,
      new Map([...methods].map(([name, method]) => [name, guarded(method)])),
    ]),
  );
}
