/**
 * A client of the test cluster. It is the real client, running with a virtual clock and in-memory
 * connections. This file implements pausing the client and dropping its keep-alives.
 */
import * as timers from "node:timers";
import {
  type Client,
  type ConnectOptions,
  connectOver,
  nodePlatform,
  type Platform,
  type Wire,
  type WireEvents,
} from "holdfast-client";
import { NAMESPACE_PATH } from "holdfast-protocol";
import { decodeMsgpack, encodeMsgpack } from "../api/websocket/msgpack.js";
import type { Connection } from "../base/network.js";
import { randomStream } from "../base/random.js";
import type { LoopDriver } from "./loop-driver.js";
import type { MemoryNetwork } from "./memory-network.js";
import { CLIENT_PORT, clientUrl } from "./node.js";
import { Process } from "./process.js";
import { type Message, Traffic } from "./traffic.js";
import type { VirtualEventLoop } from "./virtual-loop.js";

/** The client's default timeout. */
const TIMEOUT_MS = 10_000;
/**
 * A margin that is added to a call's timeout, because the caller may be notified of the timeout
 * slightly late.
 */
const SLACK_MS = 1_000;
const DIAL_WITHIN_MS = 20_000;

export interface ClientEnvironment {
  readonly loop: VirtualEventLoop;
  readonly network: MemoryNetwork;
  readonly driver: LoopDriver;
  readonly seed: number;
  readonly nodes: readonly string[];
}

/** A function that `close()` stops gets this much real time, because it may do real I/O. */
const REAL_DELAY_MS = 1_000;

// Fake timers in a test must not replace these functions.
const { clearTimeout, setTimeout } = timers;

export class TestClient {
  readonly client: Client;
  readonly process: Process;
  losesKeepAlives = false;
  readonly #name: string;
  readonly #environment: ClientEnvironment;
  readonly #traffic: Traffic;
  /** The delays of the client itself, for which the clock must run. */
  readonly #delays = new Set<unknown>();

  constructor(
    name: string,
    environment: ClientEnvironment,
    { namespace, ...options }: ConnectOptions & { readonly namespace?: string },
  ) {
    const { loop, driver, nodes } = environment;
    this.#name = name;
    this.#environment = environment;
    this.#traffic = new Traffic((options.timeoutMs ?? TIMEOUT_MS) + SLACK_MS);
    this.process = new Process(loop, () => driver.ran());
    const path = namespace ? NAMESPACE_PATH + namespace : "";
    const endpoints = nodes.map(node => clientUrl(node) + path);
    this.client = connectOver(this.#platform(), endpoints, options);
  }

  /**
   * Returns whether the client is waiting for a response that a healthy cluster would send
   * immediately.
   */
  isResponseDue(nowMs: number): boolean {
    if (this.process.isPaused || this.client.state === "closed") return false;
    return this.#delays.size > 0 || this.#traffic.isResponseDue(nowMs);
  }

  /** Whether the client has unanswered requests. */
  get waits(): boolean {
    return this.client.state !== "closed" && this.#traffic.waits;
  }

  #platform(): Platform {
    const { process } = this;
    const { driver, seed } = this.#environment;
    const random = randomStream(seed, this.#name);
    return {
      monotonicMs: () => process.monotonicMs(),
      wallMs: () => process.wallMs(),
      after: (delayMs, callback) => process.after(delayMs, callback),
      schedule: callback => {
        process.schedule(callback);
        driver.kick();
      },
      scopes: nodePlatform.scopes,
      below: bound => random.below(bound),
      dial: (url, events) => this.#dial(new URL(url).hostname, events),
      virtualClock: {
        get isRunning() {
          return driver.isAdvancing;
        },
        runSoon: () => this.#runClockSoon(),
      },
    };
  }

  #runClockSoon(): () => void {
    const timer = setTimeout(() => {
      this.#delays.add(timer);
      this.#environment.driver.kick();
    }, REAL_DELAY_MS);
    return () => {
      clearTimeout(timer);
      this.#delays.delete(timer);
    };
  }

  #dial(host: string, events: WireEvents): Wire {
    const { network, driver } = this.#environment;
    let connection: Connection | null = null;
    let isClosed = false;
    const closed = (reason: string): void => {
      if (isClosed) return;
      this.#traffic.lost(events, this.process.monotonicMs());
      events.onClose(reason);
    };
    this.#traffic.dialled(this.process.monotonicMs());
    const to = { host, port: CLIENT_PORT };
    const cancel = network.host(this.#name).connect(to, DIAL_WITHIN_MS, (error, made) =>
      this.process.enter(() => {
        if (isClosed) made?.destroy();
        else if (made === null) closed(error?.code ?? "failed");
        else {
          connection = made;
          this.#listen(made, () => isClosed, events, closed);
          events.onOpen();
        }
      }),
    );
    driver.kick();
    return {
      send: frame => {
        if (connection !== null) this.#send(connection, frame);
      },
      close: () => {
        isClosed = true;
        this.#traffic.lost(events, this.process.monotonicMs());
        cancel();
        connection?.close();
        driver.kick();
      },
    };
  }

  #listen(
    connection: Connection,
    isClosed: () => boolean,
    events: WireEvents,
    closed: (reason: string) => void,
  ): void {
    connection.start({
      received: frame =>
        this.process.enter(() => {
          if (isClosed()) return;
          this.#traffic.came(events, messagesOf(frame));
          events.onFrame(frame);
        }),
      drained: () => {},
      closed: reason => this.process.enter(() => closed(reason)),
    });
  }

  #send(connection: Connection, frame: Uint8Array): void {
    const messages = messagesOf(frame);
    const kept = this.losesKeepAlives
      ? messages.filter(({ op }) => op !== "lease.keepalive")
      : messages;
    this.#traffic.sent(kept, this.process.monotonicMs());
    if (kept.length === messages.length) connection.write([frame]);
    else if (kept.length > 0) connection.write([encodeMsgpack(kept)]);
    this.#environment.driver.kick();
  }
}

/** Both sides send arrays of messages; anything else is an error. */
const messagesOf = (frame: Uint8Array): readonly Message[] =>
  decodeMsgpack(frame) as readonly Message[];
