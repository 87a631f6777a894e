/**
 * Derives ids from the initial cluster, so that nodes started with the same flags agree on the
 * cluster id and the node ids without communicating. The ids are not a security measure, and the
 * handshake checks the token separately. The flags determine the ids only when the log starts on an
 * empty directory. Afterwards, the stored ids take precedence.
 */
import { logIndex, type NodeId, nodeId } from "../base/ids.js";
import type { Bytes } from "../base/ports.js";
import { type Configuration, MEMBER_ROLE, type Member } from "../raft/message/entry.js";

/** One member as the operator names it in `--initial-cluster`. */
export interface InitialMember {
  /** The member's name, which has 1 to 255 characters and is unique in the cluster. */
  readonly name: string;
  /** At least one URL, in any order. */
  readonly peerUrls: readonly string[];
}

export interface InitialCluster {
  /** 16 hex digits. */
  readonly clusterId: string;
  /** The members in ascending order of id. Their client URLs and incarnations are not known yet. */
  readonly members: readonly Member[];
}

/**
 * Derives the cluster id and the node ids. The cluster id is a 64-bit hash of the token and of all
 * members sorted by name. A node id is the lower 53 bits of a hash of the cluster id and the
 * member's name. Clusters that differ in the token, a name or a URL therefore have different ids.
 * If the members are invalid, returns a string that says why.
 */
export function deriveCluster(
  initial: readonly InitialMember[],
  token: string,
  bytes: Bytes,
): InitialCluster | string {
  const flaw = flawOf(initial);
  if (flaw !== null) return flaw;
  const sorted = [...initial].sort((a, b) => compare(a.name, b.name));
  const described = sorted.map(member => [member.name, ...[...member.peerUrls].sort(compare)]);
  const clusterHash = hash64(bytes.utf8Encode(JSON.stringify([token, described])));
  const clusterId = hex32(clusterHash.high) + hex32(clusterHash.low);
  const members = sorted.map(
    (member): Member => ({
      id: deriveNodeId(clusterId, member.name, bytes),
      name: member.name,
      role: MEMBER_ROLE.voter,
      peerUrls: member.peerUrls,
      clientUrls: [],
      incarnation: "",
      since: logIndex(0),
    }),
  );
  members.sort((a, b) => a.id - b.id);
  for (let at = 1; at < members.length; at++) {
    if (members[at]?.id === members[at - 1]?.id) {
      return "two members hash to the same id; rename one of them";
    }
  }
  return { clusterId, members };
}

/**
 * Returns the configuration from which every node of a new cluster starts. This initial
 * configuration applies until the first leader writes a configuration to the log.
 */
export function initialConfiguration(cluster: InitialCluster): Configuration {
  return { members: cluster.members, outgoingVoters: [], removed: [] };
}

export function deriveNodeId(clusterId: string, name: string, bytes: Bytes): NodeId {
  const hash = hash64(bytes.utf8Encode(JSON.stringify([clusterId, name])));
  const value = (hash.high & 0x1f_ffff) * 0x1_0000_0000 + hash.low;
  return nodeId(value === 0 ? 1 : value);
}

function flawOf(initial: readonly InitialMember[]): string | null {
  if (initial.length === 0) return "it has no members";
  const names = new Set<string>();
  const urls = new Set<string>();
  for (const { name, peerUrls } of initial) {
    if (name === "") return "a member has no name";
    if (names.has(name)) return `it names "${name}" twice`;
    names.add(name);
    if (peerUrls.length === 0) return `member "${name}" has no peer URL`;
    for (const url of peerUrls) {
      if (urls.has(url)) return `it names ${url} twice`;
      urls.add(url);
    }
  }
  return null;
}

/** Compares by code units, so that the order is the same in every locale. */
function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const hex32 = (value: number): string => value.toString(16).padStart(8, "0");

/**
 * Computes a 64-bit hash of a byte string. As in cyrb53, it uses two 32-bit multiply-and-xor lanes
 * and mixes them together at the end.
 */
function hash64(text: string): { readonly high: number; readonly low: number } {
  let a = 0xdeadbeef;
  let b = 0x41c6ce57;
  for (let at = 0; at < text.length; at++) {
    const byte = text.charCodeAt(at);
    a = Math.imul(a ^ byte, 2654435761);
    b = Math.imul(b ^ byte, 1597334677);
  }
  a = Math.imul(a ^ (a >>> 16), 2246822507) ^ Math.imul(b ^ (b >>> 13), 3266489909);
  b = Math.imul(b ^ (b >>> 16), 2246822507) ^ Math.imul(a ^ (a >>> 13), 3266489909);
  return { high: b >>> 0, low: a >>> 0 };
}
