// This worker processes one order of examples/tracing/producer.js in the producer's trace.
package main

import (
	"context"
	"fmt"
	"log"

	"go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/holdfastotel"
)

func main() {
	// To see the spans, add sdktrace.WithBatcher with your backend's exporter.
	provider := sdktrace.NewTracerProvider()
	defer provider.Shutdown(context.Background())
	otel.SetTracerProvider(provider)

	hf, err := holdfast.Connect(holdfast.Options{
		Intercept: holdfastotel.New(holdfastotel.Options{ContinueTrace: true}),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ship := func(ctx context.Context, item *holdfast.Item[any]) error {
		traceID := trace.SpanContextFromContext(ctx).TraceID()
		fmt.Printf("attempt %d for %s in trace %s\n", item.Attempt, item.Labels["tenant"], traceID)
		stop()
		return nil
	}
	if err := holdfast.NewQueue[any](hf, "shipments").Work(ctx, ship); err != nil {
		log.Print(err)
	}
}
