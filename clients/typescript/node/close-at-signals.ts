/** Closes clients when a signal terminates the process. */
import { constants } from "node:os";
import type { Client } from "../core/index.js";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
type EndingSignal = (typeof SIGNALS)[number];

/**
 * All copies of this package share one listener. With separate listeners, each copy would mistake
 * the other copy's listener for the program's own handler, and no copy would terminate the process.
 */
const SHARED = Symbol.for("holdfast-client.signals");

/** The subset of `process` that this module uses. */
export type SignalSource = Pick<
  NodeJS.EventEmitter,
  "prependListener" | "removeListener" | "listenerCount"
> &
  Pick<NodeJS.Process, "pid" | "kill"> & {
    exit(code: number): void;
    [SHARED]?: Pick<ClientsOfProcess, "add">;
  };

/** Closes `client` on SIGINT, SIGTERM or SIGHUP. */
export function closeAtSignals(client: Client, source: SignalSource = process): void {
  source[SHARED] ??= new ClientsOfProcess(source);
  source[SHARED].add(client);
}

/** A single signal listener that is shared by all open clients of a process. */
class ClientsOfProcess {
  readonly #source: SignalSource;
  readonly #open = new Set<Client>();
  #isClosing = false;

  constructor(source: SignalSource) {
    this.#source = source;
  }

  add(client: Client): void {
    if (this.#open.size === 0)
      for (const signal of SIGNALS) this.#source.prependListener(signal, this.#onSignal);
    this.#open.add(client);
    client.onState(state => {
      if (state !== "closed") return;
      this.#open.delete(client);
      if (this.#open.size === 0) this.#stopListening();
    });
  }

  readonly #onSignal = (signal: EndingSignal): void => {
    if (this.#isClosing) {
      // A second signal terminates the process immediately.
      this.#end(signal);
      return;
    }
    // If the program handles the signal itself, the program may still need its locks. A listener
    // that was added with `once` is removed when it runs. This listener runs first, so the count
    // still includes such listeners.
    if (this.#source.listenerCount(signal) > 1 + listenersOfSignalExit()) return;
    this.#isClosing = true;
    const closed = [...this.#open].map(client => client.close());
    void Promise.all(closed).then(() => this.#end(signal));
  };

  #end(signal: EndingSignal): void {
    this.#isClosing = false;
    this.#stopListening();
    // In containers the process is often PID 1, for which Linux discards unhandled signals. The
    // process would then continue its work without its locks, so exit explicitly.
    if (this.#source.pid === 1) this.#source.exit(128 + constants.signals[signal]);
    else this.#source.kill(this.#source.pid, signal);
  }

  #stopListening(): void {
    for (const signal of SIGNALS) this.#source.removeListener(signal, this.#onSignal);
  }
}

/**
 * Counts the listeners of the widely used package `signal-exit`. Like this module, that package
 * terminates the process only if there is no other listener. If this module counted the package's
 * listeners as the program's own, neither would terminate the process. Version 3 of the package
 * publishes its count on `process`, and version 4 publishes its count on `globalThis`.
 */
function listenersOfSignalExit(): number {
  const places = [
    Reflect.get(process, "__signal_exit_emitter__"),
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
  ] as ({ readonly count?: unknown } | undefined)[];
  return places.reduce((sum, place) => sum + (Number(place?.count) || 0), 0);
}
