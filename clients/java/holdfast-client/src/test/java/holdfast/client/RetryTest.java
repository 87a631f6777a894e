package holdfast.client;

import static holdfast.client.WriteOption.ifAbsent;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import holdfast.client.HoldfastException.Outcome;
import holdfast.testing.Ports;
import holdfast.testing.TcpProxy;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class RetryTest extends ClientFixture {
  private final TcpProxy proxy = proxy();
  private final Holdfast hf = clientBehind(proxy);

  private Holdfast impatientClient(String endpoint) {
    return connect(builder().endpoints(endpoint).timeout(ofMillis(500)));
  }

  @Test
  void aWriteWhoseResponseIsLostIsAppliedOnce() {
    proxy.dropNextResponse("kv.put");
    long revision = hf.kv().put(name, "x", ifAbsent());
    assertThat(hf.kv().get(name).orElseThrow().modRevision()).isEqualTo(revision);
    proxy.dropNextResponse("sequence.next");
    assertThat(List.of(hf.sequence(name).next(), hf.sequence(name).next())).containsExactly(1L, 2L);
    assertThat(proxy.droppedResponses()).isEqualTo(2);
  }

  @Test
  void anAcquisitionAndAReleaseWhoseResponsesAreLostSucceed() {
    proxy.dropNextResponse("lock.acquire");
    Held held = hf.lock(name).tryAcquire().orElseThrow();
    proxy.dropNextResponse("lock.release");
    held.close();
    assertThat(proxy.droppedResponses()).isEqualTo(2);
    assertThat(inspect().number("holderCount")).isZero();
  }

  @Test
  void aSlowWriteKeepsItsResponseWhileOtherWritesOvertakeIt() throws Exception {
    Core core = new Core(builder().settings(), InetAddress::getAllByName);
    Holdfast direct = closedLater(new Holdfast(core));
    direct.kv().put(name, "x");
    try (var slow = new Call(core.transport, "sequence.next")) {
      byte[] body = Json.write(Map.of("name", name));
      assertThat(slow.attempt(body, PATIENCE.toMillis()).number("first")).isOne();
      assertThat(direct.sequence(name).next()).isEqualTo(2);
      assertThat(slow.attempt(body, PATIENCE.toMillis()).number("first")).isOne();
    }
  }

  @Test
  void aTimeoutKeepsTheConnectionsOnWhichTheNodeHasRespondedMeanwhile() throws Exception {
    closedLater(hf.lock(name).acquire());
    Core core =
        new Core(builder().endpoints(proxy.endpoint()).settings(), InetAddress::getAllByName);
    closedLater(core::close);
    byte[] body = Json.write(Map.of("name", name, "ttlMs", 600_000, "waitMs", 60_000));
    // On a busy machine, the timeout can come before the other response.
    eventually()
        .untilAsserted(
            () -> {
              int before = proxy.requests("lock.acquire");
              Task<Fields> slow =
                  inBackground(() -> new Call(core.transport, "lock.acquire").attempt(body, 500));
              eventually().until(() -> proxy.requests("lock.acquire") > before || slow.isDone());
              core.transport.call("lock.inspect", Fields.of("name", name));
              assertThat(slow.isDone()).isFalse();
              assertThat(slow.failure()).hasMessageContaining("no response");
              HttpConnection idle = core.transport.nodes.current().take();
              closedLater(idle::close);
              assertThat(idle.isConnected()).isTrue();
            });
  }

  @Test
  void aWriteThatIsNotDeduplicatedIsNotResent() {
    proxy.dropNextResponse("role.add");
    assertFails("UNAVAILABLE", Outcome.UNKNOWN, () -> hf.call("role.add", Map.of("role", name)));
    assertThat(proxy.requests("role.add")).isOne();
  }

  @Test
  void aRejectedWriteIsRetriedEvenIfItIsNotDeduplicated() throws Exception {
    proxy.reject("role.add", "UNAVAILABLE");
    Task<Map<String, Object>> added = inBackground(() -> hf.call("role.add", Map.of("role", name)));
    eventually().until(() -> proxy.requests("role.add") > 0);
    proxy.allow("role.add");
    assertThat(added.get()).containsEntry("changed", true);
  }

  @Test
  void onlyAWriteThatWasSentHasAnUnknownOutcome() {
    KeyValueStore kv = impatientClient(proxy.endpoint()).kv();
    proxy.blackHole();
    // On a busy machine, the time can run out before the request is sent.
    eventually()
        .untilAsserted(() -> assertFails("UNAVAILABLE", Outcome.UNKNOWN, () -> kv.put(name, "x")));
    assertFails("UNAVAILABLE", Outcome.NOT_APPLIED, () -> kv.get(name));

    String unused = "http://127.0.0.1:" + Ports.reserve();
    HoldfastException refused =
        assertFails(
            "UNAVAILABLE", Outcome.NOT_APPLIED, () -> impatientClient(unused).kv().put(name, "x"));
    assertThat(refused).hasMessageContaining(unused).matches(HoldfastException::isTemporary);
  }

  @Test
  void anEarlyRejectionOfARetryLeavesTheOutcomeUnknown() throws Exception {
    Core core =
        new Core(builder().endpoints(proxy.endpoint()).settings(), InetAddress::getAllByName);
    closedLater(core::close);
    try (var call = new Call(core.transport, "kv.put")) {
      Executable attempt =
          () -> call.attempt(Json.write(Map.of("key", name, "value", "x")), PATIENCE.toMillis());
      proxy.dropNextResponse("kv.put");
      assertFails("UNAVAILABLE", Outcome.UNKNOWN, attempt);
      proxy.reject("kv.put", "UNAVAILABLE");
      assertFails("UNAVAILABLE", Outcome.UNKNOWN, attempt);
      proxy.reject("kv.put", "NOT_AUTHENTICATED");
      assertFails("NOT_AUTHENTICATED", Outcome.UNKNOWN, attempt);
      proxy.reject("kv.put", "STATE_FULL");
      assertFails("STATE_FULL", Outcome.NOT_APPLIED, attempt);
    }
  }

  @Test
  void anUnlimitedWaitFailsIfTheEndpointsHaveNeverWorked() {
    Holdfast misconfigured = impatientClient("http://127.0.0.1:" + Ports.reserve());
    assertFails(
        "UNAVAILABLE", Outcome.NOT_APPLIED, misconfigured.lock(name).ttl(ofSeconds(1))::acquire);
  }

  /** Starts a proxy that answers 404 until it has a route, and then answers every request. */
  private String ingress(int untilRoute) throws IOException {
    var requests = new AtomicInteger();
    HttpServer server =
        HttpServer.create(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.reserve()), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            boolean hasRoute = requests.incrementAndGet() > untilRoute;
            byte[] body = (hasRoute ? "{\"first\":1}" : "no route").getBytes(UTF_8);
            exchange.sendResponseHeaders(hasRoute ? 200 : 404, body.length);
            exchange.getResponseBody().write(body);
          }
        });
    server.start();
    closedLater(() -> server.stop(0));
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  @Test
  void a404BeforeTheFirstSuccessIsRetried() throws IOException {
    String endpoint = ingress(2);
    assertThat(connect(builder().endpoints(endpoint)).sequence(name).next()).isOne();
  }

  @Test
  void aLasting404NamesTheEndpointAsTheCause() throws IOException {
    String endpoint = ingress(Integer.MAX_VALUE);
    Sequence sequence = impatientClient(endpoint).sequence(name);
    // On a busy machine, an attempt can time out instead.
    eventually()
        .untilAsserted(
            () ->
                assertThat(assertFails("UNAVAILABLE", Outcome.NOT_APPLIED, sequence::next))
                    .hasMessageContainingAll(endpoint, "404", "check the endpoints"));
  }

  @Test
  void anUnlimitedWaitOutlastsTheTimeoutOnceTheEndpointsHaveWorked() throws Exception {
    Holdfast impatient = impatientClient(proxy.endpoint());
    eventually().ignoreExceptions().until(() -> impatient.kv().get(name).isEmpty());
    proxy.reject("lock.acquire", "UNAVAILABLE");
    Task<String> waiter =
        inBackground(() -> impatient.lock(name).ttl(ofSeconds(4)).call(Held::name));
    eventually().until(() -> proxy.requests("lock.acquire") >= 6 || waiter.isDone());
    proxy.allow("lock.acquire");
    assertThat(waiter.get()).isEqualTo(name);
  }

  @Test
  void aLimitedWaitThatReachesTheClusterLateStillTimesOutAsHeld() throws Exception {
    client().lock(name).acquire();
    proxy.reject("lock.acquire", "UNAVAILABLE");
    Task<Optional<Held>> waiter =
        inBackground(() -> hf.lock(name).ttl(ofSeconds(4)).tryAcquire(ofSeconds(2)));
    // The pauses between six attempts take more than half of the wait.
    eventually().until(() -> proxy.requests("lock.acquire") >= 6);
    proxy.allow("lock.acquire");
    assertThat(waiter.get()).isEmpty();
    eventually().until(() -> proxy.requests("lease.revoke") > 0);
  }

  @Test
  void theClientClassifiesEveryOperationLikeTheNode() throws IOException {
    Path table = Path.of("../../../src/protocol/operation-table.ts");
    List<MatchResult> rows =
        Pattern.compile("(?m)^ +\"(\\S+)\": +(\\w+)\\(\"(\\w+)\"")
            .matcher(Files.readString(table))
            .results()
            .toList();
    assertThat(rows).hasSizeGreaterThan(100);
    assertThat(rows)
        .allSatisfy(
            row -> {
              String operation = row.group(1);
              boolean isRead = Call.READ.matcher(operation).matches();
              boolean isSentOnce = !isRead && Call.SENT_ONCE.matcher(operation).matches();
              assertThat(List.of(Holdfast.STREAMS.contains(operation), isRead, isSentOnce))
                  .as(operation)
                  .containsExactly(
                      row.group(2).equals("stream"),
                      row.group(2).equals("read") || row.group(3).equals("safe"),
                      row.group(3).equals("once"));
            });
  }
}
