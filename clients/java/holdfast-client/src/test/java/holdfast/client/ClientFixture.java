package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import holdfast.testing.Response;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.time.Duration;
import java.util.Deque;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.function.Executable;

/** Gives each test its own names, and closes the test's clients, proxies and threads. */
abstract class ClientFixture {
  static final Duration PATIENCE = ofMinutes(1);

  final String name = "test-" + UUID.randomUUID();
  private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

  /** Work on a thread of its own. */
  static final class Task<T> {
    final Thread thread;
    private final FutureTask<T> result;

    private Task(Callable<T> work) {
      result = new FutureTask<>(work);
      thread = new Thread(result);
      thread.setDaemon(true);
      thread.start();
    }

    T get() throws Exception {
      return result.get(PATIENCE.toSeconds(), SECONDS);
    }

    Throwable failure() {
      return assertThrows(ExecutionException.class, this::get).getCause();
    }

    boolean isDone() {
      return result.isDone();
    }
  }

  TestCluster cluster() {
    return TestCluster.shared();
  }

  HoldfastBuilder builder() {
    return new HoldfastBuilder(cluster().environment()).timeout(PATIENCE);
  }

  Holdfast client() {
    return connect(builder());
  }

  Holdfast clientBehind(TcpProxy proxy) {
    return connect(builder().endpoints(proxy.endpoint()));
  }

  Holdfast connect(HoldfastBuilder builder) {
    return closedLater(builder.connect());
  }

  TcpProxy proxy() {
    return closedLater(TcpProxy.to(cluster().nodes().get(0)));
  }

  <T extends AutoCloseable> T closedLater(T resource) {
    resources.push(resource);
    return resource;
  }

  <T> Task<T> inBackground(Callable<T> work) {
    var task = new Task<>(work);
    resources.push(task.thread::interrupt);
    return task;
  }

  /** Starts work that requests the lock, and returns when the request is queued. */
  <T> Task<T> queued(Callable<T> work) {
    long before = inspect().number("waiterCount");
    Task<T> task = inBackground(work);
    eventually().until(() -> inspect().number("waiterCount") > before);
    return task;
  }

  /** Acquires and releases the lock, and returns the key of the grant. */
  Callable<String> turnOf(Holdfast hf) {
    return () -> hf.lock(name).call(Held::key);
  }

  Response inspect() {
    return post("lock.inspect", "{'name':'%s'}", name);
  }

  /** Sends JSON that has single quotes, without the client. */
  Response post(String operation, String json, Object first, Object... more) {
    Object[] arguments = Stream.concat(Stream.of(first), Stream.of(more)).toArray();
    return cluster().post(operation, json.replace('\'', '"').formatted(arguments)).orThrow();
  }

  void forceBreak(Held held) {
    post("lock.break", "{'key':'%s','force':true,'by':'ana','why':'stuck'}", held.key());
  }

  /** Breaks the lock, and returns when the client knows. This keeps the thread's interrupt. */
  void lose(Held held) {
    forceBreak(held);
    renewNow(held);
    assertThat(held.isHeld()).isFalse();
  }

  /** Returns when a new keep-alive has been answered. */
  static void renewNow(Held held) {
    CountDownLatch proof = ((Grant) held).state.lease.prove();
    assertThat(Threads.await(proof, Clock.now() + PATIENCE.toMillis())).isTrue();
  }

  static CompletableFuture<Loss> lossOf(Hold hold) {
    var loss = new CompletableFuture<Loss>();
    hold.onLost(loss::complete);
    return loss;
  }

  static Loss awaitLoss(Hold hold) throws Exception {
    return lossOf(hold).get(PATIENCE.toSeconds(), SECONDS);
  }

  static void await(CountDownLatch latch) throws InterruptedException {
    assertThat(latch.await(PATIENCE.toSeconds(), SECONDS)).isTrue();
  }

  static void awaitInterrupt() throws InterruptedException {
    await(new CountDownLatch(1));
  }

  static void assertLost(Reason reason, Executable call) {
    assertThat(assertThrows(LockLostException.class, call).loss().reason()).isEqualTo(reason);
  }

  static HoldfastException assertFails(String code, Outcome outcome, Executable call) {
    HoldfastException failure = assertThrows(HoldfastException.class, call);
    assertThat(failure.code() + " " + failure.outcome())
        .as(failure.getMessage())
        .isEqualTo(code + " " + outcome);
    return failure;
  }

  static ConditionFactory eventually() {
    return Awaitility.await()
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .pollDelay(Duration.ZERO)
        .pollInterval(ofMillis(25))
        .atMost(PATIENCE);
  }

  @AfterEach
  void closeResources() throws Exception {
    Thread.interrupted();
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }
}
