/** Pushes one order within a trace, and prints the trace's ID. */
import { trace } from "@opentelemetry/api";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { connect } from "holdfast/client";
import { openTelemetry } from "holdfast/client/opentelemetry";

// To see the spans, add a span processor with your backend's exporter.
const provider = new NodeTracerProvider();
provider.register();

const hf = connect({ intercept: openTelemetry() });
await trace.getTracer("shop").startActiveSpan("checkout", async span => {
  await hf.queue("shipments").push({ order: 7 }, { labels: { tenant: "acme" } });
  console.log(`pushed in trace ${span.spanContext().traceId}`);
  span.end();
});
await hf.close();
await provider.shutdown();
