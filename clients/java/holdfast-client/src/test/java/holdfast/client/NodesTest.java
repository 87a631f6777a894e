package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.HoldfastException.Outcome;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import holdfast.testing.TestNode;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class NodesTest extends ClientFixture {
  private static TestCluster cluster;

  @BeforeAll
  static void start() {
    cluster = TestCluster.start(1, "--allowed-hosts=holdfast_1,cluster.test,hanging.test");
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Override
  TestCluster cluster() {
    return cluster;
  }

  private static int port() {
    return URI.create(cluster.endpoints().get(0)).getPort();
  }

  private static InetAddress loopback(int last) throws UnknownHostException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) last});
  }

  private HoldfastBuilder named(String... hosts) {
    return builder()
        .endpoints(Stream.of(hosts).map(host -> host + ":" + port()).toList())
        .resolver(host -> new InetAddress[] {loopback(1)});
  }

  @Test
  void aHostCanContainAnUnderscore() {
    assertThat(connect(named("HOLDFAST_1")).sequence(name).next()).isOne();
  }

  @Test
  void aHostThatTheNodeRejectsIsNotRetried() {
    assertFails(
        "FORBIDDEN_HOST", Outcome.NOT_APPLIED, connect(named("other.test")).sequence(name)::next);
  }

  @Test
  void aFrozenAddressOfANameIsLeftForAnotherAddress() throws Exception {
    // Like a frozen process, this socket completes connections and never responds.
    InetAddress frozen = closedLater(new ServerSocket(port(), 50, loopback(2))).getInetAddress();
    var core =
        new Core(named("cluster.test").settings(), host -> new InetAddress[] {frozen, loopback(1)});
    Holdfast hf = closedLater(new Holdfast(core));
    Nodes nodes = core.transport.nodes;
    eventually().until(() -> nodes.count() == 2);
    nodes.all().stream().filter(node -> node.address.equals(frozen)).forEach(nodes::moveTo);
    assertThat(hf.sequence(name).next()).isOne();
    assertThat(nodes.current().address).isEqualTo(loopback(1));
  }

  @Test
  void aHangingLookupDelaysNeitherOtherEndpointsNorKnownAddresses() throws Exception {
    TcpProxy proxy = proxy();
    var lookups = new AtomicInteger();
    var end = new Semaphore(0);
    closedLater(() -> end.release(100));
    Nodes.Resolver resolver =
        host -> {
          if (host.equals("hanging.test") || lookups.incrementAndGet() > 1) {
            end.acquireUninterruptibly();
          }
          return new InetAddress[] {loopback(1)};
        };
    String port = ":" + URI.create(proxy.endpoint()).getPort();
    Holdfast hf =
        connect(
            builder().endpoints("hanging.test" + port, "cluster.test" + port).resolver(resolver));
    eventually()
        .until(
            () -> {
              proxy.cut();
              return hf.kv().get(name).isEmpty() && lookups.get() > 1;
            });
    proxy.cut();
    assertThat(hf.sequence(name).next()).isOne();
  }

  @Test
  void aMissingNameKeepsItsKnownAddresses() throws Exception {
    var exists = new AtomicBoolean(true);
    var failures = new AtomicInteger();
    Nodes.Resolver resolver =
        host -> {
          if (!exists.get()) {
            failures.incrementAndGet();
            throw new UnknownHostException(host);
          }
          return new InetAddress[] {loopback(1)};
        };
    var core = new Core(named("cluster.test").settings(), resolver);
    Holdfast hf = closedLater(new Holdfast(core));
    Nodes nodes = core.transport.nodes;
    eventually().until(() -> nodes.count() == 1);
    exists.set(false);
    // The lookups of a name run in turn, so the second failure shows that the first was handled.
    eventually()
        .until(
            () -> {
              nodes.resolveSoon();
              return failures.get() > 1;
            });
    assertThat(hf.sequence(name).next()).isOne();
  }

  @Test
  void aNameThatCannotBeResolvedYetIsLookedUpAgain() throws Exception {
    var exists = new AtomicBoolean();
    Nodes.Resolver resolver =
        host -> {
          if (!exists.get()) {
            throw new UnknownHostException(host);
          }
          return new InetAddress[] {loopback(1)};
        };
    Holdfast impatient = connect(named("cluster.test").resolver(resolver).timeout(ofMillis(1)));
    eventually()
        .untilAsserted(
            () ->
                assertThatThrownBy(impatient.sequence(name)::next)
                    .hasMessageContaining("cannot resolve cluster.test"));
    Holdfast hf = connect(named("cluster.test").resolver(resolver));
    exists.set(true);
    assertThat(hf.sequence(name).next()).isOne();
  }

  @Test
  void aBusyConnectionToAnAddressThatHasDisappearedIsClosedAfterItsRequest() throws Exception {
    var last = new AtomicInteger(1);
    var core =
        new Core(
            named("cluster.test").settings(), host -> new InetAddress[] {loopback(last.get())});
    closedLater(core::close);
    Nodes nodes = core.transport.nodes;
    eventually().until(() -> nodes.count() == 1);
    Node former = nodes.current();
    HttpConnection busy = former.take();
    last.set(2);
    eventually()
        .until(
            () -> {
              nodes.resolveSoon();
              return !nodes.all().contains(former);
            });
    core.transport.finished(former, busy, true);
    assertThat(busy.isOpen()).isFalse();
  }

  /** Like the JVM, returns the first answer for each spelling again. */
  private static Nodes.Resolver cached(Function<String, Integer> lastByte) {
    Map<String, Integer> cache = new ConcurrentHashMap<>();
    return host -> new InetAddress[] {loopback(cache.computeIfAbsent(host, lastByte))};
  }

  private static List<InetAddress> thirdLookup(
      String host, Nodes.Resolver resolver, Runnable change) throws UnknownHostException {
    var lookup = new Lookup(new Endpoint(false, host, 2379, ""), resolver);
    List<InetAddress> found = new ArrayList<>();
    lookup.run(unused -> {});
    lookup.run(unused -> {});
    change.run();
    lookup.run(found::addAll);
    return found;
  }

  @Test
  void aLookupFindsANewAddressDespiteTheCache() throws Exception {
    var last = new AtomicInteger(1);
    assertThat(thirdLookup("holdfast-0.nodes", cached(host -> last.get()), () -> last.set(2)))
        .containsExactly(loopback(2));
  }

  @Test
  void theJvmCachesEachSpellingOfANameSeparately() throws Exception {
    InetAddress.getAllByName("localhost");
    // A cached address contains the spelling with which it was first requested.
    assertThat(InetAddress.getAllByName("LocalHost")[0].getHostName()).isEqualTo("LocalHost");
  }

  @Test
  void anotherSpellingDoesNotBypassAHostsFileThatMatchesByCase() throws Exception {
    Nodes.Resolver resolver = cached(host -> host.equals("cluster.test") ? 1 : 2);
    assertThat(thirdLookup("cluster.test", resolver, () -> {})).containsExactly(loopback(1));
  }

  @Test
  void theRenewerKeepsItsConnectionWhileOtherCallsFailAndMoveOn() throws Exception {
    List<TcpProxy> proxies = List.of(proxy(), proxy());
    Holdfast hf = connect(builder().endpoints(proxies.stream().map(TcpProxy::endpoint).toList()));
    var held = (Grant) hf.lock(name).ttl(ofMinutes(10)).acquire();
    Nodes nodes = held.core.transport.nodes;
    // On a busy machine, a keep-alive can time out, and the renewer then moves too.
    eventually()
        .untilAsserted(
            () -> {
              renewNow(held);
              List<Integer> before = keepAlives(proxies);
              renewNow(held);
              int used = keepAlives(proxies).get(0) > before.get(0) ? 0 : 1;
              int atOther = keepAlives(proxies).get(1 - used);
              for (Node node : nodes.all()) {
                node.closeIdle(0);
                if (!node.endpoint.toString().equals(proxies.get(used).endpoint())) {
                  nodes.moveTo(node);
                }
              }
              renewNow(held);
              assertThat(keepAlives(proxies).get(1 - used)).isEqualTo(atOther);
              assertThat(keepAlives(proxies).get(used)).isGreaterThan(before.get(used) + 1);
            });
  }

  private static List<Integer> keepAlives(List<TcpProxy> proxies) {
    return proxies.stream().map(proxy -> proxy.requests("lease.keepalive")).toList();
  }

  @Test
  void theRenewerConnectsBeforeTheFirstKeepAliveAndOutsideThePool() throws Exception {
    TcpProxy proxy = proxy();
    var held = (Grant) clientBehind(proxy).lock(name).ttl(ofMinutes(10)).acquire();
    Node node = held.core.transport.nodes.current();
    node.closeIdle(0);
    eventually().until(() -> proxy.requests("cluster.status") > 0);
    renewNow(held);
    HttpConnection pooled = node.take();
    closedLater(pooled::close);
    assertThat(pooled.isConnected()).isFalse();
  }

  @Test
  void aSlowKeepAliveCountsFromWhenItWasSent() throws Exception {
    TcpProxy proxy = proxy();
    TestNode node = cluster.nodes().get(0);
    Lease lease = ((Grant) clientBehind(proxy).lock(name).ttl(ofMinutes(10)).acquire()).state.lease;
    // On a busy machine, the keep-alive can time out and be sent again after the thaw.
    eventually()
        .untilAsserted(
            () -> {
              int before = proxy.requests("lease.keepalive");
              node.freeze();
              CountDownLatch proof = lease.prove();
              eventually().until(() -> proxy.requests("lease.keepalive") > before);
              long sentByMs = Clock.now();
              eventually().until(() -> Clock.now() > sentByMs);
              node.thaw();
              await(proof);
              assertThat(lease.expiresAtMs()).isLessThanOrEqualTo(sentByMs + 594_000);
            });
  }

  @Test
  void thePreferredEndpointIsUsedFirstAndAgainAfterItsFailure() {
    TcpProxy near = proxy();
    TcpProxy far = proxy();
    Map<String, String> variables =
        Map.of(
            "HOLDFAST_ENDPOINTS",
            far.endpoint() + "," + near.endpoint(),
            "HOLDFAST_PREFERRED_ENDPOINTS",
            near.endpoint());
    Holdfast hf = connect(new HoldfastBuilder(variables).timeout(PATIENCE));
    near.reject("kv.put", "UNAVAILABLE");
    hf.kv().put(name, "x");
    assertThat(near.requests("kv.put")).isPositive();
    eventually()
        .pollInterval(ofMillis(250))
        .until(() -> hf.kv().get(name).isPresent() && near.requests("kv.get") > 0);
  }
}
