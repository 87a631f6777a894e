/** A traced producer that pushes items throughout an upgrade. */
import { setTimeout as pause } from "node:timers/promises";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { type Client, connect } from "holdfast-client";
import { openTelemetry } from "holdfast-client/opentelemetry";
import { expect } from "vitest";
import { PATIENT } from "../e2e/harness/workers.js";

/** Limits the load. At this rate, the client also does not reconnect to move to the leader. */
const INTERVAL_MS = 250;

export class TracedPushes {
  readonly #client: Client;
  readonly #pushing: Promise<unknown>;
  #count = 0;
  #isStopped = false;

  constructor(endpoints: readonly string[]) {
    const intercept = openTelemetry({ tracerProvider: new NodeTracerProvider() });
    this.#client = connect(endpoints, { ...PATIENT, intercept });
    this.#pushing = this.#keepPushing().catch(error => error);
  }

  #push(): Promise<unknown> {
    return this.#client.queue("traced").push(this.#count++);
  }

  async #keepPushing(): Promise<void> {
    while (!this.#isStopped) await Promise.all([this.#push(), pause(INTERVAL_MS)]);
  }

  /** Expects that every push was applied once, and that every item is traced. */
  async stopAndCheck(): Promise<void> {
    this.#isStopped = true;
    expect(await this.#pushing).toBeUndefined();
    const items = [];
    for await (const item of this.#client.queue("traced").items()) items.push(item);
    // A later producer in the same cluster starts with an empty queue.
    await this.#client.call("queue.purge", { name: "traced" });
    await this.#client.close();
    expect(items.map(({ text }) => Number(text))).toEqual([...Array(this.#count).keys()]);
    for (const { labels } of items)
      expect(labels).toEqual({ traceparent: expect.stringMatching(/^00-/) });
  }
}
