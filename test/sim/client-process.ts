/**
 * A client's process: the product's client and single calls over the simulated network, and what
 * user code needs to wait in simulated time.
 */
import { connectOver } from "../../clients/typescript/core/client.js";
import type { Client, ConnectOptions, Platform } from "../../clients/typescript/core/index.js";
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import type { Outcome } from "../../src/replica/coordinator/index.js";
import { CALL_PORT, type PlainCall, WEBSOCKET_PORT } from "./client-endpoints.js";
import { ETCD_PORT, type EtcdCall, type EtcdReply, PING } from "./etcd-endpoint.js";
import { FrameWire, networkOf } from "./framing.js";
import { drawDrift, type Process } from "./process.js";
import type { World } from "./world.js";

/** Observes the frames of a client. */
interface FrameTap {
  sent(frame: Uint8Array): void;
  received(frame: Uint8Array): void;
}

export class ClientProcess {
  readonly name: string;
  readonly process: Process;
  readonly random: SeededRandom;
  /** How many connections were established. */
  connections = 0;
  readonly #world: World;
  readonly #network: ReturnType<typeof networkOf>;
  /** The open connections, each with a function that tells its user that it has broken. */
  readonly #wires = new Map<FrameWire, () => void>();

  constructor(world: World, name: string, life: number) {
    this.name = name;
    this.#world = world;
    this.random = randomStream(world.seed, `${name}/${life}`);
    const { random } = this;
    this.process = world.process(name, random.below(1_000_000_000), drawDrift(random));
    this.#network = networkOf(world.network.host(name), this.process);
  }

  /** Creates the product's client in this process. */
  connect(nodes: readonly string[], options: ConnectOptions, tap?: FrameTap): Client {
    const urls = nodes.map(node => `http://${node}:${WEBSOCKET_PORT}`);
    return connectOver(this.#platform(tap), urls, options);
  }

  #platform(tap?: FrameTap): Platform {
    const { process, random } = this;
    return {
      monotonicMs: () => process.monotonicMs(),
      wallMs: () => process.wallMs(),
      after: (delayMs, callback) => process.after(delayMs, callback),
      schedule: callback => process.schedule(callback),
      below: bound => random.below(bound),
      dial: (url, events) => {
        const { hostname } = new URL(url);
        let wire: FrameWire | null = null;
        let closed = false;
        const forget = (): void => {
          if (wire !== null) this.#wires.delete(wire);
        };
        const to = { host: hostname, port: WEBSOCKET_PORT };
        const cancel = this.#network.connect(to, 20_000, (error, connection) => {
          if (connection === null) {
            events.onClose(error?.code ?? "failed");
            return;
          }
          wire = new FrameWire(connection, {
            frame: bytes => {
              if (closed) return;
              tap?.received(bytes);
              events.onFrame(bytes);
            },
            drained: () => {},
            closed: reason => {
              forget();
              if (!closed) events.onClose(reason);
            },
          });
          this.#wires.set(wire, () => {
            wire = null;
            closed = true;
            events.onClose("reset");
          });
          this.connections += 1;
          events.onOpen();
        });
        return {
          send: frame => {
            tap?.sent(frame);
            wire?.send(frame);
          },
          close: () => {
            closed = true;
            cancel();
            forget();
            wire?.close();
          },
        };
      },
    };
  }

  /** Pads a value to a drawn size. */
  sized(text: string, maxBytes?: number): string {
    return this.#world.sizes?.pad(text, maxBytes) ?? text;
  }

  /** In the client's own time. Never resolves once it is dead. */
  sleep(ms: number): Promise<void> {
    return new Promise(resolve => {
      this.process.after(ms, resolve);
    });
  }

  /** One call as over HTTP; null: the connection broke, or there was no response in time. */
  plainCall(node: string, call: PlainCall, withinMs: number): Promise<Outcome | null> {
    return this.#exchange({ host: node, port: CALL_PORT }, call, withinMs);
  }

  /** Like `plainCall`, for etcd's Lock and Election services. */
  etcdCall(node: string, call: EtcdCall, withinMs: number): Promise<EtcdReply | null> {
    return this.#exchange({ host: node, port: ETCD_PORT }, call, withinMs);
  }

  /** Delivers a call that the client has given up. The cancellation follows `gapMs` later. */
  lateEtcdCall(node: string, call: EtcdCall, gapMs: number): void {
    void this.#exchange({ host: node, port: ETCD_PORT }, call, gapMs, false);
  }

  #exchange<Reply>(
    to: { host: string; port: number },
    call: object,
    withinMs: number,
    isWaiting = true,
  ): Promise<Reply | null> {
    return new Promise(resolve => {
      let wire: FrameWire | null = null;
      let over = false;
      const finish = (outcome: Reply | null): void => {
        if (over) return;
        over = true;
        cancelTimer();
        cancelDial();
        if (wire !== null) this.#wires.delete(wire);
        wire?.destroy();
        resolve(outcome);
      };
      const cancelTimer = this.process.after(withinMs, () => finish(null));
      const cancelDial = this.#network.connect(to, 2_000, (_error, connection) => {
        if (connection === null) return finish(null);
        wire = new FrameWire(connection, {
          frame: bytes => {
            const text = Buffer.from(bytes).toString();
            if (text !== PING) finish(JSON.parse(text) as Reply);
            else if (isWaiting) wire?.send(Buffer.from(PING));
          },
          drained: () => {},
          closed: () => finish(null),
        });
        this.#wires.set(wire, () => {
          wire = null;
          finish(null);
        });
        wire.send(Buffer.from(JSON.stringify(call)));
      });
    });
  }

  /**
   * Breaks all connections on the client's side only. The nodes consider them open until the
   * returned function is called. Returns null if the client has no connection.
   */
  dropConnections(): (() => void) | null {
    const dropped = [...this.#wires];
    if (dropped.length === 0) return null;
    this.#wires.clear();
    this.process.enter(() => {
      for (const [, broken] of dropped) broken();
    });
    return () => {
      for (const [wire] of dropped) wire.destroy();
    };
  }
}
