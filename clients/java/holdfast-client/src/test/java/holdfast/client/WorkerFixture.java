package holdfast.client;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import holdfast.client.Loss.Reason;
import holdfast.testing.Response;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;

/** A client that reaches the shared node through a proxy, and handlers that a test controls. */
abstract class WorkerFixture {
  private static final int PATIENCE_SECONDS = 60;

  /** No claim expires during a test, so only the worker can give it up. */
  static final Duration LONG = ofMinutes(5);

  final String name = "w" + UUID.randomUUID();
  final TestCluster cluster = cluster();
  final TcpProxy proxy = TcpProxy.to(cluster.nodes().get(0));
  final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();

  /** These reports are kept apart, because a slow test can make any handler count as stuck. */
  final BlockingQueue<Throwable> stuckReports = new LinkedBlockingQueue<>();

  private final List<Holdfast> clients = new ArrayList<>();
  private final List<Invocation<?>> invocations = new CopyOnWriteArrayList<>();
  private volatile boolean isOver;

  final Holdfast hf = connect(builder(proxy.endpoint()));

  /** A handler whose calls continue until the test finishes them, even after an interrupt. */
  final class Script<T extends Hold> implements Handler<T> {
    final BlockingQueue<Invocation<T>> started = new LinkedBlockingQueue<>();

    @Override
    public void handle(T hold) throws Exception {
      var invocation = new Invocation<>(hold);
      invocations.add(invocation);
      started.add(invocation);
      if (isOver) {
        return; // Closing the client would otherwise wait a margin for this call.
      }
      while (true) {
        Handler<T> last;
        try {
          last = invocation.lastStep.take();
        } catch (InterruptedException e) {
          invocation.wasInterrupted = true;
          continue;
        }
        last.handle(hold);
        return;
      }
    }

    Invocation<T> next() throws InterruptedException {
      return take(started);
    }
  }

  /** One call of a {@link Script}. Observing it does not count as a look at the hold. */
  static final class Invocation<T extends Hold> {
    final T hold;
    final HoldState state;
    volatile boolean wasInterrupted;
    private final BlockingQueue<Handler<T>> lastStep = new LinkedBlockingQueue<>();

    Invocation(T hold) {
      this.hold = hold;
      this.state = ((BaseHold) hold).state;
    }

    void finishWith(Handler<T> step) {
      lastStep.add(step);
    }

    void finish() {
      finishWith(unused -> {});
    }

    void fail(Exception failure) {
      finishWith(
          unused -> {
            throw failure;
          });
    }

    Reason awaitInterrupt() {
      until(() -> wasInterrupted);
      return state.order().reason();
    }

    /**
     * Has the effect of the lease's deadline, but leaves the test enough time before the expiry.
     */
    void missDeadline() {
      state.lease.unproven();
    }

    /** Waits until the worker has recorded the result. */
    void awaitSettled() {
      until(() -> state.finished.getCount() == 0);
    }
  }

  /** Called before the constructor of a subclass. */
  TestCluster cluster() {
    return TestCluster.shared();
  }

  @AfterEach
  void cleanUp() {
    isOver = true;
    invocations.forEach(Invocation::finish);
    // After a fault, a hold that is never released would delay the close by its whole margin.
    CompletableFuture.delayedExecutor(PATIENCE_SECONDS, SECONDS, Runnable::run)
        .execute(() -> invocations.forEach(call -> call.state.finished.countDown()));
    clients.forEach(Holdfast::close);
    proxy.close();
  }

  static HoldfastBuilder builder(String... endpoints) {
    return new HoldfastBuilder(Map.of())
        .endpoints(endpoints)
        .ttl(LONG)
        .timeout(ofSeconds(PATIENCE_SECONDS));
  }

  final Holdfast connect(HoldfastBuilder builder) {
    clients.add(builder.connect());
    return clients.get(clients.size() - 1);
  }

  /** Returns a client that the proxy's faults do not affect. */
  Holdfast rival() {
    return connect(builder(cluster.endpoints().get(0)));
  }

  /** Returns a client whose calls time out soon, and that waits only 2 s for handlers to stop. */
  Holdfast impatient() {
    return connect(builder(proxy.endpoint()).timeout(ofMillis(350)).margin(ZERO));
  }

  Worker start(WorkerBuilder worker) {
    return worker
        .onError(error -> (hasCode(error, "STUCK") ? stuckReports : errors).add(error))
        .start();
  }

  /** Calls the node directly. In the JSON, ' stands for a quote and NAME for {@link #name}. */
  Response post(String operation, String json) {
    return cluster.post(operation, json.replace('\'', '"').replace("NAME", name)).orThrow();
  }

  void revokeLease(Invocation<?> invocation) {
    post("lease.revoke", "{'lease':'" + invocation.state.lease.id + "'}");
  }

  boolean hasLease(Invocation<?> invocation) {
    return post("lease.get", "{'lease':'" + invocation.state.lease.id + "'}").get("ended") == null;
  }

  void awaitRequests(String operation, int count) {
    until(() -> proxy.requests(operation) >= count);
  }

  /** Lets a waiting claim get work, but keeps the response from the worker. */
  Worker claimUnknowingly(String operation, WorkerBuilder builder, Runnable addWork, String code) {
    proxy.dropNextResponse(operation);
    Worker worker = start(builder);
    awaitRequests(operation, 1);
    proxy.reject(operation, code);
    addWork.run();
    until(() -> proxy.droppedResponses() == 1);
    return worker;
  }

  /** Runs a task on another thread, and returns a latch that opens afterwards. */
  static CountDownLatch inBackground(Runnable task) {
    var done = new CountDownLatch(1);
    new Thread(
            () -> {
              task.run();
              done.countDown();
            })
        .start();
    return done;
  }

  static void awaitStop(Worker worker) throws InterruptedException {
    until(() -> !worker.isRunning());
    worker.await();
  }

  static boolean hasCode(Throwable error, String code) {
    return error instanceof HoldfastException e && e.code().equals(code);
  }

  static <T> T take(BlockingQueue<T> queue) throws InterruptedException {
    T next = queue.poll(PATIENCE_SECONDS, SECONDS);
    assertThat(next).as("the next event").isNotNull();
    return next;
  }

  static void until(CountDownLatch latch) {
    until(() -> latch.getCount() == 0);
  }

  static void until(Callable<Boolean> condition) {
    await()
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .pollDelay(ZERO)
        .pollInterval(ofMillis(10))
        .atMost(ofSeconds(PATIENCE_SECONDS))
        .until(condition);
  }
}
