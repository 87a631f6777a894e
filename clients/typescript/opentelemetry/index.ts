/** The entry point of `holdfast-client/opentelemetry`; see docs/guides/tracing.md. */
import {
  type Attributes,
  context,
  type Histogram,
  type MeterProvider,
  metrics,
  type Span,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
  type Tracer,
  type TracerProvider,
  trace,
} from "@opentelemetry/api";
import type { Interceptor, Operation } from "../core/index.js";
import { extract, inject } from "./trace-labels.js";

const SCOPE = "holdfast";
/** An SDK's default buckets are meant for milliseconds. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

export interface OpenTelemetryOptions {
  /**
   * Makes each attempt at an item part of its producer's trace. By default, an attempt starts a new
   * trace that links to the producer.
   */
  readonly continueTrace?: boolean;
  /** Default: the global provider. */
  readonly tracerProvider?: TracerProvider;
  /** Default: the global provider. */
  readonly meterProvider?: MeterProvider;
}

/** Returns a hook for the `intercept` option that records a span for each operation. */
export function openTelemetry(options: OpenTelemetryOptions = {}): Interceptor {
  const tracer = (options.tracerProvider ?? trace).getTracer(SCOPE);
  let durations: Histogram | undefined;
  return async (operation, next) => {
    const { kind, name, labels } = operation;
    const span = startSpan(tracer, operation, options.continueTrace === true);
    const isSampled = (span.spanContext().traceFlags & TraceFlags.SAMPLED) !== 0;
    if (kind === "push" || (kind === "acquire" && isSampled)) inject(span.spanContext(), labels);
    const startMs = performance.now();
    let failure: Attributes = {};
    try {
      await context.with(trace.setSpan(context.active(), span), next);
      if (kind === "acquire") span.setAttribute("holdfast.lock.acquired", true);
    } catch (error) {
      if (kind === "acquire") span.setAttribute("holdfast.lock.acquired", false);
      if (kind !== "acquire" || typeOf(error) !== "LOCK_HELD") failure = fail(span, error);
      throw error;
    } finally {
      linkHolders(span, operation);
      span.end();
      if (kind === "process") {
        // Unlike a tracer, a meter stays inactive if it is created before the SDK starts.
        durations ??= histogramOf(options.meterProvider ?? metrics);
        const seconds = (performance.now() - startMs) / 1000;
        durations.record(seconds, { ...messaging("process", name), ...failure });
      }
    }
  };
}

const histogramOf = (provider: MeterProvider): Histogram =>
  provider.getMeter(SCOPE).createHistogram("messaging.process.duration", {
    unit: "s",
    advice: { explicitBucketBoundaries: BUCKETS },
  });

const messaging = (operation: string, queue: string): Attributes => ({
  "messaging.system": "holdfast",
  "messaging.operation.name": operation,
  "messaging.operation.type": operation,
  "messaging.destination.name": queue,
});

function startSpan(tracer: Tracer, operation: Operation, continueTrace: boolean): Span {
  const { kind, name, id, attempt, labels, itemCount = 1 } = operation;
  if (kind === "acquire")
    return tracer.startSpan(kind, {
      kind: SpanKind.CLIENT,
      attributes: { "holdfast.lock.name": name },
    });
  if (kind === "push")
    return tracer.startSpan(`send ${name}`, {
      kind: SpanKind.PRODUCER,
      attributes: {
        ...messaging("send", name),
        ...(itemCount > 1 ? { "messaging.batch.message_count": itemCount } : {}),
      },
    });
  const own =
    kind === "process"
      ? { ...messaging(kind, name), "messaging.message.id": String(id) }
      : { "holdfast.job.name": name, "holdfast.job.scheduled_at_ms": id };
  const producer = extract(labels);
  // Inheriting the worker's span would join all attempts into one endless trace.
  const root = trace.deleteSpan(context.active());
  return tracer.startSpan(
    `${kind} ${name}`,
    {
      kind: SpanKind.CONSUMER,
      attributes: { ...own, "holdfast.attempt": attempt },
      links: producer === null ? [] : [{ context: producer }],
    },
    continueTrace && producer !== null ? trace.setSpanContext(root, producer) : root,
  );
}

function linkHolders(span: Span, { holders = [] }: Operation): void {
  for (const { labels } of holders) {
    const holder = extract(labels);
    // An older SDK cannot add links to a span that has started.
    if (holder !== null) span.addLink?.({ context: holder });
  }
}

function typeOf(error: unknown): string {
  const { code, name } = Object(error) as { code?: unknown; name?: unknown };
  return [code, name].find(one => typeof one === "string") ?? "_OTHER";
}

/** Marks the span as failed, and returns the attributes of the failure. */
function fail(span: Span, error: unknown): Attributes {
  const attributes = { "error.type": typeOf(error) };
  const message = error instanceof Error ? error.message : String(error);
  span.setAttributes(attributes).setStatus({ code: SpanStatusCode.ERROR, message });
  span.recordException(error instanceof Error ? error : message);
  return attributes;
}
