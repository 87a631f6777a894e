/**
 * An amount of memory that connections share, and the rules that decide who gives way when it runs
 * out. A connection is "heavy" if it holds more than a small amount, and "quiet" otherwise. Only
 * heavy connections are tracked individually, so an ordinary request changes nothing but a sum.
 *
 * Addresses are compared first, so a client gains nothing by opening more connections. Within an
 * address, the connections are compared, so the clients behind a proxy are still told apart.
 *
 * Abandoned calls, whose clients have left, make the pool reject new requests. They never cause an
 * eviction, which would not free them, and never displace a keep-alive or a frame.
 */

/** Above this share of the limit, the new input of the heaviest clients is rejected. */
const CROWDED = 3 / 4;
/** Above this share of the limit, no heavy client may start a lasting request. */
const SETTLED = 13 / 16;
/** Above this share of the limit, the heaviest client is evicted to make room for the others. */
const FULL = 7 / 8;
/** Keep-alives, and the releases of quiet clients, may exceed the limit up to this share. */
const OVERDRAFT = 9 / 8;

/**
 * What memory is needed for, which decides whether a crowded pool admits it.
 * - `keepAlive`: admitted from every client.
 * - `release`: admitted from every client, unless a heavy client would cause an eviction.
 * - `frame`: incomplete input that may contain keep-alives or releases. It is admitted from the
 *   heaviest client too, because its requests can be rejected individually once they are decoded.
 * - `normal`: rejected if the client holds the most.
 * - `lasting`: a watch or a waiting request. It is treated like `normal`, but a heavy client cannot
 *   evict others for it, because those others would reconnect and do the same.
 */
export type Purpose = "keepAlive" | "release" | "frame" | "normal" | "lasting";

export interface Holder {
  readonly address: string;
  readonly bytes: number;
  /** Whether the holder is being closed. Its memory is still in use, but will be freed soon. */
  readonly isEvicted: boolean;
}

/** The heavy connections of one address. */
interface Address<Member> {
  bytes: number;
  readonly members: Set<Member>;
}

/** Returns the item with the highest `sizeOf`. The last item wins a tie. */
export function largestOf<Item>(
  items: Iterable<Item>,
  sizeOf: (item: Item) => number,
): Item | null {
  let largest: Item | null = null;
  let largestSize = 1;
  for (const item of items) {
    const size = sizeOf(item);
    if (size < largestSize) continue;
    largest = item;
    largestSize = size;
  }
  return largest;
}

const bytesOf = ({ bytes }: { readonly bytes: number }): number => bytes;

export class Pool<Member extends Holder> {
  limitBytes = Number.POSITIVE_INFINITY;
  /** The memory of the open connections. */
  bytes = 0;
  abandonedBytes = 0;
  readonly #quietBytes: number;
  readonly #addresses = new Map<string, Address<Member>>();
  #heavyBytes = 0;
  #evictedBytes = 0;

  /** A connection that holds at most `quietBytes` is never evicted. */
  constructor(quietBytes: number) {
    this.#quietBytes = quietBytes;
  }

  /** The bytes that no eviction can free. */
  get quietBytes(): number {
    return this.bytes - this.#heavyBytes - this.#evictedBytes;
  }

  isCrowded(moreBytes: number): boolean {
    return this.bytes + this.abandonedBytes + moreBytes > CROWDED * this.limitBytes;
  }

  /** Records that the memory of `member` has changed from `before` to `after` bytes. */
  change(member: Member, before: number, after: number): void {
    this.bytes += after - before;
    if (member.isEvicted) this.#evictedBytes += after - before;
    else if (before > this.#quietBytes || after > this.#quietBytes)
      this.#changeHeavy(member, this.#heavy(before), this.#heavy(after));
  }

  admits(member: Member, bytes: number, purpose: Purpose): boolean {
    if (!this.isCrowded(bytes)) return true;
    const { limitBytes } = this;
    const isQuiet = this.#heavy(member.bytes + bytes) === 0;
    if (this.#lacksRoomBesideAbandoned(purpose, isQuiet)) return false;
    if (purpose === "keepAlive" || (purpose === "release" && isQuiet))
      return this.bytes + bytes <= OVERDRAFT * limitBytes;
    if (this.bytes > limitBytes || this.quietBytes + bytes > FULL * limitBytes) return false;
    const keptBytes = this.bytes - this.#evictedBytes + bytes;
    if (purpose === "frame" || (purpose === "release" && keptBytes <= FULL * limitBytes))
      return true;
    if (purpose === "lasting" && !isQuiet && keptBytes > SETTLED * limitBytes) return false;
    return !this.#holdsMost(member, bytes);
  }

  admitsDecoded(member: Member, purpose: Purpose): boolean {
    return !this.#hasManyAbandoned || this.admits(member, 0, purpose);
  }

  /** While this is false, evictions alone keep the pool within its limit. */
  get #hasManyAbandoned(): boolean {
    return this.abandonedBytes > (1 - FULL) * this.limitBytes;
  }

  /** Each kind of request leaves room for the next: heavy clients, quiet clients, and releases. */
  #lacksRoomBesideAbandoned(purpose: Purpose, isQuiet: boolean): boolean {
    if (!this.#hasManyAbandoned || purpose === "keepAlive" || purpose === "frame") return false;
    const share = purpose === "release" ? OVERDRAFT : isQuiet ? 1 : FULL;
    return this.bytes + this.abandonedBytes > share * this.limitBytes;
  }

  /** Returns the connection that must free memory, or null if there is enough room. */
  victim(): Member | null {
    if (this.bytes - this.#evictedBytes <= FULL * this.limitBytes) return null;
    const address = largestOf(this.#addresses.values(), bytesOf);
    return address === null ? null : largestOf(address.members, bytesOf);
  }

  #heavy(bytes: number): number {
    return bytes > this.#quietBytes ? bytes : 0;
  }

  #changeHeavy(member: Member, before: number, after: number): void {
    let address = this.#addresses.get(member.address);
    if (address === undefined) {
      address = { bytes: 0, members: new Set() };
      this.#addresses.set(member.address, address);
    }
    this.#heavyBytes += after - before;
    address.bytes += after - before;
    if (before === 0) address.members.add(member);
    else if (after === 0) address.members.delete(member);
    if (address.members.size === 0) this.#addresses.delete(member.address);
  }

  /**
   * Whether `member` would hold at least the average of the heavy clients after `moreBytes`. The
   * average is used because it takes constant time, and the heaviest client always reaches it.
   */
  #holdsMost(member: Member, moreBytes: number): boolean {
    const own = this.#heavy(member.bytes + moreBytes);
    if (own === 0) return false;
    const address = this.#addresses.get(member.address);
    const ofAddress = (address?.bytes ?? 0) - this.#heavy(member.bytes) + own;
    if (ofAddress * this.#addresses.size < this.#heavyBytes) return false;
    return address === undefined || own * address.members.size >= address.bytes;
  }
}
