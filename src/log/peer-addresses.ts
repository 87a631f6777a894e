/**
 * Determines the addresses at which members are dialled. The configuration in the log lists their
 * URLs, but newer addresses can come from two sources. A member that has moved announces its new
 * address in its handshake, and this node's flags may be newer than the configuration. The dialler
 * rotates through all addresses, and a rejection from any of them can stop this node. Called by
 * links.ts.
 */
import type { NodeId } from "../base/ids.js";
import type { Address } from "../base/network.js";
import { addressOf } from "../peer/index.js";
import type { Member } from "../raft/message/index.js";
import type { InitialMember } from "./cluster.js";

const MAX_URLS = 16;

export class PeerAddresses {
  readonly #flags: readonly InitialMember[];
  /** The URLs that members sent in their handshakes. */
  readonly #announced = new Map<NodeId, readonly string[]>();

  /**
   * Each member's former URLs, kept until the member responds at a configured URL. An operator may
   * configure the new URL before moving the member, so the member may still be at its old URL.
   */
  readonly #former = new Map<NodeId, readonly string[]>();

  /**
   * `flags` is the initial cluster. If the node has existing data, `flags` serves only as a source
   * of addresses and does not affect the membership.
   */
  constructor(flags: readonly InitialMember[]) {
    this.#flags = flags;
  }

  /** Returns the member's URLs from the flags, if they differ from the configuration. */
  now({ name, peerUrls }: Pick<Member, "name" | "peerUrls">): readonly string[] {
    const flags = this.#flags.find(member => member.name === name)?.peerUrls ?? [];
    // Ignore local URLs in the flags if the configuration has a non-local URL. The local URLs are
    // then only the default value, not the member's real address.
    if (flags.every(isLocal) && !peerUrls.every(isLocal)) return [];
    return flags.every(url => peerUrls.includes(url)) ? [] : flags;
  }

  /** Returns the URLs to announce in this node's handshake. */
  own(member: Pick<Member, "name" | "peerUrls">): readonly string[] {
    return [...new Set([...member.peerUrls, ...this.now(member)])].slice(0, MAX_URLS);
  }

  /** Records the URLs that a member announced. Returns true if they have changed. */
  announced(member: NodeId, urls: readonly string[]): boolean {
    const isNews = this.#announced.get(member)?.join() !== urls.join();
    this.#announced.set(member, urls);
    return isNews;
  }

  /** Records that the member's configured URLs have changed from `before`. */
  changed({ id, peerUrls }: Member, before: readonly string[]): void {
    const known = [...before, ...(this.#announced.get(id) ?? [])];
    this.#former.set(
      id,
      known.filter(url => !peerUrls.includes(url)),
    );
  }

  of(member: Member): Address[] {
    const announced = this.#announced.get(member.id) ?? [];
    return addressesOf([...new Set([...member.peerUrls, ...announced, ...this.now(member)])]);
  }

  /**
   * Returns the URLs that the configuration should list for a member that responded at `address`,
   * or null if no update is needed.
   */
  movedTo(member: Member, address: Address): readonly string[] | null {
    const isAt = (url: string): boolean => {
      const at = addressOf(url);
      return at?.host === address.host && at.port === address.port;
    };
    if (member.peerUrls.some(isAt)) {
      this.#former.delete(member.id);
      return null;
    }
    if (this.#former.get(member.id)?.some(isAt)) return null;
    const announced =
      this.#announced.get(member.id)?.filter(url => !member.peerUrls.includes(url)) ?? [];
    const found = announced.some(isAt) ? announced : this.now(member);
    return found.some(isAt) ? found : null;
  }
}

export function addressesOf(urls: readonly string[]): Address[] {
  return urls.map(addressOf).filter((at): at is Address => at !== null);
}

/** True if the URL cannot be dialled from another machine. */
function isLocal(url: string): boolean {
  const host = addressOf(url)?.host ?? "";
  return host === "localhost" || host === "::1" || host === "0.0.0.0" || host.startsWith("127.");
}
