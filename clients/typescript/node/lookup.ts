/** Lets the client choose among a name's addresses. TLS and the `Host` header keep the name. */
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";
import type { WireEvents } from "../core/index.js";

type Done = (error: NodeJS.ErrnoException | null, found: LookupAddress[]) => void;

/**
 * The callbacks of each pending lookup. Node cannot cancel a lookup, and each occupies one of a few
 * threads, so a lookup per attempt would delay the application's own lookups.
 */
const pending = new Map<string, Done[]>();

function sharedLookup(host: string, options: LookupOptions, done: Done): void {
  const key = `${options.family ?? 0} ${options.hints ?? 0} ${host}`;
  const waiting = pending.get(key);
  if (waiting !== undefined) {
    waiting.push(done);
    return;
  }
  const all = [done];
  pending.set(key, all);
  dns.lookup(host, { ...options, all: true }, (error, found) => {
    pending.delete(key);
    for (const one of all) one(error, found);
  });
}

export const lookupFor =
  (events: WireEvents): LookupFunction =>
  (host, options, done) => {
    events.onLookup?.();
    sharedLookup(host, options, (error, found) => {
      if (error) return done(error, []);
      const chosen = events.choose?.(found.map(({ address }) => address)) ?? null;
      const usable = found.filter(({ address }) => chosen === null || address === chosen);
      if (options.all === true) done(null, usable);
      else done(null, usable[0]?.address ?? "", usable[0]?.family);
    });
  };
