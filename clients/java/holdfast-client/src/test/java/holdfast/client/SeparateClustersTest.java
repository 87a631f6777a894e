package holdfast.client;

import static holdfast.client.HoldfastException.Outcome.NOT_APPLIED;
import static holdfast.client.HoldfastException.Outcome.UNKNOWN;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The conformance scenarios about endpoints of separate clusters. */
class SeparateClustersTest extends ClientFixture {
  private static final Fields KEY = Fields.of("key", "a");

  private final class Scripted {
    final String endpoint;
    final List<String> requests = new CopyOnWriteArrayList<>();
    volatile String clusterId;
    volatile List<String> linkedUrls = List.of();
    volatile boolean hasLeader = true;

    /** The node answers {@code /version} when this latch is open, or after {@link #delayMs}. */
    volatile CountDownLatch admitted = new CountDownLatch(0);

    volatile long delayMs = PATIENCE.toMillis();

    Scripted(String host, int port, String clusterId) throws IOException {
      this.clusterId = clusterId;
      this.endpoint = "http://" + host + ":" + port;
      var server = HttpServer.create(new InetSocketAddress(host, port), 0);
      server.setExecutor(Executors.newCachedThreadPool(Threads.daemons("scripted")));
      server.createContext("/", this::handle);
      server.start();
      closedLater(() -> server.stop(0));
    }

    private void handle(HttpExchange exchange) throws IOException {
      String path = exchange.getRequestURI().getPath();
      boolean hasToken = exchange.getRequestHeaders().containsKey("Authorization");
      requests.add(path + (hasToken ? " with token" : ""));
      if (path.equals("/version")) {
        Threads.await(admitted, Clock.now() + delayMs);
      }
      byte[] body =
          path.equals("/version")
              ? Json.write(Map.of("clusterId", clusterId, "linkedUrls", linkedUrls))
              : "{}".getBytes(UTF_8);
      exchange.sendResponseHeaders(hasLeader || path.equals("/version") ? 200 : 503, body.length);
      exchange.getResponseBody().write(body);
      exchange.close();
    }

    long count(String path) {
      return requests.stream().filter(request -> request.startsWith(path)).count();
    }
  }

  private int port;
  private Scripted own;
  private Scripted other;
  private Transport transport;

  @BeforeEach
  void start() throws IOException {
    port = Ports.reserve();
    own = new Scripted("127.0.0.1", port, "c1");
    other = new Scripted("127.0.0.2", port, "c2");
    connect(InetAddress::getAllByName, own.endpoint, other.endpoint);
  }

  private void connect(Nodes.Resolver resolver, String... endpoints) {
    var builder = new HoldfastBuilder(Map.of("HOLDFAST_AUTH_TOKEN", "t1")).endpoints(endpoints);
    var core = new Core(builder.timeout(PATIENCE).settings(), resolver);
    closedLater(new Holdfast(core));
    transport = core.transport;
    eventually().until(() -> transport.nodes.count() == 2);
    moveTo("127.0.0.1");
  }

  private void moveTo(String address) {
    transport.nodes.all().stream()
        .filter(node -> node.address.getHostAddress().equals(address))
        .forEach(transport.nodes::moveTo);
  }

  /** An inspection takes or opens a connection at an unknown time. */
  private void preventInspections() {
    transport.nodes.all().forEach(node -> node.inspectAtMs = Clock.NEVER);
  }

  private void put() {
    transport.call("kv.put", KEY);
  }

  private HoldfastException failedPut() {
    return assertFails("SEPARATE_CLUSTERS", NOT_APPLIED, this::put);
  }

  @Test
  void writesFailUntilTheSetupIsRepaired() {
    transport.call("kv.get", KEY);
    assertThat(failedPut())
        .hasMessageContaining("c1 (" + own.endpoint + "), c2 (" + other.endpoint + ");");
    other.admitted = new CountDownLatch(1);
    other.delayMs = 1000;
    failedPut();
    assertThat(own.count("/v1/kv/put")).isZero();
    assertThat(other.requests).containsOnly("/version", "/readyz");
    other.admitted.countDown();
    other.clusterId = "c1";
    put();
    assertThat(own.requests).contains("/v1/kv/put with token");
  }

  @Test
  void theAddressesOfOneNameAreAskedAlthoughTheNodeAdvertisesTheName() {
    own.linkedUrls = List.of("http://all:" + port);
    InetAddress[] addresses =
        transport.nodes.all().stream().map(node -> node.address).toArray(InetAddress[]::new);
    connect(host -> addresses, "http://all:" + port);
    assertThat(failedPut()).hasMessageContaining("c2 (http://all:" + port + " (127.0.0.2))");
  }

  @Test
  void aLinkedEndpointIsNotAsked() {
    own.linkedUrls = List.of(own.endpoint, other.endpoint);
    preventInspections();
    put();
    put();
    assertThat(other.requests).isEmpty();
    assertThat(own.count("/version")).isOne();
  }

  @Test
  void aNodeWithoutALeaderIsNoSeparateCluster() {
    other.hasLeader = false;
    put();
  }

  @Test
  void aNodeWithoutAnIdIsNoSeparateCluster() {
    other.clusterId = "0".repeat(16);
    put();
  }

  @Test
  void aClientLeavesAClusterWithoutALeader() {
    own.hasLeader = false;
    put();
    assertThat(List.of(own.count("/v1/kv/put"), other.count("/v1/kv/put"))).containsExactly(0L, 1L);
  }

  @Test
  void aLateAnswerStopsOnlyNewWork() {
    other.admitted = new CountDownLatch(1);
    put();
    other.admitted.countDown();
    eventually().untilAsserted(() -> assertThatThrownBy(this::put));
    failedPut();
    transport.call("lease.keepalive", Fields.NONE);
    transport.callOn("lease", "kv.put", KEY, 0);
    transport.call("lock.release", KEY);
  }

  @Test
  void aClientThatArrivesAtAnotherClusterAsksAgain() throws IOException {
    other.clusterId = "c1";
    put();
    own.clusterId = "c3";
    transport.nodes.failed(transport.nodes.current(), false);
    moveTo("127.0.0.1");
    failedPut();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aNodeThatWasReplacedWhileTheClientWasIdleIsAskedAgain(boolean readsFirst) {
    other.clusterId = "c1";
    preventInspections();
    put();
    transport.nodes.all().forEach(node -> node.closeIdle(0));
    own.clusterId = "c3";
    if (readsFirst) {
      transport.call("kv.get", KEY);
    }
    failedPut();
  }

  @Test
  void aWaitingRequestIsNotResentToASeparateCluster() throws InterruptedException {
    other.hasLeader = false;
    try (var call = new Call(transport, "lock.acquire")) {
      call.send(KEY, 0, Clock.NEVER);
      other.hasLeader = true;
      moveTo("127.0.0.2");
      assertFails("SEPARATE_CLUSTERS", UNKNOWN, () -> call.send(KEY, 0, Clock.NEVER));
      assertThat(other.count("/v1/lock/acquire")).isZero();

      // The request can still learn its outcome from the cluster that received it.
      transport.nodes.all().forEach(node -> transport.nodes.failed(node, false));
      moveTo("127.0.0.1");
      failedPut();
      call.send(KEY, 0, Clock.NEVER);
    }
  }
}
