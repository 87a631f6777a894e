/**
 * Schedules callbacks for the end of an event-loop iteration by posting a message. Browsers
 * throttle timers, but they do not throttle messages.
 *
 * The event loop does not run again after `pagehide`, so once that event fires, callbacks run
 * within the event itself. A client that is closed in a `pagehide` handler can thus still notify
 * its node.
 */

type Callback = () => void;

class IterationEnd {
  readonly #waiting: Callback[] = [];
  #isLeaving = false;
  readonly #ring: () => void;

  constructor() {
    const next = (): void => this.#waiting.shift()?.();
    if (typeof MessageChannel === "undefined") {
      // jsdom and React Native have no MessageChannel. A timer is sufficient, because these
      // environments do not throttle timers.
      this.#ring = () => void setTimeout(next, 0);
    } else {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = next;
      this.#ring = () => port2.postMessage(null);
    }
    // Workers never receive `pagehide` or `pageshow`, and are terminated without notice.
    // `addEventListener` is missing in Node, where this client runs in front-end tests.
    globalThis.addEventListener?.("pagehide", () => {
      this.#isLeaving = true;
      for (const callback of this.#waiting.splice(0)) queueMicrotask(callback);
    });
    // The browser has restored the page from its cache.
    globalThis.addEventListener?.("pageshow", () => {
      this.#isLeaving = false;
    });
  }

  schedule(callback: Callback): void {
    if (this.#isLeaving) {
      queueMicrotask(callback);
      return;
    }
    this.#waiting.push(callback);
    this.#ring();
  }
}

let iterationEnd: IterationEnd | null = null;

/**
 * Runs the callback once, after all events that are ready in this event-loop iteration have been
 * handled.
 */
export function schedule(callback: Callback): void {
  // Created lazily, because server-side rendering may load this module without using it.
  iterationEnd ??= new IterationEnd();
  iterationEnd.schedule(callback);
}
