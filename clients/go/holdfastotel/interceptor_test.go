package holdfastotel

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/holdfasttest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestSpans(t *testing.T) {
	cluster := holdfasttest.Start(t)
	// A push with labels waits until the node of a new cluster can store them.
	for _, endpoint := range cluster.Endpoints {
		hf := must(holdfast.Connect(holdfast.Options{Endpoints: []string{endpoint}, Timeout: time.Minute}))
		labels := holdfast.Labels(map[string]string{"a": "b"})
		must(holdfast.NewQueue[int](hf, "start").Push(context.Background(), 0, labels))
		hf.Close()
	}
	for name, continues := range map[string]bool{"linked": false, "continued": true} {
		spans, reader := tracetest.NewSpanRecorder(), sdkmetric.NewManualReader()
		provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
		hf := cluster.ClientWith(t, holdfast.Options{Timeout: time.Minute, Intercept: New(Options{
			ContinueTrace: continues, TracerProvider: provider,
			MeterProvider: sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)),
		})})
		ctx, outer := provider.Tracer("test").Start(context.Background(), "main")

		must(hf.Lock(name).Acquire(ctx))
		hf.Lock(name).TryAcquire(ctx)
		hf.Lock(name).Acquire(ctx, holdfast.Wait(time.Millisecond))
		queue := holdfast.NewQueue[int](hf, name)
		must(queue.Push(ctx, 1))
		must(0, queue.Work(ctx, func(ctx context.Context, item *holdfast.Item[int]) error {
			if item.Value == 2 {
				return holdfast.Permanent(errors.New("no"))
			}
			return item.Ack(ctx, queue.PushStep(2))
		}, holdfast.UntilEmpty()))

		started := spans.Started()
		id := func(i int) trace.SpanID { return started[i].SpanContext().SpanID() }
		var none trace.SpanID
		producer := func(i int) trace.SpanID {
			if continues {
				return id(i)
			}
			return none
		}
		type summary struct {
			name         string
			parent, link trace.SpanID
			failed       bool
		}
		caller := outer.SpanContext().SpanID()
		for i, want := range []summary{
			{"acquire", caller, none, false},
			{"acquire", caller, id(1), false},
			{"acquire", caller, id(1), true},
			{"send " + name, caller, none, false},
			{"process " + name, producer(4), id(4), false},
			{"send " + name, id(5), none, false},
			{"process " + name, producer(6), id(6), true},
		} {
			span := started[i+1]
			got := summary{span.Name(), span.Parent().SpanID(), none, span.Status().Code == codes.Error}
			for _, link := range span.Links() {
				got.link = link.SpanContext.SpanID()
			}
			if got != want || span.EndTime().IsZero() {
				t.Errorf("%s: span %d is %v, want %v", name, i+1, got, want)
			}
		}
		for item, err := range queue.Items(ctx, holdfast.DeadItems()) {
			if err != nil || !strings.Contains(item.Labels["traceparent"], id(6).String()) {
				t.Errorf("%s: the dead item has the labels %v (%v)", name, item.Labels, err)
			}
		}
		var data metricdata.ResourceMetrics
		must(0, reader.Collect(ctx, &data))
		points := data.ScopeMetrics[0].Metrics[0].Data.(metricdata.Histogram[float64]).DataPoints
		if len(points) != 2 {
			t.Errorf("%s: got %d series, want one for each outcome", name, len(points))
		}

		must(queue.PushAll(ctx, []int{3, 4}))
		var counts []int64
		for _, span := range spans.Ended() {
			attributes := attribute.NewSet(span.Attributes()...)
			if count, ok := attributes.Value("messaging.batch.message_count"); ok {
				counts = append(counts, count.AsInt64())
			}
		}
		if len(counts) != 1 || counts[0] != 2 {
			t.Errorf("%s: the spans have the counts %v, want only the batch's 2", name, counts)
		}
	}
}
