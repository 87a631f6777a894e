/**
 * A node's client port: the kernel's accept queue, the handshakes, and the frames of open
 * connections, each with its cost in CPU time.
 *
 * A simulated connection stands for `scale` real connections, called its copies. Each copy passes
 * through the product's schedulers separately and costs what one real connection costs, so the time
 * budgets work as they do in a real node. A step takes effect once all copies have completed it.
 * Only the sessions, the replica and the clients therefore see a smaller fleet.
 */
import { looksUrgent } from "../../../src/api/websocket/messages.js";
import { decodeMsgpack, encodeMsgpack } from "../../../src/api/websocket/msgpack.js";
import { FrameSession, type SessionContext } from "../../../src/api/websocket/session.js";
import { Ring } from "../../../src/base/ring.js";
import type { Coordinator } from "../../../src/replica/coordinator/index.js";
import { Handshakes } from "../../../src/transport/fairness/handshakes.js";
import { FairInput } from "../../../src/transport/fairness/input.js";
import { ClientSource } from "../../../src/transport/fairness/source.js";
import { sessionContext } from "../client-endpoints.js";
import type { EventLoop } from "./event-loop.js";
import type { Costs } from "./plan.js";
import type { Socket } from "./socket.js";

/** Linux's default for `net.core.somaxconn`. */
const BACKLOG = 4096;
/** Node accepts one connection per listening descriptor and iteration. */
const ACCEPTS_PER_ITERATION = 32;
/**
 * The schedulers serve the connections of one address in turn, as they serve different addresses.
 * An address for each client would interleave the copies of all clients instead.
 */
const ADDRESS = "fleet";
const KEEP_ALIVE = "lease.keepalive";

export interface ListenerHost {
  readonly scale: number;
  readonly costs: Costs;
  /** Called when a node spends a copy's handshake on a client that has left. */
  onWastedHandshake(): void;
}

/** A step of a connection, which takes effect when the last copy has completed it. */
interface Step {
  copiesLeft: number;
  readonly costMs: number;
  readonly effect: () => void;
  /** Null unless the step is a frame. */
  readonly frame: Buffer | null;
}

export class Listener {
  readonly #host: ListenerHost;
  readonly #loop: EventLoop;
  readonly #input: FairInput;
  readonly #handshakes: Handshakes;
  readonly #context: SessionContext;
  /** The kernel's accept queue, with one element for each copy. */
  readonly #backlog = new Ring<() => void>();
  readonly #sockets = new Set<Socket>();

  constructor(host: ListenerHost, loop: EventLoop, coordinator: Coordinator) {
    this.#host = host;
    this.#loop = loop;
    this.#input = new FairInput({ clock: loop, endOfTurn: loop });
    this.#handshakes = new Handshakes({ clock: loop, endOfTurn: loop });
    this.#context = sessionContext(loop, coordinator);
  }

  /** The connections that the kernel has established and the client has not closed. */
  get sockets(): readonly Socket[] {
    for (const socket of this.#sockets) if (socket.isClosed) this.#sockets.delete(socket);
    return [...this.#sockets];
  }

  /** Establishes a connection, or returns false if the accept queue is full. */
  offer(socket: Socket): boolean {
    if (this.#backlog.length >= BACKLOG) return false;
    if (this.#backlog.length === 0) this.#loop.enter(() => this.#accept());
    this.#sockets.add(socket);
    const handshake = this.#handshakeOf(socket);
    for (let copy = 0; copy < this.#host.scale; copy += 1) this.#backlog.push(handshake);
    return true;
  }

  #accept(): void {
    for (let count = 0; count < ACCEPTS_PER_ITERATION && this.#backlog.length > 0; count += 1) {
      this.#loop.spend(this.#host.costs.accept);
      this.#backlog.shift()?.();
    }
    if (this.#backlog.length > 0) this.#loop.enter(() => this.#accept());
  }

  /** Returns the function that handles an accepted copy of `socket`, as port-sharing.ts does. */
  #handshakeOf(socket: Socket): () => void {
    const loop = this.#loop;
    const { costs, scale } = this.#host;
    let copiesLeft = scale;
    const queue = (isContinued: boolean, costMs: number, done: () => void): void =>
      loop.enter(() =>
        this.#handshakes.add({
          address: ADDRESS,
          isContinued,
          hasLeft: () => socket.hasLeft,
          skip: () => loop.spend(costs.close),
          run: () => {
            loop.spend(costMs);
            if (socket.hasLeft) this.#host.onWastedHandshake();
            done();
          },
        }),
      );
    const upgrade = (): void =>
      queue(costs.tls > 0, costs.upgrade, () => {
        if (--copiesLeft === 0) this.#open(socket);
      });
    return costs.tls > 0 ? () => queue(false, costs.tls, upgrade) : upgrade;
  }

  #open(socket: Socket): void {
    const loop = this.#loop;
    const { scale } = this.#host;
    const session = new FrameSession(this.#context, {
      send: messages => {
        const frame = Buffer.from(encodeMsgpack(messages));
        loop.spend(this.#host.costs.frame * scale);
        socket.toClient(loop.aheadMs, events => events.onFrame(frame));
      },
      bufferedBytes: () => 0,
      close: (_code, reason) => socket.reset(loop.aheadMs, reason),
    });
    const steps: Step[] = [];
    const readers = Array.from({ length: scale }, () => this.#readerOf(steps));
    socket.onArrival = frame => {
      steps.push(this.#stepOf(frame, session));
      loop.enter(() => {
        for (const read of readers) read();
      });
    };
    socket.isOpen = true;
    if (socket.hasLeft) socket.onArrival(null);
    else socket.toClient(loop.aheadMs, events => events.onOpen());
  }

  #stepOf(frame: Buffer | null, session: FrameSession): Step {
    const { costs, scale: copiesLeft } = this.#host;
    if (frame === null)
      return { copiesLeft, costMs: costs.close, effect: () => session.closed(), frame };
    const messages = decodeMsgpack(frame) as readonly { hello?: unknown; op?: string }[];
    let costMs = costs.frame;
    for (const { hello, op } of messages)
      if (hello !== undefined) costMs += costs.hello;
      else if (op !== undefined) costMs += op === KEEP_ALIVE ? costs.keepAlive : costs.request;
    return { copiesLeft, costMs, effect: () => session.receive(messages), frame };
  }

  /** Returns a function that reads all input of one copy, unless that copy is paused. */
  #readerOf(steps: readonly Step[]): () => void {
    let isPaused = false;
    let next = 0;
    const read = (): void => {
      if (!isPaused) while (next < steps.length) this.#handle(source, steps[next++] as Step);
    };
    const readable = {
      pause: () => {
        isPaused = true;
      },
      resume: () => {
        isPaused = false;
        if (next < steps.length) this.#loop.enter(read);
      },
    };
    const source = new ClientSource({ address: ADDRESS, connection: readable, readable });
    return read;
  }

  /** Corresponds to the socket's listeners in src/api/websocket/endpoint.ts. */
  #handle(source: ClientSource, step: Step): void {
    const run = (): void => {
      this.#loop.spend(step.costMs);
      if (--step.copiesLeft === 0) step.effect();
    };
    const { frame } = step;
    if (frame === null) this.#input.handle(source, run);
    else this.#input.handleMessage(source, frame.length, () => looksUrgent(frame), run);
  }
}
