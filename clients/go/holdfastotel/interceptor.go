// Package holdfastotel traces a Holdfast client with OpenTelemetry:
//
//	hf, err := holdfast.Connect(holdfast.Options{Intercept: holdfastotel.New(holdfastotel.Options{})})
//
// The spans are described in docs/guides/tracing.md.
package holdfastotel

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	holdfast "holdfast/clients/go"
)

const scope = "holdfast"

var (
	// An SDK's default buckets are meant for milliseconds.
	buckets = []float64{0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10}
	// The application's propagator may add baggage, or use a format that a worker does not read.
	w3c propagation.TraceContext
)

// Options configure [New].
type Options struct {
	// ContinueTrace makes each attempt at an item part of its producer's trace. By default, an
	// attempt starts a new trace that links to the producer.
	ContinueTrace bool
	// The defaults are the global providers.
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider
}

// New returns an interceptor that records a span for each operation.
func New(o Options) holdfast.Interceptor {
	if o.TracerProvider == nil {
		o.TracerProvider = otel.GetTracerProvider()
	}
	if o.MeterProvider == nil {
		o.MeterProvider = otel.GetMeterProvider()
	}
	durations, err := o.MeterProvider.Meter(scope).Float64Histogram("messaging.process.duration",
		metric.WithUnit("s"), metric.WithExplicitBucketBoundaries(buckets...))
	if err != nil {
		otel.Handle(err)
	}
	return (&recorder{o.TracerProvider.Tracer(scope), durations, o.ContinueTrace}).intercept
}

type recorder struct {
	tracer        trace.Tracer
	durations     metric.Float64Histogram
	continueTrace bool
}

func (r *recorder) intercept(
	ctx context.Context, op *holdfast.Operation, next func(context.Context) error,
) error {
	ctx, span := r.start(ctx, op)
	defer span.End()
	isLock := op.Kind == holdfast.OperationAcquire
	if op.Kind == holdfast.OperationPush || isLock && span.SpanContext().IsSampled() {
		w3c.Inject(ctx, propagation.MapCarrier(op.Labels))
	}
	began := time.Now()
	err := next(ctx)

	var failure []attribute.KeyValue
	if err != nil && !(isLock && typeOf(err) == "LOCK_HELD") {
		failure = append(failure, attribute.String("error.type", typeOf(err)))
		span.SetAttributes(failure...)
		span.SetStatus(codes.Error, err.Error())
		span.RecordError(err)
	}
	if isLock {
		span.SetAttributes(attribute.Bool("holdfast.lock.acquired", err == nil))
	}
	for _, holder := range op.Holders {
		if linked := extract(holder.Labels); linked.IsValid() {
			span.AddLink(trace.Link{SpanContext: linked})
		}
	}
	if op.Kind == holdfast.OperationProcess && r.durations != nil {
		r.durations.Record(ctx, time.Since(began).Seconds(),
			metric.WithAttributes(append(messaging("process", op.Name), failure...)...))
	}
	return err
}

func (r *recorder) start(ctx context.Context, op *holdfast.Operation) (context.Context, trace.Span) {
	var own []attribute.KeyValue
	switch op.Kind {
	case holdfast.OperationAcquire:
		return r.tracer.Start(ctx, "acquire", trace.WithSpanKind(trace.SpanKindClient),
			trace.WithAttributes(attribute.String("holdfast.lock.name", op.Name)))
	case holdfast.OperationPush:
		own = messaging("send", op.Name)
		if op.ItemCount > 1 {
			own = append(own, attribute.Int("messaging.batch.message_count", op.ItemCount))
		}
		return r.tracer.Start(ctx, "send "+op.Name, trace.WithSpanKind(trace.SpanKindProducer),
			trace.WithAttributes(own...))
	case holdfast.OperationProcess:
		own = append(messaging("process", op.Name),
			attribute.String("messaging.message.id", strconv.FormatInt(op.ID, 10)))
	case holdfast.OperationRun:
		own = append(own, attribute.String("holdfast.job.name", op.Name),
			attribute.Int64("holdfast.job.scheduled_at_ms", op.ID))
	}
	// Inheriting the worker's span would join all attempts into one endless trace.
	var parent trace.SpanContext
	var links []trace.Link
	if producer := extract(op.Labels); producer.IsValid() {
		links = []trace.Link{{SpanContext: producer}}
		if r.continueTrace {
			parent = producer
		}
	}
	return r.tracer.Start(trace.ContextWithSpanContext(ctx, parent), string(op.Kind)+" "+op.Name,
		trace.WithSpanKind(trace.SpanKindConsumer), trace.WithLinks(links...),
		trace.WithAttributes(append(own, attribute.Int("holdfast.attempt", op.Attempt))...))
}

func extract(labels map[string]string) trace.SpanContext {
	ctx := w3c.Extract(context.Background(), propagation.MapCarrier(labels))
	return trace.SpanContextFromContext(ctx)
}

func messaging(operation, queue string) []attribute.KeyValue {
	return []attribute.KeyValue{
		attribute.String("messaging.system", "holdfast"),
		attribute.String("messaging.operation.name", operation),
		attribute.String("messaging.operation.type", operation),
		attribute.String("messaging.destination.name", queue),
	}
}

func typeOf(err error) string {
	if e := new(holdfast.Error); errors.As(err, &e) {
		return e.Code
	}
	return fmt.Sprintf("%T", err)
}
