/** Notifiers, workers and a receiver on a virtual cluster whose nodes can all be stopped. */
import type { Client, ConnectOptions } from "holdfast-client";
import { onTestFinished } from "vitest";
import { Channel, type Failure, type Receiver } from "../../../src/cli/notify/channel.js";
import { FORMATS } from "../../../src/cli/notify/formats.js";
import { Heartbeat } from "../../../src/cli/notify/heartbeat.js";
import type { Message } from "../../../src/cli/notify/message.js";
import { Notifier, type NotifierOptions } from "../../../src/cli/notify/notifier.js";
import { TestClient } from "../../../src/testing/client.js";
import { LoopDriver } from "../../../src/testing/loop-driver.js";
import { MemoryNetwork } from "../../../src/testing/memory-network.js";
import { TestNode } from "../../../src/testing/node.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

export const MINUTE = 60_000;
export const RARELY = "0 0 29 2 *";

export interface Reply {
  readonly failure?: Failure;
  /** Whether the receiver keeps the message in spite of `failure`. */
  readonly keeps?: boolean;
  readonly afterMs?: number;
}

export interface Running {
  readonly name: string;
  readonly host: TestClient;
  readonly log: string[];
  readonly stop: AbortController;
  /** Resolves with the error that has stopped the notifier, or with null. */
  readonly ended: Promise<unknown>;
  /** Called when the findings have arrived, which is just before the progress is written. */
  onSurvey(): void;
}

interface Received extends Message {
  readonly atMs: number;
  readonly from: string;
  /** The line that names the cluster. It has been removed from `text`. */
  readonly title: string;
}

export class Rig {
  readonly loop = new VirtualEventLoop();
  readonly nodes: readonly TestNode[];
  readonly received: Received[] = [];
  readonly heartbeatsMs: number[] = [];
  readonly attemptsMs: number[] = [];
  readonly notifiers: Running[] = [];
  reply: (from: Running, body: string) => Reply = () => ({});
  readonly #network = new MemoryNetwork(this.loop);
  readonly #driver = new LoopDriver(this.loop, () => false);
  readonly #seed: number;
  #clients = 0;

  constructor(nodes: number, seed = 1) {
    this.#seed = seed;
    const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    const onFatal = (message: string): never => {
      throw new Error(message);
    };
    const environment = { loop: this.loop, network: this.#network, seed, names, onFatal };
    this.nodes = names.map(name => new TestNode(name, environment));
    for (const node of this.nodes) node.start();
    onTestFinished(() => this.#driver.stop(new Error("the test is over")));
  }

  get events(): Message["events"] {
    return this.received.flatMap(({ events }) => events);
  }

  /** The notifier that has announced its election last. */
  sender: Running | undefined;

  async advance(ms: number, isDone?: () => boolean): Promise<void> {
    await this.#driver.advance(ms, isDone);
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    if (await this.#driver.advance(MINUTE, () => isSettled)) return promise;
    throw new Error("the promise did not settle");
  }

  host(options: ConnectOptions = {}): TestClient {
    const nodes = this.nodes.map(({ name }) => name);
    const environment = { loop: this.loop, network: this.#network, driver: this.#driver, nodes };
    return new TestClient(`c${++this.#clients}`, { ...environment, seed: this.#seed }, options);
  }

  async operator(): Promise<Client> {
    const { client } = this.host({ owner: "web1" });
    await this.until(client.ready());
    await this.advance(2_000);
    return client;
  }

  /** Returns a login with a token of the user root. */
  async enableAccessControl(client: Client, ttlMs: number): Promise<{ token: string }> {
    await this.until(client.call("user.add", { user: "root", password: "secret" }));
    await this.until(client.call("user.grant", { user: "root", role: "root" }));
    const { token } = await this.until(client.call("token.create", { user: "root", ttlMs }));
    await this.until(client.call("auth.configure", { mode: "on" }));
    return { token };
  }

  start(options: Partial<NotifierOptions> = {}, login: ConnectOptions = {}): Running {
    const name = `notifier${this.notifiers.length + 1}`;
    const host = this.host({ owner: name, timeoutMs: 5_000, ...login });
    const { client, process } = host;
    const call = client.call.bind(client);
    client.call = async (operation, params, more) => {
      const result = await call(operation, params, more);
      if (operation !== "diagnosis.list") return result;
      running.onSurvey();
      if (process.isPaused) await new Promise<void>(resolve => process.enter(resolve));
      return result;
    };
    const receiver: Receiver = (json, signal) => {
      const { failure = null, keeps = failure === null, afterMs = 100 } = this.reply(running, json);
      const atMs = this.loop.monotonicMs();
      this.attemptsMs.push(atMs);
      const message = JSON.parse(json) as Message;
      const [title = "", ...lines] = message.text.split("\n");
      if (keeps)
        this.received.push({ ...message, title, text: lines.join("\n"), atMs, from: name });
      return new Promise(resolve => {
        process.after(afterMs, () => resolve(failure));
        signal.onabort = () => resolve({ reason: "too slow", isUncertain: true });
      });
    };
    const monitor: Receiver = async () => {
      this.heartbeatsMs.push(this.loop.monotonicMs());
      return null;
    };
    const notifier = new Notifier({
      client,
      clock: process,
      group: "test",
      owner: name,
      only: [""],
      withOutput: false,
      settleMs: 5 * MINUTE,
      unreachableMs: MINUTE,
      exitsIfDenied: true,
      announce: (event, text) => {
        if (event === "elected") this.sender = running;
        running.log.push(text);
      },
      channel: new Channel(receiver, FORMATS.json, { address: "n1:2379" }),
      heartbeat: new Heartbeat(monitor, process, () => {}),
      ...options,
    });
    const stop = new AbortController();
    const ended = notifier.run(stop.signal).then(
      () => null,
      (error: unknown) => error,
    );
    const running: Running = { name, host, log: [], stop, ended, onSurvey() {} };
    this.notifiers.push(running);
    return running;
  }

  /** Runs a job once by hand, and resolves when the run has the given outcome. */
  async runOnce(client: Client, job: string, end: "done" | "failed" | "stopped"): Promise<void> {
    const outcome = end === "done" ? end : "failed";
    const run = async (): Promise<void> => {
      await client.call("job.define", { job, cron: RARELY });
      await client.call("job.run", { job });
      const { key } = await client.call("job.claim", { job, ttlMs: MINUTE, owner: "web1" });
      if (end === "stopped") await client.call("job.stop", { job });
      await client.call("slot.finish", { key, outcome, note: `the note of ${job}` });
    };
    await this.until(run());
    await this.advance(5);
  }
}
