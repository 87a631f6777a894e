/**
 * A whole node that serves HTTP on two ports: from the main thread, and through a socket thread.
 */
import { Worker } from "node:worker_threads";
import { pino } from "pino";
import type { ApiOptions } from "../../../src/server/listeners/index.js";
import { nodeClock, nodeEndOfTurn } from "../../../src/server/ports/index.js";
import type { SocketThreadOptions } from "../../../src/transport/sockets/index.js";
import { type NodeUnderTest, startNode as startApi } from "../../api/node-under-test.js";
import { hold } from "../target.js";
import { startNode } from "./one-node.js";

export const SERVED_WITHIN_MS = 10_000;

/** Node loads the program of a thread itself, so it has to be the built one. */
const PROGRAM = new URL("../../../dist/cjs/socket-thread.cjs", import.meta.url);
const ONE_THREAD: SocketThreadOptions = {
  count: 1,
  start: workerData => new Worker(PROGRAM, { execArgv: [], workerData }),
};

export async function eventually(
  holds: () => boolean | Promise<boolean>,
  promise: string,
): Promise<void> {
  const deadline = performance.now() + SERVED_WITHIN_MS;
  while (!(await holds())) {
    hold(performance.now() < deadline, promise);
    await new Promise(resolve => setTimeout(resolve, 2));
  }
}

interface Running {
  readonly plain: NodeUnderTest;
  readonly threaded: NodeUnderTest;
  stop(): Promise<void>;
}

/** Starts at its first use, and is kept between inputs. */
export class HttpNode {
  readonly #options: Partial<ApiOptions>;
  /** Lines that were logged as errors. */
  readonly #bugs: string[] = [];
  #running: Promise<Running> | null = null;

  constructor(options: Partial<ApiOptions>) {
    this.#options = options;
  }

  /** Runs `client`, and then checks that the node has logged no bug and still serves others. */
  async serve(threads: boolean, client: (node: NodeUnderTest) => Promise<string>): Promise<string> {
    this.#running ??= this.#start();
    const { plain, threaded } = await this.#running;
    const node = threads ? threaded : plain;
    this.#bugs.length = 0;
    const outcome = await client(node);
    hold((await node.ask("GET", "/version")).status === 200, "the next caller is served");
    hold(this.#bugs.length === 0, `logged as a bug: ${this.#bugs[0]}`);
    return outcome;
  }

  async close(): Promise<void> {
    const running = this.#running;
    this.#running = null;
    await (await running)?.stop();
  }

  async #start(): Promise<Running> {
    const replica = startNode({ clock: nodeClock, endOfTurn: nodeEndOfTurn });
    const logger = pino({ level: "error" }, { write: line => void this.#bugs.push(line) });
    const options = { ...this.#options, coordinator: replica.coordinator, logger };
    const plain = await startApi(options);
    const threaded = await startApi({ ...options, socketThreads: ONE_THREAD });
    const isHealthy = async () => (await plain.ask("GET", "/health")).status === 200;
    await eventually(isHealthy, "the node becomes healthy");
    const stop = async (): Promise<void> => {
      await Promise.all([plain.stop(), threaded.stop()]);
      await new Promise<void>(resolve => replica.stop(resolve));
    };
    return { plain, threaded, stop };
  }
}
