/**
 * Ambient context, such as the stores of Node's `AsyncLocalStorage`. All requests of a server share
 * one client, so the context in which the client detects an event is not the listener's context.
 */
import type { Platform, Scope } from "../platform.js";
import { notify } from "./callbacks.js";

const UNCHANGED: Scope = fn => fn();

export const currentScope = (platform: Platform): Scope => platform.scopes?.current() ?? UNCHANGED;

export const emptyScope = (platform: Platform): Scope => platform.scopes?.empty ?? UNCHANGED;

/** If `source` is a function, binds it to the current context. */
export function boundSource<T>(
  platform: Platform,
  source: string | undefined | (() => T),
): string | undefined | (() => T) {
  if (typeof source !== "function") return source;
  const scope = currentScope(platform);
  return () => scope(source);
}

/** Returns a function that passes a value to the user's `callback` in the current context. */
export function bound<T>(platform: Platform, callback: (value: T) => void): (value: T) => void {
  const scope = currentScope(platform);
  return value => scope(() => notify(callback, value));
}
