/**
 * Keeps the address book up to date. The client lists the members after each connect, when the node
 * reports a change, and periodically. The periodic request detects a dead connection or an isolated
 * node while the client is idle.
 */
import type { HoldfastError } from "../errors.js";
import type { Cancel, Platform, TlsFacts } from "../platform.js";
import { isFields } from "../protocol/parse.js";
import { Call, type Fields, HEALTH_CHECK } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import { AddressBook, type MemberAddress } from "./address-book.js";
import { type AddressRules, judgeAddress } from "./address-rules.js";

/** The members are listed after one to two times this delay, so that a fleet does not synchronise. */
const REFRESH_AFTER_MS = 30_000;
/** All clients of a node reconnect or are notified at once, so they spread over this time. */
const SPREAD_MS = 500;
const LIST_WITHIN_MS = 10_000;
const MAX_ADDRESSES = 64;
const NO_TLS: TlsFacts = { hasCertificate: false, identifiesCluster: false };

export interface DiscoveryOwner {
  requests(): Requests;
  /** Returns the index of the connected node's address. */
  at(): number;
  onNoQuorum(): void;
  onNewHome(): void;
}

export class Discovery {
  readonly book: AddressBook;
  /** True once the client has connected. From then on, it stays connected even while it is idle. */
  isActive = false;
  readonly #platform: Platform;
  readonly #rules: Omit<AddressRules, "tls">;
  readonly #owner: DiscoveryOwner;
  #reported: ReadonlySet<string> = new Set();
  #timer: Cancel | null = null;
  /** Counts connects and disconnects, so that the failures of earlier connections are ignored. */
  #epoch = 0;
  #unanswered = 0;

  constructor(platform: Platform, rules: Omit<AddressRules, "tls">, owner: DiscoveryOwner) {
    this.#platform = platform;
    this.#rules = rules;
    this.#owner = owner;
    this.book = new AddressBook(platform, rules.configured);
  }

  connected(clusterId: string): void {
    this.book.connected(clusterId);
    if (this.isActive) this.listSoon();
    else this.#list();
    this.isActive = true;
  }

  disconnected(): void {
    this.#epoch += 1;
    this.#timer?.();
    this.book.disconnected();
  }

  /** The delay grows while requests fail, because a rejected token causes a reconnect. */
  listSoon(): void {
    const backoffMs = Math.min(SPREAD_MS * (2 ** this.#unanswered - 1), REFRESH_AFTER_MS);
    this.#listAfter(backoffMs + this.#platform.below(SPREAD_MS));
  }

  #listAfter(delayMs: number): void {
    this.#timer?.();
    this.#timer = this.#platform.after(delayMs, () => this.#list());
  }

  #list(): void {
    const epoch = this.#epoch;
    this.#unanswered += 1;
    this.#listAfter(REFRESH_AFTER_MS + this.#platform.below(REFRESH_AFTER_MS));
    const call = new Call("cluster.status", { notify: true }, ok => this.#listed(ok), HEALTH_CHECK);
    const listing = this.#owner.requests().run(call, LIST_WITHIN_MS, undefined);
    listing.catch(({ code, message }: HoldfastError) => {
      if (epoch !== this.#epoch) return;
      if (code === "NOT_AUTHENTICATED" || code === "PERMISSION_DENIED") {
        this.#report([`cannot discover the members, so only known addresses are used: ${message}`]);
      } else this.listSoon();
    });
  }

  #listed({ clusterId, state, members }: Fields): void {
    if (state !== "ready") {
      // The node may have missed changes. If it stays without a quorum, the client leaves it.
      this.#owner.onNoQuorum();
      this.listSoon();
      return;
    }
    this.#unanswered = 0;
    if (typeof clusterId !== "string" || !Array.isArray(members)) return;
    const { home, urls } = this.book;
    const at = this.#owner.at();
    const rules = { ...this.#rules, tls: this.#platform.tlsFacts?.() ?? NO_TLS };
    const usable: MemberAddress[] = [];
    const skipped: string[] = [];
    for (const { text, id, name, isVoter } of advertisedBy(members).slice(0, MAX_ADDRESSES)) {
      const address = judgeAddress(text, urls[at] ?? "", rules);
      if (typeof address !== "string") usable.push({ address, isVoter, id });
      else
        skipped.push(`skipped the address ${JSON.stringify(text)} of member ${name}: ${address}`);
    }
    this.book.learn(clusterId, usable, at);
    this.#report(skipped);
    if (this.book.home !== home) this.#owner.onNewHome();
  }

  /** Reports each problem once for as long as it lasts. */
  #report(problems: readonly string[]): void {
    const before = this.#reported;
    this.#reported = new Set(problems);
    for (const problem of this.#reported) if (!before.has(problem)) this.#platform.warn?.(problem);
  }
}

/** A member that has never started advertises no URLs. */
const advertisedBy = (members: readonly unknown[]) =>
  members.filter(isFields).flatMap(({ id, name, role, clientUrls }) =>
    (Array.isArray(clientUrls) ? clientUrls : []).map(url => ({
      text: String(url),
      id: String(id),
      name: String(name),
      isVoter: role === "voter",
    })),
  );
