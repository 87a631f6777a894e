package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.client.WorkerStatus.State;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A gateway rejects large requests, and forwards all others. */
class BlockedResultTest extends QueueFixture {
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final AtomicInteger rejections = new AtomicInteger();
  private final AtomicInteger checks = new AtomicInteger();
  private final AtomicInteger results = new AtomicInteger();
  private volatile boolean rejectsAll;
  private volatile String rejectedPath = "";
  private volatile int status = 403;
  private HttpServer gateway;
  private Holdfast behindGateway;
  private Invocation<Item<String>> call;

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      byte[] body = exchange.getRequestBody().readAllBytes();
      int answer = status;
      if (new String(body, UTF_8).startsWith("{\"heldBy")) {
        checks.incrementAndGet();
      } else if (exchange.getRequestURI().getPath().equals("/v1/kv/txn")) {
        results.incrementAndGet();
      }
      boolean isRejected = exchange.getRequestURI().getPath().equals(rejectedPath);
      if ((isRejected || rejectsAll || body.length > 8192) && answer != 200) {
        rejections.incrementAndGet();
        exchange.sendResponseHeaders(answer, -1);
        return;
      }
      var uri = URI.create(cluster.endpoints().get(0) + exchange.getRequestURI());
      var node = (HttpURLConnection) uri.toURL().openConnection();
      node.setDoOutput(true);
      node.getOutputStream().write(body);
      int code = node.getResponseCode();
      byte[] response = (code < 400 ? node.getInputStream() : node.getErrorStream()).readAllBytes();
      exchange.sendResponseHeaders(code, response.length);
      exchange.getResponseBody().write(response);
    }
  }

  @BeforeEach
  void startWorker() throws Exception {
    gateway = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    gateway.createContext("/", this::serve);
    gateway.setExecutor(threads);
    gateway.start();
    behindGateway = connect(builder("http://127.0.0.1:" + gateway.getAddress().getPort()));
    start(behindGateway.queue(name, Codec.text()).worker(script).ttl(LONG));
    call = begin();
  }

  @AfterEach
  void stopGateway() {
    status = 200;
    behindGateway.close();
    gateway.stop(0);
    threads.shutdownNow();
  }

  private WorkerStatus workerStatus() {
    return behindGateway.workers().get(0);
  }

  private void blockResult() {
    call.finishWith(item -> item.ackWith(AckStep.put(name, "x".repeat(10_000))));
    until(() -> workerStatus().state() == State.FAILING);
    assertThat(workerStatus().error().orElseThrow()).hasMessageContaining("status " + status);
  }

  @ParameterizedTest
  @ValueSource(ints = {502, 404})
  void anOutageBehindTheGatewayLeavesTheWorkerRunning(int answer) {
    status = answer;
    rejectsAll = true;
    call.finishWith(item -> item.ackWith(AckStep.delete(name)));
    int before = checks.get();
    until(() -> checks.get() > before);
    int resent = results.get();
    until(() -> checks.get() > before + 3);
    assertThat(results.get()).as("a resend between any two checks").isGreaterThan(resent + 1);
    assertThat(workerStatus().state()).isEqualTo(State.RUNNING);
  }

  @Test
  void aRateLimitCausesNoChecksAndLeavesTheWorkerRunning() {
    status = 429;
    rejectedPath = "/v1/kv/txn";
    call.finishWith(item -> item.ackWith(AckStep.delete(name)));
    // The pauses before so many requests exceed the patience of three seconds.
    until(() -> results.get() > 11);
    assertThat(checks).hasValue(0);
    assertThat(workerStatus().state()).isEqualTo(State.RUNNING);
  }

  @Test
  void aResultStillCountsAfterATemporaryRejection() {
    blockResult();
    status = 200;
    call.awaitSettled();
    assertThat(hf.kv().get(name)).isPresent();
    assertThat(errors).isEmpty();
    assertThat(workerStatus().state()).isEqualTo(State.RUNNING);
  }

  @Test
  void aRejectedPathIsReportedAndLogged() {
    var logged = new CopyOnWriteArrayList<String>();
    var logger = Logger.getLogger(Threads.LOG.getName());
    logger.setFilter(record -> logged.add(record.getMessage()));
    try {
      rejectedPath = "/v1/kv/txn";
      blockResult();
      until(() -> logged.stream().anyMatch(line -> line.contains("still not recorded")));
    } finally {
      logger.setFilter(null);
    }
  }

  @Test
  void theWorkerContinuesOnceTheClaimHasEnded() throws Exception {
    blockResult();
    queue.purge(ItemSelection.all(), "");
    assertThat(take(errors)).isInstanceOf(LockLostException.class);
    var next = begin();
    next.finish();
    assertThat(next.hold.id()).isGreaterThan(call.hold.id());
  }

  @Test
  void aRequestThatMayHaveReachedANodeIsResentEvenIfTheClaimHasEnded() {
    status = 502;
    blockResult();
    status = 403;
    queue.purge(ItemSelection.all(), "");
    int before = rejections.get();
    until(() -> rejections.get() > before + 2);
    assertThat(errors).isEmpty();
  }
}
