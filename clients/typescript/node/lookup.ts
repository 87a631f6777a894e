/** Lets the client choose among a name's addresses. TLS and the `Host` header keep the name. */
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";
import { SharedRequest } from "../core/base/shared-request.js";
import type { WireEvents } from "../core/index.js";

/**
 * The pending lookups. Node cannot cancel a lookup, and each occupies one of a few threads, so a
 * lookup per attempt would delay the application's own lookups.
 */
const pending = new Map<string, SharedRequest<LookupAddress[]>>();

const lookUp = (host: string, options: LookupOptions): Promise<LookupAddress[]> =>
  new Promise((resolve, reject) =>
    dns.lookup(host, { ...options, all: true }, (error, found) =>
      error ? reject(error) : resolve(found),
    ),
  );

function sharedLookup(host: string, options: LookupOptions): Promise<LookupAddress[]> {
  const key = `${options.family ?? 0} ${options.hints ?? 0} ${host}`;
  const shared = pending.get(key) ?? new SharedRequest();
  pending.set(key, shared);
  return shared
    .join(performance.now(), () => lookUp(host, options))
    .finally(() => pending.get(key)?.isIdle && pending.delete(key));
}

export const lookupFor =
  (events: WireEvents): LookupFunction =>
  (host, options, done) => {
    events.onLookup?.();
    sharedLookup(host, options).then(
      found => {
        const chosen = events.choose?.(found.map(({ address }) => address)) ?? null;
        const usable = found.filter(({ address }) => chosen === null || address === chosen);
        if (options.all === true) done(null, usable);
        else done(null, usable[0]?.address ?? "", usable[0]?.family);
      },
      (error: NodeJS.ErrnoException) => done(error, []),
    );
  };
