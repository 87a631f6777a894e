/** Captures and restores the stores of every `AsyncLocalStorage`. */
import { AsyncResource } from "node:async_hooks";
import type { Scope, Scopes } from "../core/platform.js";

/** `AsyncLocalStorage.snapshot` does the same, but is too slow to call for every lock. */
function current(): Scope {
  const resource = new AsyncResource("Holdfast");
  return fn => resource.runInAsyncScope(fn);
}

/** Node cannot create an empty context, so the context that loads this module stands in for it. */
export const scopes: Scopes = { current, empty: current() };
