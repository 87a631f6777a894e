package holdfast.client;

import static holdfast.client.HoldfastException.Outcome.NOT_APPLIED;
import static holdfast.client.HoldfastException.Outcome.UNKNOWN;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class NamespaceTest extends WatchFixture {
  private static final String PAGE = "{'deleted':{'keys':2,'jobs':1},'cursor':'c1'}";

  private final String namespace = "Java/" + name;
  private final String path = "/ns/" + namespace;

  /** Sends the scripted responses in order, and then responds like a node of 0.12.0. */
  private final class Scripted {
    final String origin;
    final List<String> paths = new CopyOnWriteArrayList<>();
    final List<String> bodies = new CopyOnWriteArrayList<>();
    final List<Integer> clientPorts = new CopyOnWriteArrayList<>();
    private final Queue<String> responses;

    /** JSON is passed with single quotes. An empty response closes the connection. */
    Scripted(String... script) throws IOException {
      responses = new ConcurrentLinkedQueue<>(List.of(script));
      var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.reserve());
      var server = HttpServer.create(address, 0);
      server.createContext("/", this::handle);
      server.start();
      closedLater(() -> server.stop(0));
      origin = "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private void handle(HttpExchange exchange) throws IOException {
      clientPorts.add(exchange.getRemoteAddress().getPort());
      paths.add(exchange.getRequestURI().getPath());
      bodies.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8).replace('"', '\''));
      String json = responses.isEmpty() ? error("NOT_FOUND") : responses.remove();
      if (!json.isEmpty()) {
        byte[] body = json.replace('\'', '"').getBytes(UTF_8);
        exchange.sendResponseHeaders(json.startsWith("{'error'") ? 404 : 200, body.length);
        exchange.getResponseBody().write(body);
      }
      exchange.close();
    }
  }

  private static String error(String code) {
    return "{'error':{'code':'%s','message':'no','retryable':false,'outcome':'not-applied'}}"
        .formatted(code);
  }

  private String realNode() {
    return cluster().endpoints().get(0);
  }

  private HoldfastBuilder at(String... origins) {
    return builder().endpoints(Stream.of(origins).map(origin -> origin + path).toList());
  }

  private Holdfast neighbor() {
    return connect(builder().endpoints(realNode() + "/ns/java/" + name));
  }

  private Core coreAt(String... origins) {
    var core = new Core(at(origins).settings(), InetAddress::getAllByName);
    closedLater(new Holdfast(core));
    eventually().until(() -> core.transport.nodes.count() == origins.length);
    return core;
  }

  private static void moveTo(Core core, Scripted node) {
    core.transport.nodes.all().stream()
        .filter(one -> one.endpoint.origin().equals(node.origin))
        .forEach(core.transport.nodes::moveTo);
  }

  @Test
  void twoNamespacesHoldTheSameLockAndClearingResetsOnlyOne() throws Exception {
    Holdfast hf = connect(at(realNode()));
    Holdfast other = neighbor();
    assertThat(hf.namespace()).contains(namespace);
    assertThat(client().namespace()).isEmpty();
    Held held = hf.lock("a").tryAcquire().orElseThrow();
    Held othersHeld = other.lock("a").tryAcquire().orElseThrow();
    assertThat(client().lock(namespace + "/a").tryAcquire()).isEmpty();
    assertThat(List.of(hf.sequence("s").next(), other.sequence("s").next())).containsOnly(1L);

    assertFails("NAMESPACE_IN_USE", NOT_APPLIED, hf::clearNamespace);
    assertThat(hf.forceClearNamespace()).containsEntry("sequences", 1L);
    renewNow(held);
    renewNow(othersHeld);
    assertThat(List.of(held.isHeld(), othersHeld.isHeld())).containsExactly(false, true);
    assertThat(List.of(hf.sequence("s").next(), other.sequence("s").next()))
        .containsExactly(1L, 2L);
    assertThat(hf.clearNamespace()).containsEntry("sequences", 1L);
  }

  @Test
  void anAcknowledgementCannotPushToAnotherNamespace() throws Exception {
    WorkQueue<Object> queue = connect(at(realNode())).queue("q");
    AckStep foreign = neighbor().queue("next").pushStep("x");
    Holdfast sibling = connect(at(realNode()));
    var rejection = new CompletableFuture<Throwable>();
    queue.push("x");
    queue
        .worker(
            item -> {
              Throwable thrown = catchThrowable(() -> item.ackWith(foreign));
              try {
                item.ackWith(sibling.queue("next").pushStep("x"), AckStep.put("done", "x"));
              } finally {
                rejection.complete(thrown);
              }
            })
        .start();
    assertThat(rejection.get(PATIENCE.toSeconds(), SECONDS))
        .hasMessageContaining("queue next of another namespace");
    assertThat(sibling.queue("next").inspect().backlog().ready()).isEqualTo(1);
  }

  @Test
  void everyKindOfCallLeavesAnOldNode() throws Exception {
    var old = new Scripted();
    Core core = coreAt(old.origin, realNode());
    var hf = new Holdfast(core);
    moveTo(core, old);
    Watch<KeyChange> watch = hf.kv().watch("k");
    moveTo(core, old);
    Held held = hf.lock("a").acquire();
    moveTo(core, old);
    hf.kv().put("k", "1", WriteOption.heldBy(held));
    moveTo(core, old);
    assertThat(hf.kv().get("k")).isPresent();
    assertThat(next(watch).key()).isEqualTo("k");
    moveTo(core, old);
    held.close();
    assertThat(client().lock(namespace + "/a").tryAcquire()).isPresent();
    assertThat(old.paths)
        .allMatch(one -> one.startsWith(path + "/"))
        .map(one -> one.substring(path.length()))
        .contains("/v1/kv/range", "/version", "/v1/kv/put", "/v1/kv/get", "/v1/lock/release");
  }

  @Test
  void aLeaseSurvivesKeepAlivesThatAnOldNodeRejects() throws Exception {
    var old = new Scripted();
    Core core = coreAt(old.origin, realNode());
    String lease = core.transport.call("lease.grant", Fields.of("ttlMs", 60_000)).text("lease");
    moveTo(core, old);
    var renewed = new Lease(core, lease, 60_000, Clock.now(), true);
    var proof = renewed.prove();
    core.renewer.add(renewed);
    await(proof);
    assertThat(renewed.isUsable()).isTrue();
    assertThat(old.paths).contains(path + "/v1/lease/keepalive");
  }

  @Test
  void withOnlyOldNodesTheErrorNamesTheNamespaceAndTheRelease() throws Exception {
    var old = new Scripted();
    Holdfast hf =
        connect(at(old.origin).timeout(Duration.ofMillis(500)).ttl(Duration.ofSeconds(1)));
    List<Executable> calls =
        List.of(() -> hf.kv().watch("k"), () -> hf.lock("a").acquire(), hf::clearNamespace);
    for (Executable call : calls) {
      assertThat(assertFails("UNAVAILABLE", NOT_APPLIED, call))
          .hasMessageContaining("the namespace " + namespace + " needs Holdfast 0.13.0");
    }
    assertFails(
        "NOT_FOUND", NOT_APPLIED, () -> connect(builder().endpoints(old.origin)).kv().get("k"));
  }

  @Test
  void aRetryUsesANewConnectionToALoadBalancer() throws Exception {
    var balancer = new Scripted(error("NOT_FOUND"), "{}");
    connect(at(balancer.origin)).kv().put("k", "1");
    assertThat(balancer.clientPorts).hasSize(2).doesNotHaveDuplicates();
  }

  @Test
  void aWriteWaitsUntilTheNodeHasReportedItsCluster() throws Exception {
    var other = new Scripted();
    String version = "{'clusterId':'c1','linkedUrls':['" + other.origin + "']}";
    // A load balancer reaches an old node first, and then an upgraded node.
    var balancer = new Scripted(error("NOT_FOUND"), version, "{}");
    Core core = coreAt(balancer.origin, other.origin);
    moveTo(core, balancer);
    core.transport.call("kv.put", Fields.of("key", "k"));
    assertThat(balancer.paths)
        .startsWith(path + "/version", path + "/version", path + "/v1/kv/put");
    // The client has tried the other node once. A survey would have asked that node again.
    assertThat(other.paths).containsExactly(path + "/version");
  }

  @Test
  void clearingSumsItsPages() throws Exception {
    var node = new Scripted(PAGE, "{'deleted':{'keys':3,'jobs':0}}");
    assertThat(connect(at(node.origin)).forceClearNamespace())
        .isEqualTo(Map.of("keys", 5L, "jobs", 1L));
    assertThat(node.bodies).containsExactly("{'force':true}", "{'force':true,'cursor':'c1'}");
  }

  @Test
  void anUnfinishedClearingSaysSoAndIsNotResent() throws Exception {
    var node = new Scripted("", PAGE, error("NAMESPACE_IN_USE"));
    Holdfast hf = connect(at(node.origin));
    for (String code : List.of("UNAVAILABLE", "NAMESPACE_IN_USE")) {
      HoldfastException failure = assertFails(code, UNKNOWN, hf::clearNamespace);
      assertThat(failure.isTemporary()).isEqualTo(code.equals("UNAVAILABLE"));
      assertThat(failure.getMessage())
          .contains(namespace + " did not finish; clear it again")
          .containsOnlyOnce("may have taken effect");
    }
    assertThat(node.bodies).containsExactly("{}", "{}", "{'cursor':'c1'}");
  }
}
