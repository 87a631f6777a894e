/**
 * Asks the other addresses of the client's endpoints which cluster they belong to. Each address
 * gets a hello without credentials, and the connection closes when the welcome arrives.
 */
import { PROTOCOL_VERSION } from "holdfast-protocol";
import type { Platform, Wire } from "../platform.js";
import { decodeFrame, encodeFrame, FrameError } from "../protocol/codec.js";
import { isFields } from "../protocol/parse.js";
import { endpointAmong } from "./connect-arguments.js";
import type { ConnectionAttempt } from "./connection-attempt.js";

/** A node reports these zeros until it knows its cluster's ID. */
export const NO_CLUSTER = "0000000000000000";

export interface Target {
  readonly url: string;
  /** Absent for all addresses of the URL's name. */
  readonly address?: string;
}

const isIpv6 = (address: string): boolean => address.includes(":");

/** Returns the addresses that are not known to belong to the cluster of `current`. */
export function targetsBeside(current: ConnectionAttempt, urls: readonly string[]): Target[] {
  const { target, welcome, resolved } = current;
  const own = current.address ?? resolved[0] ?? "";
  const endpoints = [...new Set(urls)].filter(
    url => url !== target.url && endpointAmong([url], welcome?.linkedUrls) < 0,
  );
  // The addresses of the other family are those of the same hosts, and are often unreachable.
  const addresses = resolved.filter(one => one !== own && isIpv6(one) === isIpv6(own));
  return [
    ...endpoints.map(url => ({ url })),
    ...addresses.map(address => ({ url: target.url, address })),
  ];
}

/** Names a node for a message. */
export function nodeAt(url: string, address: string | null | undefined): string {
  const endpoint = url.replace(/^ws/, "http").replace(/\/v1\/ws$/, "");
  return address ? `${endpoint} via ${address}` : endpoint;
}

export class ClusterSurvey {
  /** The nodes that have a leader, by the ID of their cluster. */
  readonly clusters = new Map<string, string[]>();
  readonly #platform: Platform;
  readonly #onAnswer: () => void;
  readonly #wires = new Set<Wire>();
  #isStopped = false;

  /** Calls `onAnswer` whenever an address has answered or failed. */
  constructor(platform: Platform, targets: readonly Target[], onAnswer: () => void) {
    this.#platform = platform;
    this.#onAnswer = onAnswer;
    for (const target of targets) this.#ask(target);
  }

  get isComplete(): boolean {
    return this.#wires.size === 0;
  }

  /** Closes the remaining connections. `onAnswer` is not called again. */
  stop(): void {
    this.#isStopped = true;
    const wires = [...this.#wires];
    this.#wires.clear();
    for (const wire of wires) wire.close();
  }

  #ask({ url, address }: Target): void {
    let chosen = address;
    const finish = (welcome?: unknown): void => {
      if (!this.#wires.delete(wire)) return;
      wire.close();
      this.#note(welcome, nodeAt(url, chosen));
      this.#onAnswer();
    };
    const wire: Wire = this.#platform.dial(url, {
      choose: resolved => {
        if (this.#isStopped || resolved.length < 2) return null;
        if (address === undefined)
          for (const other of resolved.slice(1)) this.#ask({ url, address: other });
        chosen = resolved.find(one => one === address) ?? resolved[0];
        return chosen ?? null;
      },
      onOpen: () => wire.send(encodeFrame([{ hello: { v: PROTOCOL_VERSION } }])),
      onFrame: frame => finish(welcomeIn(frame)),
      onClose: () => finish(),
    });
    this.#wires.add(wire);
  }

  #note(welcome: unknown, node: string): void {
    if (!isFields(welcome) || welcome.leader === undefined || welcome.serving === false) return;
    const { clusterId } = welcome;
    if (typeof clusterId === "string" && clusterId !== NO_CLUSTER)
      this.clusters.set(clusterId, [...(this.clusters.get(clusterId) ?? []), node]);
  }
}

function welcomeIn(frame: Uint8Array): unknown {
  try {
    return decodeFrame(frame).find(isFields)?.welcome;
  } catch (error) {
    if (error instanceof FrameError) return undefined;
    throw error;
  }
}
