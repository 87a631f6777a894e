/**
 * Converts between span contexts and labels in the W3C Trace Context format. The application's
 * propagator is not used, because it may add baggage or use a format that a worker does not read.
 */
import { createTraceState, isSpanContextValid, type SpanContext } from "@opentelemetry/api";

/** Versions after 00 may append fields, and version ff is invalid. */
const TRACEPARENT =
  /^(?!ff|00.{54})[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(?:-|$)/s;

export function inject(span: SpanContext, labels: Record<string, string>): void {
  if (!isSpanContextValid(span)) return;
  const flags = span.traceFlags.toString(16).padStart(2, "0");
  labels.traceparent = `00-${span.traceId}-${span.spanId}-${flags}`;
  const state = span.traceState?.serialize();
  if (state) labels.tracestate = state;
}

/** Returns null if the labels contain no valid context. */
export function extract(labels: Readonly<Record<string, string>> = {}): SpanContext | null {
  const [, traceId = "", spanId = "", flags = ""] =
    TRACEPARENT.exec(labels.traceparent ?? "") ?? [];
  const { tracestate } = labels;
  const state = typeof tracestate === "string" ? { traceState: createTraceState(tracestate) } : {};
  const span = {
    traceId,
    spanId,
    traceFlags: Number.parseInt(flags, 16),
    isRemote: true,
    ...state,
  };
  return isSpanContextValid(span) ? span : null;
}
