/**
 * Clients may ask to be notified soon when the node has no leader: calls with `hasleader: true` in
 * their headers fail without a leader, and streams end after some time without one.
 *
 * A new stream waits for a leader as long as an open one does. Go's client never resumes a watch
 * after "no leader", and it reconnects just when a node has restarted or an election is in
 * progress.
 */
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

/** Opens and ends the streams that need a leader. Its timer runs only while there are some. */
class LeaderWatch {
  readonly #clock: Clock;
  readonly #hasLeader: () => boolean;
  readonly #streams = new Set<Dependent>();
  /** Those that wait for a leader before they open. */
  readonly #waiting = new Set<Dependent>();
  #leaderSeenMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel | null = null;

  constructor(clock: Clock, hasLeader: () => boolean) {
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
      } else if (nowMs - this.#leaderSeenMs >= WITHOUT_LEADER_MS) {
        for (const { arrivedMs, end } of [...this.#streams])
          if (nowMs - arrivedMs >= WITHOUT_LEADER_MS) end(ERRORS.noLeader());
      }
    });
  }
}

/** The same services with this rule. */
export function requiringLeader(services: Services, backend: Backend): Services {
  const hasLeader = (): boolean => backend.position.hasLeader;
  const watch = new LeaderWatch(backend.context.clock, hasLeader);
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
