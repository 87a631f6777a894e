/**
 * Lets the client choose among a name's addresses. TLS and the `Host` header keep the name.
 *
 * The system's resolver runs in Node's thread pool, where a lookup can wait behind the
 * application's work for longer than a lease lasts. To save a lease, the client may therefore
 * replace a late or failed lookup with the name's previous result. Operators move clients to
 * another cluster by changing a name, so such a connection lasts only until a lookup contradicts
 * it.
 *
 * Resolvers also report some outages as a missing name, for example if a search domain does not
 * answer. A missing name therefore counts as a failed lookup, except where the next owner of the
 * address could read the client's token.
 */
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import * as timers from "node:timers";
import { SharedRequest } from "../core/base/shared-request.js";
import type { WireEvents } from "../core/index.js";

/** These are the real timers even in tests with fake timers. */
const { clearTimeout, setTimeout } = timers;

const OFFER_EVERY_MS = 100;
/** This time covers the longest wait before a reconnect. */
const CORRECTION_MS = 3_000;
const REPEAT_AFTER_MS = 2_000;
const MAX_KNOWN_NAMES = 1_000;
/** The options with which `net.connect` resolves a name. */
const CONNECT_OPTIONS = { hints: process.platform === "win32" ? 0 : dns.ADDRCONFIG };

interface KnownName {
  /** The last successful result. */
  readonly addresses: LookupAddress[];
  /** Whether a later lookup has reported that the name does not exist. */
  isMissing: boolean;
}

/** The resolved names, oldest first. Clients with and without a token share this map. */
const known = new Map<string, KnownName>();

const isUnknownName = (error: NodeJS.ErrnoException | null): boolean => error?.code === "ENOTFOUND";

function earlierAddresses(host: string, exposesToken: boolean): LookupAddress[] {
  const name = known.get(host);
  return name === undefined || (name.isMissing && exposesToken) ? [] : name.addresses;
}

function remember(host: string, found: LookupAddress[]): LookupAddress[] {
  known.delete(host);
  known.set(host, { addresses: found, isMissing: false });
  const [oldest = host] = known.keys();
  if (known.size > MAX_KNOWN_NAMES) known.delete(oldest);
  return found;
}

/**
 * The pending lookups. Node cannot cancel a lookup, and each occupies one of a few threads, so a
 * lookup per attempt would delay the application's own lookups.
 */
const pending = new Map<string, SharedRequest<LookupAddress[]>>();

const lookUp = (host: string, options: LookupOptions): Promise<LookupAddress[]> =>
  new Promise((resolve, reject) =>
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      const name = known.get(host);
      if (name !== undefined && isUnknownName(error)) name.isMissing = true;
      if (error) reject(error);
      else resolve(remember(host, found));
    }),
  );

function sharedLookup(host: string, options: LookupOptions): Promise<LookupAddress[]> {
  const key = `${options.family ?? 0} ${options.hints ?? 0} ${host}`;
  const shared = pending.get(key) ?? new SharedRequest();
  pending.set(key, shared);
  return shared
    .join(performance.now(), () => lookUp(host, options))
    .finally(() => pending.get(key)?.isIdle && pending.delete(key));
}

const timelyResult = (
  lookup: Promise<LookupAddress[]>,
  fallback: () => LookupAddress[],
  events: WireEvents,
) =>
  new Promise<LookupAddress[]>((resolve, reject) => {
    const offer = (): void => {
      const earlier = fallback();
      const usable = events.onLateLookup?.(earlier.map(({ address }) => address));
      if (!usable) return;
      if (usable.length > 0) resolve(earlier.filter(({ address }) => usable.includes(address)));
      else timer = setTimeout(offer, OFFER_EVERY_MS);
    };
    let timer: NodeJS.Timeout = setTimeout(offer, events.lookupLateAfterMs);
    lookup
      .catch(error => {
        // If the client takes the earlier addresses, the rejection below has no effect.
        clearTimeout(timer);
        if (fallback().length > 0) offer();
        throw error;
      })
      .finally(() => clearTimeout(timer))
      .then(resolve, reject);
  });

/** Resolves with null if the lookup must be repeated. */
const contradicts = (
  lookup: Promise<LookupAddress[]>,
  dialled: LookupAddress[],
  exposesToken: boolean,
) =>
  lookup.then(
    current => !dialled.every(({ address }) => current.some(one => one.address === address)),
    error => (exposesToken && isUnknownName(error)) || null,
  );

const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms).unref());

/**
 * The results that have just closed a connection. The reconnect uses them without another lookup,
 * because a slow resolver with rotating addresses would otherwise close every connection.
 */
const corrections = new Map<string, Promise<LookupAddress[]>>();

function keepCorrection(host: string, lookup: Promise<LookupAddress[]>): void {
  corrections.set(host, lookup);
  const forget = (): boolean => corrections.delete(host);
  lookup.then(() => pause(CORRECTION_MS)).then(forget, forget);
}

/** Returns null for an IP address, and for a URL that cannot be dialled. */
function nameIn(url: string): string | null {
  if (!URL.canParse(url)) return null;
  const { hostname } = new URL(url);
  return hostname.startsWith("[") || isIP(hostname) !== 0 ? null : hostname;
}

/** Resolves the URL's name, unless every client can use its known addresses. */
export async function lookUpInAdvance(url: string): Promise<void> {
  const name = nameIn(url);
  if (name === null || known.get(name)?.isMissing === false) return;
  // A connection attempt reports the failure if the name is ever needed.
  await sharedLookup(name, CONNECT_OPTIONS).catch(() => {});
}

export interface Dialled {
  /** Whether any server at the dialled address would receive a token or password. */
  readonly exposesToken: boolean;
  isClosed(): boolean;
  /** Called if a later lookup shows that the name has lost the dialled address. */
  onOutdated(): void;
}

export const lookupFor =
  (events: WireEvents, dialled?: Dialled): LookupFunction =>
  (host, options, done) => {
    events.onLookup?.();
    const lookup = corrections.get(host) ?? sharedLookup(host, options);
    const exposesToken = dialled?.exposesToken ?? false;
    timelyResult(lookup, () => earlierAddresses(host, exposesToken), events).then(
      found => {
        const chosen = events.choose?.(found.map(({ address }) => address)) ?? null;
        const usable = found.filter(({ address }) => chosen === null || address === chosen);
        const confirm = async (latest: Promise<LookupAddress[]>): Promise<void> => {
          const isOutdated = await contradicts(latest, usable, exposesToken);
          if (isOutdated === true) {
            keepCorrection(host, latest);
            dialled?.onOutdated();
          } else if (isOutdated === null) {
            await pause(REPEAT_AFTER_MS);
            if (dialled?.isClosed() === false) void confirm(sharedLookup(host, options));
          }
        };
        void confirm(lookup);
        if (options.all === true) done(null, usable);
        else done(null, usable[0]?.address ?? "", usable[0]?.family);
      },
      (error: NodeJS.ErrnoException) => done(error, []),
    );
  };
