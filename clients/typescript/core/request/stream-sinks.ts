/** The streams of a client. They outlive connections and are restarted on each new connection. */

import type { HoldfastError } from "../errors.js";
import type { Fields } from "./call.js";

/** Receives the events of a stream; see streams.ts. */
export interface StreamSink {
  /** True if the stream always restarts with the current state, so a move cannot break it. */
  readonly survivesMove: boolean;
  onEvent(event: Fields): void;
  onConnection(isOpen: boolean): void;
  /** Called when the client connects to a different cluster, whose revisions are unrelated. */
  onOtherCluster(error: HoldfastError): void;
  /** Called when the client starts closing. No more items may be delivered to the consumer. */
  onClosing(): void;
  /** Called when the client is closed. No further events are delivered. */
  onClosed(error: HoldfastError): void;
}

export class StreamSinks {
  readonly #all = new Set<StreamSink>();
  /** The streams that were started on this connection, by request id. */
  readonly #started = new Map<number, StreamSink>();

  get size(): number {
    return this.#all.size;
  }

  get surviveMove(): boolean {
    for (const sink of this.#all) if (!sink.survivesMove) return false;
    return true;
  }

  add(sink: StreamSink): void {
    this.#all.add(sink);
  }

  remove(sink: StreamSink): void {
    this.#all.delete(sink);
  }

  started(id: number, sink: StreamSink): void {
    this.#started.set(id, sink);
  }

  /**
   * Called when a request is resent with a new id. Does nothing unless the request started a
   * stream.
   */
  renumbered(from: number, to: number): void {
    const sink = this.#started.get(from);
    if (sink === undefined) return;
    this.#started.delete(from);
    this.#started.set(to, sink);
  }

  ended(id: number): void {
    this.#started.delete(id);
  }

  of(id: number): StreamSink | undefined {
    return this.#started.get(id);
  }

  connected(): void {
    for (const sink of [...this.#all]) sink.onConnection(true);
  }

  otherCluster(error: HoldfastError): void {
    for (const sink of [...this.#all]) sink.onOtherCluster(error);
  }

  disconnected(): void {
    this.#started.clear();
    for (const sink of [...this.#all]) sink.onConnection(false);
  }

  closing(): void {
    for (const sink of [...this.#all]) sink.onClosing();
  }

  close(error: HoldfastError): void {
    for (const sink of [...this.#all]) sink.onClosed(error);
  }
}
