"""Fails one attempt at an order, so that another worker retries it in the same trace."""

import threading

from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider

from holdfast_client import connect
from holdfast_client.opentelemetry import open_telemetry

# To see the spans, add a span processor with your backend's exporter.
trace.set_tracer_provider(TracerProvider())
stop = threading.Event()


def ship(item):
    trace_id = trace.get_current_span().get_span_context().trace_id
    print(f"attempt {item.attempt} for {item.labels['tenant']} in trace {trace_id:032x}")
    stop.set()
    raise RuntimeError("the carrier is unavailable")


with connect(intercept=open_telemetry(continue_trace=True)) as hf:
    hf.queue("shipments").work(ship, stop=stop)
