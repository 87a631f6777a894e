/** Lets the client choose among a name's addresses. TLS and the `Host` header keep the name. */
import dns from "node:dns";
import type { LookupFunction } from "node:net";
import type { WireEvents } from "../core/index.js";

export const lookupFor =
  (events: WireEvents): LookupFunction =>
  (host, options, done) =>
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      if (error) return done(error, []);
      const chosen = events.choose?.(found.map(({ address }) => address)) ?? null;
      const usable = found.filter(({ address }) => chosen === null || address === chosen);
      if (options.all === true) done(null, usable);
      else done(null, usable[0]?.address ?? "", usable[0]?.family);
    });
