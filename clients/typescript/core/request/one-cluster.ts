/**
 * Holds back the first writes to a cluster until no other endpoint has turned out to belong to a
 * separate cluster, whose locks would exclude nobody. The rule is specified under "Endpoints of
 * separate clusters" in docs/internals/client-rules.md.
 */
import { ClusterSurvey, nodeAt, targetsBeside } from "../connection/cluster-survey.js";
import type { ConnectionAttempt } from "../connection/connection-attempt.js";
import type { Link } from "../connection/link.js";
import type { Cancel, Platform } from "../platform.js";
import { Call, type Fields, LEASE_CHECK } from "./call.js";
import { type EarlierLeasesOwner, writesToHold } from "./earlier-leases.js";

/** How long writes wait for a silent address. */
const WAIT_MS = 500;
/** How long a late answer still stops later writes. */
const LISTEN_MS = 3000;

/**
 * - `unknown`: Writes wait for a survey.
 * - `one`: Writes are sent.
 * - `separate`: Writes wait for a whole survey, so that a slow answer cannot pass for a repair.
 */
type Verdict = "unknown" | "one" | "separate";

export class OneCluster {
  readonly #platform: Platform;
  readonly #owner: EarlierLeasesOwner;
  readonly #link: Link;
  #clusterId = "";
  #verdict: Verdict = "unknown";
  /** Set from the start of a check until its result. */
  #survey: ClusterSurvey | null = null;
  #timers: Cancel[] = [];
  #held: Call[] = [];

  constructor(platform: Platform, link: Link, owner: EarlierLeasesOwner) {
    this.#platform = platform;
    this.#link = link;
    this.#owner = owner;
  }

  connected(): void {
    const clusterId = String(this.#link.current?.welcome?.clusterId);
    if (clusterId !== this.#clusterId) this.#verdict = "unknown";
    this.#clusterId = clusterId;
  }

  /** The next connection sends the held writes again. */
  disconnected(): void {
    this.#stopListening();
    this.#survey = null;
    this.#held = [];
  }

  /** Returns true if `call` must wait for a check, which this method then starts. */
  holdsBack(call: Call): boolean {
    if (this.#verdict === "one" || !call.isWrite) return false;
    // A holder must always be able to continue, and a retry must learn its outcome.
    if (call.op === "lease.keepalive" || writesToHold(call) || call.isOutcomeUnknown) return false;
    if (this.#survey === null && !this.#start()) return false;
    this.#held.push(call);
    return true;
  }

  /** Returns false if there is no address to ask. */
  #start(): boolean {
    const { current: attempt, endpoints } = this.#link;
    const targets = attempt === null ? [] : targetsBeside(attempt, endpoints);
    if (attempt === null || targets.length === 0) {
      this.#verdict = "one";
      return false;
    }
    let isLate = false;
    const review = (isOver: boolean): void => {
      if ([...survey.clusters.keys()].some(id => id !== this.#clusterId)) {
        if (isOver || isLate) this.#fail(survey, attempt);
      } else if (isOver || (isLate && this.#verdict === "unknown")) this.#pass(isOver);
    };
    const survey = new ClusterSurvey(this.#platform, targets, () => review(survey.isComplete));
    this.#survey = survey;
    this.#timers = [
      this.#platform.after(WAIT_MS, () => {
        isLate = true;
        review(false);
      }),
      this.#platform.after(LISTEN_MS, () => review(true)),
    ];
    return true;
  }

  #stopListening(): void {
    this.#survey?.stop();
    for (const cancel of this.#timers.splice(0)) cancel();
  }

  #pass(isOver: boolean): void {
    this.#verdict = "one";
    if (isOver) {
      this.#stopListening();
      this.#survey = null;
    }
    for (const call of this.#held.splice(0)) if (call.state === "queued") this.#owner.send(call);
  }

  /**
   * Fails the held writes once a read has shown that the connected cluster has a leader too.
   * Otherwise the read stays open, so that the client leaves the node, as it must after a takeover.
   */
  #fail(survey: ClusterSurvey, attempt: ConnectionAttempt): void {
    this.#verdict = "separate";
    this.#stopListening();
    const own = nodeAt(attempt.target.url, attempt.resolved.length > 1 ? attempt.address : null);
    const { clusters } = survey;
    clusters.set(this.#clusterId, [own, ...(clusters.get(this.#clusterId) ?? [])]);
    const rejectHeld = (): boolean => {
      this.#survey = null;
      for (const call of this.#held.splice(0))
        if (call.state === "queued") this.#owner.reject(call, separateClusters(clusters));
      return false;
    };
    const check = new Call("auth.whoami", {}, rejectHeld, LEASE_CHECK);
    check.recover = rejectHeld;
    this.#owner.run(check);
  }
}

function separateClusters(clusters: ReadonlyMap<string, readonly string[]>): Fields {
  const list = [...clusters].map(([id, nodes]) => `${id} (${[...nodes].sort().join(", ")})`);
  const message =
    "the endpoints belong to separate clusters, whose locks do not exclude each other: " +
    `${list.sort().join(", ")}; give all clients the endpoints of only one cluster, ` +
    "or check the nodes' --initial-cluster";
  return { code: "SEPARATE_CLUSTERS", message, outcome: "not-applied", retryable: false };
}
