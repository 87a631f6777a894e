/** Sends events to a destination, in its format and under the name of the cluster. */
import type { Event } from "./events.js";
import type { Format } from "./formats.js";
import { type Message, messageOf } from "./message.js";

export interface Failure {
  /** Completes "the message was not delivered: ". Never contains a part of the URL. */
  readonly reason: string;
  /** Whether the receiver may have accepted the message nevertheless. */
  readonly isUncertain?: boolean;
  /** Present if the content of the message can be the cause. */
  readonly rejection?: "likely" | "possible" | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** Resolves with null if the receiver has accepted the body. Never rejects. */
export type Receiver = (body: string, signal: AbortSignal) => Promise<Failure | null>;

export interface ClusterLabel {
  /** The value of `--cluster-name`. */
  readonly name?: string | undefined;
  /** The host and port of the first endpoint. */
  readonly address: string;
  readonly namespace?: string | undefined;
}

const MAX_SUMMARY_BYTES = 1_800;

function withoutTexts(event: Event): Event {
  const { summary, cause, advice, command, description, source, ...facts } = event;
  return facts;
}

function rejectionNotice(events: readonly Event[], nowMs: number): Event {
  const id = `${events[0]?.id}-rejected`;
  return {
    id,
    event: "began",
    problem: id,
    code: "message-rejected",
    kind: "cluster",
    name: "",
    severity: events.some(({ severity }) => severity === "critical") ? "critical" : "warning",
    beganAtMs: nowMs,
    cause: "This destination has rejected a message about problems that began or ended.",
    advice: "List the current problems with holdfast why.",
    command: "holdfast why",
  };
}

export class Channel {
  /** Absent until the cluster has responded. */
  clusterId: string | undefined;
  readonly #receiver: Receiver;
  readonly #format: Format;
  readonly #label: ClusterLabel;

  constructor(receiver: Receiver, format: Format, label: ClusterLabel) {
    this.#receiver = receiver;
    this.#format = format;
    this.#label = label;
  }

  /**
   * Returns the message, and two substitutes for a receiver that rejects it. The last substitute
   * contains nothing that a user has written, so only a broken receiver rejects that too. Each
   * substitute has an event, because a script that loops over no events would report success.
   */
  messagesOf(
    events: readonly Event[],
    outputs: ReadonlyMap<string, string>,
    nowMs: number,
  ): [full: Message, summary: Message, notice: Message] {
    const { clusterId } = this;
    const { name, address, namespace } = this.#label;
    const cluster = name ?? (clusterId === undefined ? address : `${clusterId} at ${address}`);
    const layout = { cluster, clusterId, namespace, maxBytes: this.#format.maxTextBytes };
    const short = { ...layout, maxBytes: MAX_SUMMARY_BYTES, isSummary: true };
    return [
      messageOf(events, outputs, nowMs, layout),
      messageOf(events.map(withoutTexts), new Map(), nowMs, short),
      messageOf([rejectionNotice(events, nowMs)], new Map(), nowMs, layout),
    ];
  }

  send(message: Message, signal: AbortSignal): Promise<Failure | null> {
    return this.#receiver(this.#format.body(message), signal);
  }
}
