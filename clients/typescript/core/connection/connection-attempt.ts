/**
 * One attempt to connect to one endpoint. The attempt dials the endpoint, sends a hello message,
 * and hands over the connection when the node's welcome message arrives. A keep-alive for the valid
 * leases accompanies the hello. search.ts and move.ts decide which attempts to make.
 */
import { type HelloMessage, PROTOCOL_VERSION, type WelcomeMessage } from "holdfast-protocol";
import { errorFrom, type HoldfastError } from "../errors.js";
import type { Cancel, Platform, Wire } from "../platform.js";
import { decodeFrame, encodeFrame, FrameError } from "../protocol/codec.js";
import { fieldsOf, isFields, MessageError } from "../protocol/parse.js";
import type { KnownAddresses } from "./known-addresses.js";
import { LONGEST_WAIT_MS } from "./policy.js";
import type { Renewal } from "./renewal.js";

export type Welcome = WelcomeMessage["welcome"];

/** How far an attempt has come. The stage `reached` means that the host has accepted it. */
export type Stage = "dialled" | "reached" | "open";

export interface AttemptTarget {
  /** The index of this endpoint in the list of endpoints. */
  readonly at: number;
  readonly url: string;
  /** The time after which the attempt is overdue, unless the client uses its connection by then. */
  readonly withinMs: number;
  /** If true, the hello message is not sent until the owner calls `sendHello`. */
  readonly defersHello: boolean;
  readonly known: KnownAddresses;
  readonly lookupLateAfterMs: number;
  /** Returns whether waiting any longer for a lookup would endanger a lease. */
  isUrgent(): boolean;
}

export interface HelloFields {
  readonly client: string;
  leases(): readonly string[];
  /** Creates a keep-alive for the valid leases, or returns null if no lease is valid. */
  renewal(): Renewal | null;
  readonly token?: string | (() => Promise<string>);
  /** Returns why the client must not use a node of this cluster, or null if it may. */
  readonly objectionTo?: (clusterId: string, nodeId: string) => string | null;
}

export interface AttemptOwner {
  /** Returns which of the name's addresses to dial. Without this method, the platform decides. */
  choose?(attempt: ConnectionAttempt, addresses: readonly string[]): string;
  /** Called when the node's host has accepted the TCP connection, if the platform reports that. */
  onReached?(attempt: ConnectionAttempt): void;
  /**
   * Called when an attempt is overdue that the host has accepted, or that still waits for a lookup
   * or a token. The attempt then continues. If the owner lacks this method, it fails instead.
   */
  onOverdue?(attempt: ConnectionAttempt, reason: string): void;
  /** Called when the connection opens. The node's welcome message may arrive much later. */
  onOpen(attempt: ConnectionAttempt): void;
  /** Called when the node's welcome arrives, and after each further frame until `use`. */
  onWelcome(attempt: ConnectionAttempt, welcome: Welcome): void;
  /**
   * Called when the attempt fails. `refusal` is set if the node rejected this client permanently.
   */
  onFailed(attempt: ConnectionAttempt, reason: string, refusal?: HoldfastError): void;
}

/** Receives the events of a connection after the client has started to use the connection. */
export interface WireListener {
  onFrame(frame: Uint8Array): void;
  onClose(reason: string): void;
}

export class ConnectionAttempt {
  readonly target: AttemptTarget;
  /** The keep-alive that was sent with the hello message, if any. */
  renewal: Renewal | null = null;
  stage: Stage = "dialled";
  isOverdue = false;
  /** True while the attempt waits for a lookup or a token, which is no fault of the node. */
  isPreparing = false;
  /** The address that the owner has chosen, if any. */
  address: string | null = null;
  /** All addresses of the endpoint's name, if the platform reports them. */
  resolved: readonly string[] = [];
  welcome: Welcome | null = null;
  /** The time from the hello to the welcome. */
  roundTripMs = 0;
  readonly #platform: Platform;
  readonly #hello: HelloFields;
  readonly #owner: AttemptOwner;
  #wire: Wire | null = null;
  #listener: WireListener | null = null;
  #cancel: Cancel | null = null;
  #isOver = false;
  #helloSentAtMs = 0;
  #token: string | undefined;
  /** The messages other than the welcome that have arrived before `use`. */
  #early: readonly unknown[] = [];
  #leasesInHello: readonly string[] = [];
  /** The earlier addresses that have replaced the result of a late lookup, if any. */
  #unconfirmed: readonly string[] = [];

  constructor(platform: Platform, target: AttemptTarget, hello: HelloFields, owner: AttemptOwner) {
    this.#platform = platform;
    this.target = target;
    this.#hello = hello;
    this.#owner = owner;
  }

  /**
   * Whether the hello message listed all of the client's current leases. The node sends events only
   * for the listed leases.
   */
  get coversAllLeases(): boolean {
    const named = new Set(this.#leasesInHello);
    return this.#hello.leases().every(lease => named.has(lease));
  }

  start(): void {
    const { token } = this.#hello;
    if (typeof token !== "function") {
      this.#dial(token);
      return;
    }
    this.#beginStep("the token function did not return");
    // The token function is user code. If it throws, the attempt fails.
    Promise.resolve()
      .then(token)
      .then(
        (text: unknown) => {
          if (text === undefined || typeof text === "string") this.#dial(text);
          else this.fail("the token must be a string");
        },
        error => this.fail(`cannot obtain a token: ${String(error)}`),
      );
  }

  /** Sends the hello message on the open connection. */
  sendHello(): void {
    this.#helloSentAtMs = this.#platform.monotonicMs();
    this.renewal = this.#hello.renewal();
    const hello = this.#helloMessage(this.#token);
    this.#wire?.send(encodeFrame(this.renewal === null ? [hello] : [hello, this.renewal.request]));
  }

  /** Starts to use the connection, and returns it with the messages that have arrived so far. */
  use(listener: WireListener): { readonly wire: Wire; readonly early: readonly unknown[] } {
    const early = this.#early;
    this.#early = [];
    this.#cancel?.();
    this.#cancel = null;
    this.#listener = listener;
    return { wire: this.#wire as Wire, early };
  }

  /** Closes the connection. No further events are delivered. */
  drop(): void {
    this.#isOver = true;
    this.#cancel?.();
    this.#cancel = null;
    this.#wire?.close();
    this.#wire = null;
  }

  /** Closes the connection and reports the failure to the owner. */
  fail(reason: string, refusal?: HoldfastError): void {
    if (this.#isOver) return;
    this.drop();
    this.#owner.onFailed(this, reason, refusal);
  }

  /** Starts the time limit of a step. `delay` describes a local step that takes too long. */
  #beginStep(delay?: string): void {
    if (this.#isOver) return;
    this.isPreparing = delay !== undefined;
    this.isOverdue = false;
    this.#cancel?.();
    this.#cancel = this.#platform.after(this.target.withinMs, () => this.#overdue(delay));
  }

  #overdue(delay = "no response"): void {
    const { withinMs } = this.target;
    const reason = (ms: number): string => `${delay} within ${ms} ms`;
    const isUnreached = this.stage === "dialled" && !this.isPreparing;
    if (isUnreached || this.#owner.onOverdue === undefined) {
      this.fail(reason(withinMs));
      return;
    }
    this.isOverdue = true;
    const keptMs = LONGEST_WAIT_MS - withinMs;
    this.#cancel = this.#platform.after(keptMs, () => this.fail(reason(LONGEST_WAIT_MS)));
    this.#owner.onOverdue(this, reason(withinMs));
  }

  #dial(token: string | undefined): void {
    if (this.#isOver) return;
    this.#token = token;
    this.#beginStep();
    this.#wire = this.#platform.dial(this.target.url, {
      sendsToken: Boolean(token?.trim()),
      onLookup: () => this.#beginStep("the name was not resolved"),
      lookupLateAfterMs: this.target.lookupLateAfterMs,
      onLateLookup: known => {
        if (this.#isOver) return null;
        if (this.target.isUrgent()) this.#unconfirmed = this.target.known.usable(known);
        return this.#unconfirmed;
      },
      choose: addresses => {
        this.#beginStep();
        this.resolved = addresses;
        if (!this.#isOver) this.address = this.#owner.choose?.(this, addresses) ?? null;
        return this.address;
      },
      onReached: () => {
        if (this.#isOver) return;
        this.stage = "reached";
        this.#owner.onReached?.(this);
      },
      onOpen: () => {
        if (this.#isOver) return;
        this.stage = "open";
        if (!this.target.defersHello) this.sendHello();
        if (!this.#isOver) this.#owner.onOpen(this);
      },
      onFrame: frame => {
        if (this.#isOver) return;
        if (this.#listener === null) this.#receive(frame);
        else this.#listener.onFrame(frame);
      },
      onClose: (reason, refusal) => {
        if (this.#isOver) return;
        if (this.#listener !== null) this.#listener.onClose(reason);
        else if (refusal === undefined) this.fail(reason);
        else if (this.#unconfirmed.length > 0) this.#failUnconfirmed(reason);
        else this.fail(reason, errorFrom(refusal));
      },
    });
  }

  /** The failure is never permanent, because the name may have other addresses by now. */
  #failUnconfirmed(reason: string): void {
    this.target.known.suspect(this.address === null ? this.#unconfirmed : [this.address]);
    this.fail(`the name was not resolved in time, and its earlier address failed: ${reason}`);
  }

  #helloMessage(token: string | undefined): HelloMessage {
    const { client } = this.#hello;
    const leases = this.#hello.leases();
    this.#leasesInHello = leases;
    return {
      hello: {
        v: PROTOCOL_VERSION,
        // A token read from a file may have a trailing newline.
        ...(token === undefined ? {} : { token: token.trim() }),
        client,
        ...(leases.length === 0 ? {} : { leases }),
      },
    };
  }

  #receive(frame: Uint8Array): void {
    try {
      let messages = decodeFrame(frame);
      if (this.welcome === null && messages.length > 0) {
        this.#onHelloResponse(isFields(messages[0]) ? messages[0] : {});
        messages = messages.slice(1);
      }
      this.#early = [...this.#early, ...messages];
      // Another cluster would report that the leases have ended, so its welcome is checked first.
      if (!this.#isOver) this.renewal?.receive(this.#early);
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
      this.fail(`invalid frame: ${error.message}`);
    }
    // If the response reported that a lease has ended, a listener may have closed the client.
    if (!this.#isOver && this.welcome !== null) this.#owner.onWelcome(this, this.welcome);
  }

  #onHelloResponse({ welcome: body, error }: Readonly<Record<string, unknown>>): void {
    if (body === undefined) {
      this.fail(isFields(error) ? errorFrom(error).message : "not a Holdfast node");
      return;
    }
    // Each field is validated where it is used.
    const welcome = fieldsOf(body, "a welcome") as unknown as Welcome;
    const objection = this.#hello.objectionTo?.(String(welcome.clusterId), welcome.nodeId) ?? null;
    this.roundTripMs = this.#platform.monotonicMs() - this.#helloSentAtMs;
    if (this.#unconfirmed.length > 0 && !this.target.known.isLastCluster(welcome.clusterId))
      this.#failUnconfirmed("the node belongs to another cluster");
    else if (objection !== null) this.fail(objection);
    // A node that states no pace would close the connection at every probe.
    else if (welcome.paceMs === undefined)
      this.fail("the node is too old for this client; upgrade the nodes first");
    else this.welcome = welcome;
  }
}
