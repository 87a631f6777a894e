/** Parses host names, IP addresses and patterns of hosts, without the help of a platform. */

/** A host in canonical form. `ip` is null for a name. IPv4 is mapped into IPv6 as ::ffff:a.b.c.d. */
export interface Host {
  readonly text: string;
  readonly ip: bigint | null;
}

export type HostPattern = (host: Host) => boolean;

const MAPPED = 0xffffn << 32n;
const OCTET = /^(0|[1-9]\d{0,2})$/;
const NAME = /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/;
/** Resolvers read a name that ends in a number, such as 127.1 or 0x7f000001, as an IPv4 address. */
const NUMERIC_END = /(^|\.)(\d+|0x[0-9a-f]*)$/;

function ipv4(text: string): bigint | null {
  const parts = text.split(".");
  if (parts.length !== 4 || !parts.every(part => OCTET.test(part) && Number(part) < 256))
    return null;
  return parts.reduce((sum, part) => (sum << 8n) | BigInt(part), 0n) | MAPPED;
}

function ipv6(text: string): bigint | null {
  const [, head, dotted = ""] = /^(.*:)([^:]*\.[^:]*)$/.exec(text) ?? [];
  const tail = head === undefined ? 0n : ipv4(dotted);
  const halves = (head === undefined ? text : `${head}0:0`).split("::");
  const [left = [], right = []] = halves.map(half => (half === "" ? [] : half.split(":")));
  const missing = 8 - left.length - right.length;
  const isComplete = halves.length === 1 ? missing === 0 : halves.length === 2 && missing > 0;
  if (tail === null || !isComplete) return null;
  const groups = [...left, ...Array<string>(missing).fill("0"), ...right];
  if (!groups.every(group => /^[0-9a-f]{1,4}$/.test(group))) return null;
  return (
    groups.reduce((sum, group) => (sum << 16n) | BigInt(`0x${group}`), 0n) | (tail % 2n ** 32n)
  );
}

/** Returns null if different URL parsers or resolvers could disagree about the meaning of `text`. */
export function parseHost(text: string): Host | null {
  const bare = text.toLowerCase().replace(/^\[(.*)\]$|\.$/, "$1");
  const ip = bare.includes(":") ? ipv6(bare) : ipv4(bare);
  if (ip !== null) return { text: ip.toString(16).padStart(33, ":"), ip };
  return NAME.test(bare) && !NUMERIC_END.test(bare) ? { text: bare, ip: null } : null;
}

/** Parses a host, `*.domain`, or a network such as 10.0.0.0/24. Returns null for other text. */
export function parsePattern(text: string): HostPattern | null {
  const [, star, name = "", bits] = /^(\*\.)?([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const own = parseHost(name);
  if (own === null) return null;
  const { ip: network } = own;
  if (network === null) {
    if (bits !== undefined) return null;
    return host =>
      star === undefined ? host.text === own.text : host.text.endsWith(`.${own.text}`);
  }
  const width = name.includes(":") ? 128 : 32;
  const free = BigInt(width - Number(bits ?? width));
  if (star !== undefined || free < 0n) return null;
  return ({ ip }) => ip !== null && ip >> free === network >> free;
}

const anyOf = (...texts: string[]): HostPattern => {
  const patterns = texts.map(parsePattern);
  return host => patterns.some(matches => matches?.(host) === true);
};

export const isWildcard = anyOf("0.0.0.0", "::");
export const isLoopback = anyOf("127.0.0.0/8", "::1", "localhost", "*.localhost");
export const isLinkLocal = anyOf("169.254.0.0/16", "fe80::/10");
