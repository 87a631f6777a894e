"""The hook and its OpenTelemetry adapter. The conformance scenarios cover faults under asyncio."""

from __future__ import annotations

import asyncio
import threading
import uuid
from contextlib import contextmanager, suppress

import pytest
from opentelemetry import trace
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from holdfast_client import WaitTimeout, aio, connect
from holdfast_client.opentelemetry import open_telemetry


class Sdk:
    def __init__(self, **options):
        self.exporter, self.reader, provider = (
            InMemorySpanExporter(),
            InMemoryMetricReader(),
            TracerProvider(),
        )
        provider.add_span_processor(SimpleSpanProcessor(self.exporter))
        self.span = provider.get_tracer("test").start_as_current_span
        self.hook = open_telemetry(
            tracer_provider=provider, meter_provider=MeterProvider([self.reader]), **options
        )

    def named(self, name):
        return [span for span in self.exporter.get_finished_spans() if span.name == name]


@pytest.fixture(scope="module", autouse=True)
def _labels_can_be_stored(holdfast_cluster):
    """A push with labels waits until the node of a new cluster can store them."""
    for endpoint in holdfast_cluster.endpoints.split(","):
        with connect(endpoint, timeout=60) as hf:
            hf.queue(uuid.uuid4().hex).push(0, labels={"a": "b"})


@pytest.fixture
def name():
    return uuid.uuid4().hex


def links_of(span):
    return [link.context.span_id for link in span.links]


@pytest.mark.parametrize("continues", [False, True])
@pytest.mark.parametrize("kind", ["threads", "asyncio"])
def test_attempts_refer_to_the_producer(holdfast_cluster, name, kind, continues, caplog):
    sdk, active = Sdk(continue_trace=continues), []

    def handle(item):
        active.append(trace.get_current_span().get_span_context())
        if item.labels["value"] == "1":
            raise TypeError("no")

    async def main():
        async with aio.connect(holdfast_cluster.endpoints, intercept=sdk.hook) as hf:
            await hf.queue(name).push_all([1, 2], labels=lambda value: {"value": str(value)})
            await hf.queue(name).work(lambda item: aio.run_blocking(handle, item), until_empty=True)

    with connect(holdfast_cluster.endpoints, intercept=sdk.hook) as hf, sdk.span("main") as outer:
        hf.queue(name).configure(maxAttempts=1)
        if kind == "asyncio":
            asyncio.run(main())
        else:
            hf.queue(name).push_all([1, 2], labels=lambda value: {"value": str(value)})
            hf.queue(name).work(handle, until_empty=True)
        [send], attempts = sdk.named(f"send {name}"), sdk.named(f"process {name}")
    assert send.parent == outer.get_span_context()
    assert send.attributes["messaging.batch.message_count"] == 2
    assert [span.context for span in attempts] == active
    assert [span.attributes.get("error.type") for span in attempts] == ["TypeError", None]
    for span in attempts:
        assert links_of(span) == [send.context.span_id]
        assert (span.parent and span.parent.span_id) == (
            send.context.span_id if continues else None
        )
    [metric] = sdk.reader.get_metrics_data().resource_metrics[0].scope_metrics[0].metrics
    assert (metric.name, len(metric.data.data_points)) == ("messaging.process.duration", 2)
    assert "hook failed" not in caplog.text


def test_only_a_push_of_several_items_has_a_count(holdfast_cluster, name):
    sdk, step = Sdk(), {"push": {"name": name, "value": "1"}}
    with connect(holdfast_cluster.endpoints, intercept=sdk.hook) as hf:
        hf.queue(name).push(1)
        hf.kv.txn(success=[step, {"txn": {"success": [step, step]}}])
    spans = sdk.named(f"send {name}")
    assert [span.attributes.get("messaging.batch.message_count") for span in spans] == [None, 3]


def test_a_run_starts_a_new_trace(holdfast_cluster, name):
    sdk, stop = Sdk(), threading.Event()
    with connect(holdfast_cluster.endpoints, intercept=sdk.hook) as hf, sdk.span("main"):
        hf.job(name, every=1).work(lambda _run: stop.set(), stop=stop)
    span = sdk.named(f"run {name}")[0]
    assert (span.parent, span.status.is_ok) == (None, True)


def test_waiters_link_to_the_holder(holdfast_cluster, name):
    sdk = Sdk()
    with connect(holdfast_cluster.endpoints, intercept=sdk.hook, labels={"zone": "z"}) as hf:
        hf.lock(name, labels={"order": "7"}).acquire()
        assert hf.lock(name).acquire(blocking=False) is None
        with pytest.raises(WaitTimeout) as caught:
            hf.lock(name).acquire(timeout=0.01)
    assert caught.value.holders[0]["labels"].keys() == {"zone", "order", "traceparent"}
    holder, *waiters = sdk.named("acquire")
    assert [links_of(span) for span in waiters] == [[holder.context.span_id]] * 2
    assert [span.status.is_ok for span in waiters] == [True, False]


def test_the_hook_runs_in_the_callers_thread_and_sees_a_late_loss(holdfast_cluster, name):
    seen, threads = [], []

    @contextmanager
    def hook(operation):
        operation.labels["t"] = "x"
        seen.append((operation.kind, threading.get_ident()))
        try:
            yield
        except Exception as error:
            seen.append((error.code, threading.get_ident()))

    def handle(item):
        threads.append(threading.get_ident())
        hf.queue(name).purge([item.id])

    step = {"push": {"name": name, "value": "1"}}
    with connect(holdfast_cluster.endpoints, intercept=hook) as hf, hf.lock(name):
        hf.kv.txn([{"txn": {"success": [step]}}])
        [item] = hf.queue(name).claim()
        item.ack(also=[step])
        assert item.labels == next(hf.queue(name).items())["labels"] == {"t": "x"}
        hf.queue(name).work(handle, until_empty=True)
    assert seen[:3] == [(kind, threading.get_ident()) for kind in ("acquire", "push", "push")]
    assert seen[3:] == [("process", threads[0]), ("NOT_CLAIMED", threads[0])]


@contextmanager
def exits_after(_operation):
    with suppress(Exception):
        yield
    raise SystemExit


def exits_before(_operation):
    raise SystemExit


@pytest.mark.parametrize(
    "hook", [exits_before, exits_after, lambda _: None, lambda _: suppress(Exception)]
)
def test_a_faulty_hook_loses_no_item_and_leaks_no_lock(holdfast, holdfast_cluster, name, hook):
    queue = holdfast.queue(name)
    queue.configure(maxAttempts=1)
    queue.push_all([0, 1])
    with connect(holdfast_cluster.endpoints, intercept=hook) as hf:
        hf.queue(name).work(lambda item: 1 / item.value, until_empty=True)
        with suppress(SystemExit), hf.lock(name):
            pass
        holdfast.lock(name).acquire(timeout=60).release()
    assert [item["error"] for item in queue.items()] == ["ZeroDivisionError: division by zero"]


@pytest.mark.parametrize(("count", "length", "size"), [(1, 256, 4090), (16, 1, 0)])
def test_labels_never_take_a_push_beyond_a_limit(holdfast_cluster, name, count, length, size):
    @contextmanager
    def hook(operation):
        operation.labels.update({f"l{at}": "x" * length for at in range(count)})
        yield

    with connect(holdfast_cluster.endpoints, intercept=hook, timeout=60) as hf:
        hf.queue(name).push_all(["x" * size] * 1000)
        assert hf.queue(name).claim()[0].labels == {}
        hf.queue(name).purge("all")
